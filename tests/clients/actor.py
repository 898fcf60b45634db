#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A program for the live page to show. Its principal is the name of the link by which it runs.

actor.py publish BUS EVENTS-A-SECOND TOPIC DATA   a $ in DATA becomes a changing number
actor.py read BUS LINES-A-SECOND QUERY
actor.py hang BUS NAME PATTERN                    a handler that never answers
actor.py forget BUS PATTERN METHOD                a subscriber that never calls StartSignals, or Acknowledge
"""
import itertools
import os
import signal
import socket
import sys
import time


def request(line, *headers):
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(os.environ['XDG_RUNTIME_DIR'] + '/headway/http.sock')
    connection.sendall('\r\n'.join([f'{line} HTTP/1.1', 'Host: localhost', *headers, '', '']).encode())
    return connection


def paced(rate):
    """Yields ranges of numbers, @rate numbers a second."""
    began, done = time.monotonic(), 0
    while True:
        due = int((time.monotonic() - began) * float(rate))
        if due > done:
            yield range(done, due)
        done = due
        time.sleep(0.01)


def publish(bus, rate, topic, data):
    connection = request(f'POST /bus/{bus}/events', 'Content-Type: application/x-ndjson', 'Transfer-Encoding: chunked')
    line = f'{{"topic":"{topic}","data":{data}}}\n'
    for numbers in paced(rate):
        lines = ''.join(line.replace('$', str(number % 100)) for number in numbers).encode()
        connection.sendall(b'%x\r\n%s\r\n' % (len(lines), lines))


def read(bus, rate, query):
    lines = request(f'GET /bus/{bus}/events?{query}').makefile('rb')
    for numbers in paced(rate):
        list(itertools.islice(lines, len(numbers)))


def hang(bus, name, pattern):
    from gi.repository import Gio, GLib

    connection = Gio.bus_get_sync(Gio.BusType.SESSION)
    options = {'name': GLib.Variant('s', name), 'phase': GLib.Variant('s', 'pre'), 'timeout-ms': GLib.Variant('u', 50),
               'on-error': GLib.Variant('s', 'continue')}
    connection.call_sync('org.headway.Headway1', f'/org/headway/Headway1/bus/{bus}', 'org.headway.Headway1.Bus', 'RegisterHandler',
                         GLib.Variant('(asoa{sv})', ([pattern], '/handler', options)), None, Gio.DBusCallFlags.NONE, -1)
    os.kill(os.getpid(), signal.SIGSTOP)


def forget(bus, pattern, method):
    from gi.repository import Gio, GLib

    def call(path, interface, name, *arguments):
        return connection.call_sync('org.headway.Headway1', path, f'org.headway.Headway1.{interface}', name,
                                    GLib.Variant(*arguments), None, Gio.DBusCallFlags.NONE, -1)

    connection = Gio.bus_get_sync(Gio.BusType.SESSION)
    path = call(f'/org/headway/Headway1/bus/{bus}', 'Bus', 'Subscribe', '(asa{sv})', ([pattern], {'values': GLib.Variant('b', method == 'values')}))[0]
    if method == 'Acknowledge':
        call(path, 'Subscription', 'StartSignals', '(u)', (1,))
    signal.pause()


if __name__ == '__main__':
    {'publish': publish, 'read': read, 'hang': hang, 'forget': forget}[sys.argv[1]](*sys.argv[2:])
