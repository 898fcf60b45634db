# SPDX-License-Identifier: LGPL-2.1-or-later
"""A Python program that has guards on the bus `b`, for the tests of `pre` handlers."""
import json
import textwrap

from lib_case import Case

# By default, a guard checks `t.*`. It denies every event, except those whose data is a key of
# `actions`. An outcome is `passed`, `refused` by the library, or the last word of the error.
HOST = """
import itertools, threading
numbers = itertools.count()
other, held, asked, ends = Headway.Client(), [], [], []
actions = {'hold': lambda request: (request.defer(), held.append(request)),
           'good': lambda request: request.accept()}
GLib.timeout_add(20, lambda: True)

def until(condition, context=GLib.MainContext.default()):
    while not condition():
        context.iteration(True)

def decide(_, request):
    asked.append(request.event.json)
    actions.get(request.event.json, lambda _: request.deny('checked'))(request)

def create(callback=decide, **options):
    handler = Headway.Handler(**{'client': client, 'bus': 'b', 'patterns': ['t.*'],
                                 'phase': Headway.Phase.PRE, 'timeout_ms': 60000,
                                 'name': f'g{next(numbers)}', **options})
    handler.connect('request', callback)
    handler.connect('closed', lambda _, error: ends.append(error))
    return handler

def guard(*arguments, **options):
    handler, count = create(*arguments, **options), len(ends)
    handler.start()
    until(lambda: handler.registered or len(ends) > count)
    return handler

def guard_in_thread(*arguments, **options):
    def run():
        context = GLib.MainContext()
        context.push_thread_default()
        handler.start()
        until(lambda: False, context)
    handler = create(*arguments, **options)
    threading.Thread(target=run, daemon=True).start()
    until(lambda: handler.registered)

def event(data='bad', topic='t.a', request=None, **options):
    made = Headway.Event(topic=topic, data=json.dumps(data), **options)
    made.set_request(request)
    return made

def outcome(function, *arguments):
    try:
        function(*arguments)
        return 'passed'
    except GLib.Error as error:
        if error.code == Headway.Error.NOT_SUPPORTED and 'or another thread' in error.message:
            return 'refused'
        return error.message.split()[-1]

def begin(source, name, *arguments):
    results = []
    getattr(source, name + '_async')(*arguments, None, lambda _, result: results.append(result))
    return lambda: until(lambda: results) or outcome(getattr(source, name + '_finish'), results[0])

def start(*events, of=client, bus='b'):
    return begin(of, 'publish_events', bus, events)

def block(*events, of=client, bus='b'):
    return outcome(of.publish_events, bus, events)

def stream(*events):
    publisher = Headway.Publisher(client=client, bus='b')
    for one in events:
        publisher.send_event(one)
    return begin(publisher, 'flush')()

def in_thread(function, *arguments):
    results = []
    threading.Thread(target=lambda: results.append(function(*arguments))).start()
    return lambda: until(lambda: results) or results[0]

def hold(principal=None, of=other):
    count = len(held)
    wait = start(event('hold', principal=principal), of=of)
    until(lambda: len(held) > count)
    return wait
"""
END = "\nfor request in held: request.accept()"


class GuardCase(Case):
    def start_host(self, text):
        return self.script(HOST + textwrap.dedent(text) + END)

    def host(self, text):
        return self.output(self.start_host(text), advice="in memory")

    def stored(self, bus="b"):
        lines = self.run_headway("log", bus, "--json")[0].splitlines()
        return [json.loads(line)["data"] for line in lines]

    def handlers(self):
        return json.loads(self.run_headway("info", "b", "--json", status=None)[0])["handlers"]
