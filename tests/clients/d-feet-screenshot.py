#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Opens the principal queues in D-Feet, and saves its window as the PNG file in the argument.

test-docs-gdbus.py runs it, with a display and a message bus of its own.
"""
import os
import sys
import time

import gi

# D-Feet also connects to the system bus, and has a file of settings.
os.environ.update(
    DBUS_SYSTEM_BUS_ADDRESS=os.environ["DBUS_SESSION_BUS_ADDRESS"],
    HOME=os.getcwd(),
    GDK_BACKEND="x11",
    NO_AT_BRIDGE="1",
)
gi.require_version("Gtk", "3.0")
from dfeet.application import DFeetApp, DFeetWindow  # noqa: E402
from gi.repository import Gdk, Gtk  # noqa: E402

NAME = "org.headway.Headway1"


def settle():
    end = time.monotonic() + 2
    while time.monotonic() < end:
        while Gtk.events_pending():
            Gtk.main_iteration()
        time.sleep(0.01)


def find(widget, kind):
    if isinstance(widget, kind):
        yield widget
    elif isinstance(widget, Gtk.Container):
        for child in widget.get_children():
            yield from find(child, kind)


def read_properties(tree, rows, is_in_queue=False):
    for row in rows:
        if is_in_queue and hasattr(row[1], "property_info"):
            tree.expand_to_path(row.path)
            tree.row_activated(row.path, tree.get_column(0))
        read_properties(tree, row.iterchildren(), is_in_queue or "PrincipalQueue" in row[0])


def main():
    application = DFeetApp("d-feet", "", "/usr/share/d-feet")
    application.register()
    window = DFeetWindow(application, "", application.data_dir)
    window.resize(1000, 820)
    page = window.session_bus
    window.stack.set_visible_child(page)
    settle()
    next(find(page, Gtk.Entry)).set_text(NAME)
    names = next(find(page, Gtk.ListBox))
    names.select_row(next(row for row in names if row.get_child().bus_name == NAME))
    settle()
    tree = next(find(page, Gtk.TreeView))
    read_properties(tree, tree.get_model())
    # The pointer would highlight a row.
    window.get_display().get_default_seat().get_pointer().warp(window.get_screen(), 1200, 1000)
    settle()
    surface = window.get_window()
    picture = Gdk.pixbuf_get_from_window(surface, 0, 0, surface.get_width(), surface.get_height())
    picture.savev(sys.argv[1], "png", ["compression"], ["9"])


main()
