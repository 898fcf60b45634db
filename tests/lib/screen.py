#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A window with the topics of the bus `news`, and its fourth row selected.

Arguments: the widget of a row, and its property for the text.

For each line of input it prints one of JSON. For the line `late`, that is how late a timer of 16 ms
was since the last such line, in milliseconds. For others it is the selected topic and the text of its
row, which take some milliseconds to find.
"""

import json
import sys

import gi

gi.require_versions({"Gtk": "4.0", "Headway": "1"})
from gi.repository import GLib, Gtk, Headway  # noqa: E402

ROW = f"""<interface><template class="GtkListItem"><property name="child"><object class="{sys.argv[1]}"><binding name="{sys.argv[2]}">
<lookup name="data" type="HeadwayEvent"><lookup name="event" type="HeadwayTopic"><lookup name="item">GtkListItem</lookup></lookup></lookup>
</binding></object></property></template></interface>""".encode()


def on_tick(due):
    """Keeps a fixed beat, as frames do. GLib sleeps whole milliseconds, so such a timer is up to 1 ms late even in an idle window."""
    now = GLib.get_monotonic_time()
    late.append((now - due) / 1000)
    due += 16000 * ((now - due) // 16000 + 1)
    GLib.MainContext.default().find_source_by_id(GLib.timeout_add(16, on_tick, due)).set_ready_time(due)


def on_line(*_):
    line = sys.stdin.readline()
    if line == "late\n":
        print(json.dumps(late), flush=True)
        late.clear()
        return True
    texts = [row.get_first_child().get_text() for row in view if row.get_state_flags() & Gtk.StateFlags.SELECTED]
    print(json.dumps({"topic": selection.props.selected_item.props.name, "texts": texts}), flush=True)
    return bool(line)


def on_ready(*_):
    selection.props.selected = 3
    GLib.io_add_watch(sys.stdin, GLib.PRIORITY_DEFAULT, GLib.IO_IN, on_line)
    on_tick(GLib.get_monotonic_time())


late = []
topics = Headway.TopicList.new(Headway.Client(), "news", None)
topics.connect("notify::ready", on_ready)
selection = Gtk.SingleSelection(model=topics)
view = Gtk.ListView(model=selection, factory=Gtk.BuilderListItemFactory.new_from_bytes(None, GLib.Bytes.new(ROW)))
Gtk.Window(child=Gtk.ScrolledWindow(child=view), default_width=300, default_height=400).present()
GLib.MainLoop().run()
