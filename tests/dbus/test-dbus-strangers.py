#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What another user may do with a bus and with a publisher socket."""
import subprocess
import sys

from harness import Server, Suite, same
from support import require

require("root")
suite = Suite()

# The other user may be unable to read the sources, so the imports come first.
PRELUDE = """
import importlib, os, sys, types
from harness import *
publisher = importlib.import_module('test-dbus-publisher')
os.setgid(65534)
os.setuid(65534)
client = Client(types.SimpleNamespace(address=sys.argv[1]))
bus = Bus(client, sys.argv[2])
"""
WITH_A_BUS = """
guard = 'RegisterHandler', '(asoa{sv})', ['*'], '/h', {'phase': GLib.Variant('s', 'pre')}
expect('NotAuthorized', bus.call, 'ListSubscriptions', says='65534')
expect('NotAuthorized', bus.call, 'Close', says='65534')
expect('NotAuthorized', bus.publish_many, [('a', '1')], seed=True, says='65534')
expect('NotAuthorized', bus.call, *guard, says='65534')
bus.call('RegisterHandler', '(asoa{sv})', ['*'], '/h', {})
expect('NotAuthorized', bus.publish, principal='me', says='"me"')
expect('NotAuthorized', bus.publish, principal='')
same(bus.publish()[0], 1)
mine = bus.fetch()[0][3]
assert mine.startswith('prog:python'), mine
same(bus.publish(principal=mine)[0], 2)
same([event[3] for event in bus.fetch()], [mine] * 2)
own = client.bus('own')
same(own.publish_many([('a', '1')], seed=True)[:2], (1, 1))
own.call(*guard)
own.call('Close')
"""
WITH_A_PUBLISHER = """
bus.publish()
own = bus.fetch()[0][3]
expect('NotAuthorized', publisher.Publisher, bus, principal='p', says=['"p"', str(os.getuid())])
expect('NotAuthorized', publisher.Publisher, bus, principal='')
found = publisher.Publisher(bus, principal=own)
same(found.refusal(publisher.event(principal='p')), 'not_authorized')
same(found.refusal(publisher.event(principal=None), at=2), 'not_authorized')
found.send(publisher.event(), publisher.event(principal=own))
same(found.answers(2), publisher.ok(2, 2))
same([event[3] for event in bus.fetch()], [own] * 3)
"""


def run_as_stranger(script, name, option):
    server = Server("--rule=uid:65534 publish,subscribe *", option)
    bus = server.client().bus(name)
    command = [sys.executable, "-c", PRELUDE + script, server.address, bus.path]
    done = subprocess.run(command, cwd=sys.path[0], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    same(server.stop(), 0)


@suite.test
def case_148_a_stranger_manages_only_the_buses_of_a_rule(server, name):
    run_as_stranger(WITH_A_BUS, name, "--rule=uid:65534 manage own*")


@suite.test
def a_stranger_publishes_for_no_other_principal(server, name):
    run_as_stranger(WITH_A_PUBLISHER, name, "--system")


suite.main()
