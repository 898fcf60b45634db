#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A window with the topics of the bus `news`, and its fourth row selected.

For each line of input it prints one of JSON: the selected topic, the text of its row, and how late
a timer of 16 ms was since the line before, in milliseconds.
"""

import json
import sys
import time

import gi

gi.require_versions({"Gtk": "4.0", "Headway": "1"})
from gi.repository import GLib, Gtk, Headway  # noqa: E402

ROW = b"""<interface><template class="GtkListItem"><property name="child"><object class="GtkLabel"><binding name="label">
<lookup name="data" type="HeadwayEvent"><lookup name="event" type="HeadwayTopic"><lookup name="item">GtkListItem</lookup></lookup></lookup>
</binding></object></property></template></interface>"""


def on_tick(due):
    late.append(1000 * (time.monotonic() - due))
    GLib.timeout_add(16, on_tick, time.monotonic() + 0.016)


def on_line(*_):
    line = sys.stdin.readline()
    texts = [row.get_first_child().props.label for row in view if row.get_state_flags() & Gtk.StateFlags.SELECTED]
    print(json.dumps({"topic": selection.props.selected_item.props.name, "texts": texts, "late": late}), flush=True)
    late.clear()
    return bool(line)


def on_ready(*_):
    selection.props.selected = 3
    GLib.io_add_watch(sys.stdin, GLib.PRIORITY_DEFAULT, GLib.IO_IN, on_line)
    on_tick(time.monotonic())


late = []
topics = Headway.TopicList.new(Headway.Client(), "news", None)
topics.connect("notify::ready", on_ready)
selection = Gtk.SingleSelection(model=topics)
view = Gtk.ListView(model=selection, factory=Gtk.BuilderListItemFactory.new_from_bytes(None, GLib.Bytes.new(ROW)))
Gtk.Window(child=Gtk.ScrolledWindow(child=view), default_width=300, default_height=400).present()
GLib.MainLoop().run()
