# SPDX-License-Identifier: LGPL-2.1-or-later
"""reader-driver.py ORDERS: reads with libheadway and the Python package, until it is killed."""
import asyncio
import datetime
import functools
import json
import logging
import os
import pathlib
import sys
import threading

import gi
import headway

gi.require_version("Headway", "1")
from gi.repository import GLib, Headway  # noqa: E402 (the version has to be chosen first)

# One D-Bus connection can have 256 subscriptions.
READERS_PER_CLIENT = 200
LOOP = asyncio.new_event_loop()


def report(*item):
    os.write(1, f"{json.dumps(item)}\n".encode())


@functools.cache
def client_for(make, address, share=0):
    return make(address)


def new_library_client(address):
    return Headway.Client.new(address)


def read_library(index, address, bus, parameters):
    renamed = {
        "after": lambda position: {"position": position},
        "topic": lambda pattern: {"patterns": [pattern]},
        "since": lambda ms: {"since": ms * 1000},
    }
    properties = {}
    for name, value in parameters.items():
        properties.update(renamed[name](value) if name in renamed else {name: value})

    def on_event(_, event):
        if lost := event.get_lost():
            report(index, "loss", lost)
        is_null = event.get_data() == "null"
        report(index, "event", event.get_event_type(), event.get_topic(), is_null)

    client = client_for(new_library_client, address, index // READERS_PER_CLIENT)
    subscription = Headway.Subscription(client=client, bus=bus, **properties)
    subscription.connect("event", on_event)
    subscription.connect("notify::truncated", lambda *_: report(index, "truncated"))
    subscription.connect("closed", lambda _, error: report(index, "end", str(error)))
    subscription.start()
    return subscription


def subscribe(client, bus, topic=None, since=None, **options):
    moment = since and datetime.datetime.fromtimestamp(since / 1000, datetime.timezone.utc)
    return client.subscribe(bus, *filter(None, [topic]), since=moment, **options)


def report_event(index, event):
    if event.truncated:
        report(index, "truncated")
    if event.lost:
        report(index, "loss", event.lost)
        # The package promises that all current values follow a loss.
        report(index, "reset")
    report(index, "event", event.type, event.topic, event.data is None)


def read_blocking(index, address, bus, parameters):
    def read():
        try:
            for event in subscribe(client, bus, **parameters):
                report_event(index, event)
            report(index, "end", "")
        except headway.Error as error:
            report(index, "end", str(error))

    client = client_for(headway.Client, address)
    threading.Thread(target=read, daemon=True).start()


def read_asyncio(index, address, bus, parameters):
    async def read():
        try:
            async for event in subscribe(client, bus, **parameters):
                report_event(index, event)
            report(index, "end", "")
        except headway.Error as error:
            report(index, "end", str(error))

    client = client_for(headway.AsyncClient, address)
    return LOOP.create_task(read())


FLAVORS = {"library": read_library, "blocking": read_blocking, "asyncio": read_asyncio}

if __name__ == "__main__":
    logging.disable()
    orders = json.loads(pathlib.Path(sys.argv[1]).read_text())
    readers = [FLAVORS[flavor](index, *order) for index, (flavor, *order) in enumerate(orders)]
    threading.Thread(target=LOOP.run_forever, daemon=True).start()
    GLib.MainLoop().run()
