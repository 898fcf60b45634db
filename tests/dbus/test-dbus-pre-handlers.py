#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Handlers of phase `pre` over D-Bus: they change and deny before an event has an id (decision 35)."""
import json
import signal
import time

from handlers import GLib, Handler, Program, verdict
from harness import NAME, ROOT, Bus, Server, Suite, expect, ids, same, settle, wait_until
from raw import is_sanitized, memory
from timing import limit, stretched

suite = Suite()


def by_topic(call):
    """What a test's topic asks for."""
    word = call.topic.rpartition('.')[2]
    if word == 'deny':
        call.answer('deny', 'because of ' + call.data)
    elif word == 'change':
        call.answer('continue', '{"was":' + call.data + '}')
    elif word == 'fail':
        call.fail()
    elif word != 'hold':
        call.answer()


@suite.test
def a_handler_that_awaits_its_bus_gets_the_first_event(server, name):
    missing = Bus(server.client(), f'{ROOT}/bus/{name}')
    expect('NoSuchBus', Handler, missing)
    expect('NoSuchBus', Handler, Bus(missing.client, f'{ROOT}/bus/headway'), **{'await': True})
    guard = Handler(missing, [], by_topic, phase='pre', **{'await': True})
    observer = Handler(missing, [], verdict(), **{'await': True})
    expect('NoSuchBus', missing.get, 'Name')
    bus = server.client().bus(name)
    expect('Denied', bus.publish, 'g.deny')
    bus.publish()
    same((observer.wait(1)[0].id, guard.calls[0].context['bus']), (1, bus.path))


@suite.test
def a_veto_leaves_no_trace(server, name):
    bus = server.client().bus(name)
    subscription = bus.subscribe()
    handler = Handler(bus, ['g.*'], by_topic, phase='pre')
    same(bus.publish('g.fine', '1')[0], 1)
    expect('Denied', bus.publish, 'g.deny', '2', says='because of 2')
    same(bus.publish('g.change', '3')[0], 2)
    same(bus.publish('free', '4')[0], 3)
    same([(event[0], event[5]) for event in subscription.receive()], [(1, '1'), (2, '{"was":3}'), (3, '4')])
    same(handler.ids(), [0, 0, 0])
    same(handler.calls[0].context['phase'], 'pre')
    same(bus.get('LastEventId'), 3)


@suite.test
def an_event_names_the_handler_that_rewrote_it_and_no_other(server, name):
    bus = server.client().bus(name)
    subscription = bus.subscribe()
    Handler(bus, ['g.*'], lambda call: call.answer('continue', '1'), phase='pre')
    forged = '{"rewrittenBy":"uid:0","mine":7,"rewritten\\u0042y":"uid:1"}'
    bus.publish('g.changed', '2')
    for topic, data in (('g.changed', '2'), ('g.same', '1'), ('free', '2')):
        bus.publish(topic, data, meta=forged)
    events = subscription.receive()
    program = events[0][3]
    same([(meta.get('rewrittenBy'), meta.get('mine')) for meta in (json.loads(event[6]['meta']) for event in events)],
         [(program, None), (program, 7), (None, 7), (None, 7)])


@suite.test
def errors_go_by_on_error(server, name):
    bus = server.client().bus(name)
    Handler(bus, ['open.*'], by_topic, phase='pre', timeout_ms=100)
    Handler(bus, ['shut.*'], by_topic, phase='pre', timeout_ms=100, on_error='deny')
    same(bus.publish('open.fail', '1')[0], 1)
    expect('Denied', bus.publish, 'shut.fail', '1')
    start = time.monotonic()
    same(bus.publish('open.hold', '1')[0], 2)
    expect('Denied', bus.publish, 'shut.hold', '1')
    assert 0.09 < time.monotonic() - start < limit(10)


@suite.test
def unregister_decides_what_waits_first(server, name):
    bus = server.client().bus(name)
    publisher = bus.of(server.client())
    handler = Handler(bus, ['g.*'], phase='pre', on_error='deny')
    published = [publisher.start('Publish', '(ssa{sv})', 'g.x', str(number), {}) for number in range(3)]
    first = handler.wait(1)[0]
    # The answer shows that the three have arrived.
    publisher.get('Name')
    done = handler.start_unregister()
    settle()
    first.answer()
    for number in (1, 2):
        handler.wait(number + 1)[number].answer('deny', 'the last word')
    done.wait()
    same([handler.data(), published[0].wait()[0]], [['0', '1', '2'], 1])
    for call in published[1:]:
        expect('Denied', call.wait, says='the last word')
    assert bus.call('ListHandlers')[0][0]['state'] in ('expected', 'gone')


@suite.test
def a_batch_is_all_or_nothing(server, name):
    bus = server.client().bus(name)
    subscription = bus.subscribe()
    handler = Handler(bus, ['g.*'], by_topic, phase='pre')
    error = expect('Denied', bus.publish_many, [('g.fine', '0'), ('g.change', '1'), ('g.deny', '2'), ('free', '3')], says='because of 2')
    assert 'event 2' in error.message, error.message
    same(bus.get('LastEventId'), 0)
    same(bus.publish_many([('g.fine', '0'), ('g.change', '1'), ('free', '3')])[:2], (1, 3))
    same([event[5] for event in subscription.receive()], ['0', '{"was":1}', '3'])
    same(len(handler.calls), 5)


@suite.test
def a_slow_interceptor_stalls_its_principal_alone(server, name):
    bus = server.client().bus(name)
    handler = Handler(bus.of(server.client()), ['t'], phase='pre', timeout_ms=60000, answer=lambda call: call.principal != 'alice' and call.answer())
    held = [bus.start('Publish', '(ssa{sv})', 't', str(number), {'principal': variant('alice')}) for number in range(3)]
    handler.wait(1)
    same([bus.publish('t', '1', principal='bob')[0] for _ in range(50)], list(range(1, 51)))
    same(len(handler.calls), 51)
    for number in range(3):
        wait_until(lambda wanted=number: len([call for call in handler.calls if call.principal == 'alice']) > wanted)
        [call for call in handler.calls if call.principal == 'alice'][number].answer()
    same([one.wait()[0] for one in held], [51, 52, 53])


def variant(text):
    from gi.repository import GLib  # pylint: disable=import-outside-toplevel
    return GLib.Variant('s', text)


@suite.test
def a_chain_changes_in_turn(server, name):
    bus = server.client().bus(name)
    subscription = bus.subscribe()
    for priority, word in ((30, 'c'), (10, 'a'), (20, 'b')):
        Handler(bus, priority=priority, phase='pre', answer=lambda call, word=word: call.answer('continue', json.dumps(json.loads(call.data) + word)))
    post = Handler(bus, answer=verdict())
    same(bus.publish('t', '""')[0], 1)
    same(subscription.receive()[0][5], '"abc"')
    post.wait(1)
    same(post.data(), ['"abc"'])


@suite.test
def a_handler_may_publish_while_it_decides(server, name):
    bus = server.client().bus(name)
    subscription = bus.subscribe()
    inner = []

    def reply(call):
        # With the request, it skips the handler and takes the earlier id.
        pending = bus.start('Publish', '(ssa{sv})', 'log', '"inner"', {'request': GLib.Variant('t', call.context['request'])})
        inner.append((call, pending))

    handler = Handler(bus, answer=reply, phase='pre')
    publisher = bus.of(server.client()).start('Publish', '(ssa{sv})', 't', '"outer"', {})
    handler.wait(1)
    same(inner[0][1].wait()[0], 1)
    inner[0][0].answer()
    same(publisher.wait()[0], 2)
    same([event[5] for event in subscription.receive()], ['"inner"', '"outer"'])
    same(len(handler.calls), 1)


@suite.test
def one_that_leaves_decides_nothing(server, name):
    owner = server.client()
    bus = server.client().bus(name)
    asked = [Handler(bus.of(owner), [on_error], phase='pre', on_error=on_error, name=on_error, timeout_ms=60000) for on_error in ('continue', 'deny')]
    handlers = [bus.start('Publish', '(ssa{sv})', topic, '1', {'principal': variant(topic)}) for topic in ('continue', 'deny')]
    for handler in asked:
        handler.wait(1)
    owner.leave()
    same(handlers[0].wait()[0], 1)
    Handler(bus, ['deny'], verdict('deny', 'the successor'), phase='pre', on_error='deny', name='deny')
    expect('Denied', handlers[1].wait, says='the successor')
    same(bus.publish('continue')[0], 2)


@suite.test
def a_guard_that_vanishes_leaves_no_open_door(server, name):
    bus = server.client().bus(name)
    for number in range(2):
        owner = server.client()
        guard = Handler(bus.of(owner), ['g.*'], phase='pre', on_error='deny', name='guard', timeout_ms=1)
        same([entry['state'] for entry in bus.call('ListHandlers')[0]], ['ready'])
        owner.leave()
        wait_until(lambda: bus.call('ListHandlers')[0][0]['state'] == 'gone')
        expect('Unavailable', bus.publish, 'g.a', says='handler_gone')
        same(bus.publish('free')[0], 1 + number)
    listed = bus.call('ListHandlers')[0][0]
    same((listed['registration'], listed['name'], listed['patterns'], listed['on-error']), (guard.registration, 'guard', ['g.*'], 'deny'))
    bus.client.call(guard.registration, NAME + '.HandlerRegistration', 'Unregister')
    same((bus.call('ListHandlers')[0], bus.publish('g.a')[0]), ([], 3))


@suite.test
@stretched
def a_hung_handler_costs_three_deadlines(server, name, stretch):
    bus = server.client().bus(f'{name}x{stretch}')
    other = bus.of(server.client())
    program = Program(server, bus, 'g.*', timeout_ms=200 * stretch)
    program.signal(signal.SIGSTOP)
    for number in range(3):
        held = bus.start('Publish', '(ssa{sv})', 'g.a', '1', {})
        # Another program does not wait, though both are one principal here.
        same(other.publish('free')[0], 2 * number + 1)
        assert not held.is_done
        same([judge['result'] for judge in held.wait()[1]['handlers']], ['failed'])
    start = time.monotonic()
    outcome = bus.publish('g.a')[1]
    assert time.monotonic() - start < limit(0.15), time.monotonic() - start
    listed = bus.call('ListHandlers')[0][0]
    same(outcome['handlers'], [{'number': listed['number'], 'name': '/h', 'program': listed['program'], 'result': 'skipped'}])
    same((listed['state'], listed['program'].startswith('prog:python3')), ('suspended', True))
    program.signal(signal.SIGCONT)
    wait_until(lambda: bus.call('ListHandlers')[0][0]['state'] == 'ready')
    same([judge['result'] for judge in bus.publish('g.a')[1]['handlers']], ['asked'])
    same('handlers' in bus.publish('free')[1], False)
    program.stop()


def start_guarded(bus, count):
    return [bus.start('Publish', '(ssa{sv})', 'guarded.a', str(number), {'principal': variant(f'p{number}')}) for number in range(count)]


@suite.test
def a_frozen_interceptor_stalls_nobody_else(server, name):
    bus = server.client().bus(name)
    program = Program(server, bus, 'guarded.*', timeout_ms=60000)
    program.signal(signal.SIGSTOP)
    guarded = start_guarded(bus, 200)
    free = [bus.start('Publish', '(ssa{sv})', 'free', '1', {'principal': variant('free')}) for _ in range(300)]
    same([one.wait()[0] for one in free], list(range(1, 301)))
    same([one.is_done for one in guarded], [False] * 200)
    program.stop()
    same(sorted(one.wait()[0] for one in guarded), list(range(301, 501)))


@suite.test
@stretched
def a_frozen_interceptor_costs_its_deadline(server, name, stretch):
    client = server.client()
    bus = client.bus(f'{name}x{stretch}')
    program = Program(server, bus, 'guarded.*', timeout_ms=1000 * stretch)
    same(bus.publish('guarded.a', '1')[0], 1)
    same(bus.fetch()[0][5], '"seen"')
    program.signal(signal.SIGSTOP)
    start = time.monotonic()
    guarded = start_guarded(bus, 200)
    same(sorted(one.wait()[0] for one in guarded), list(range(2, 202)))
    assert 0.9 < time.monotonic() - start < 30 * stretch, time.monotonic() - start
    # The whole time that it is frozen nothing piles up, here or in the message bus.
    before = memory(server.process, 'VmRSS'), memory(server.daemon, 'VmRSS')
    data = json.dumps('x' * 50000)
    for _ in range(2):
        bus.publish_many([('guarded.a', data, {'principal': f'p{number}'}) for number in range(200)])
    grown = memory(server.process, 'VmRSS') - before[0], memory(server.daemon, 'VmRSS') - before[1]
    # The ring takes up to 32 MiB of it, and one batch of 10 MB is on its way. Sanitizers keep what was freed.
    assert is_sanitized(server.process) or grown[0] < 80 * 1024 * 1024 and grown[1] < 40 * 1024 * 1024, grown
    program.signal(signal.SIGCONT)
    wait_until(lambda: bus.fetch(bus.publish('guarded.a', '7')[0] - 1)[0][5] == '"seen"')
    program.signal(signal.SIGSTOP)
    held = bus.start('Publish', '(ssa{sv})', 'guarded.a', '8', {})
    settle()
    program.signal(signal.SIGKILL)
    same(ids(bus.fetch(held.wait()[0] - 1)), [held.value[0]])
    program.stop()


@suite.test
def only_a_publish_that_names_its_request_skips_a_handler(server, name):
    bus = server.client().bus(name)
    other = bus.of(server.client())
    guard = Handler(bus, ['g.*'], by_topic, phase='pre', timeout_ms=60000)
    plain = Handler(bus, ['p.*'], by_topic, phase='pre')
    held = other.start('Publish', '(ssa{sv})', 'g.hold', '1', {})
    request = GLib.Variant('t', guard.wait(1)[0].context['request'])
    same_principal = bus.start('Publish', '(ssa{sv})', 'g.deny', '1', {})
    expect('Denied', bus.publish, 'g.deny', principal='bob')
    expect('Denied', other.publish, 'g.deny', principal='bob', request=request)
    expect('InvalidOption', bus.publish_many, [('g.deny', '1', {'request': request})], says='"request"')
    same(bus.publish('g.deny', request=request)[0], 1)
    same(bus.publish_many([('g.deny', '1', {})], request=request)[0], 2)
    expect('Denied', bus.start('Publish', '(ssa{sv})', 'p.deny', '1', {'request': request}).wait)
    same(len(plain.calls), 1)
    guard.calls[0].answer()
    held.wait()
    expect('Denied', same_principal.wait)
    same(bus.publish('g.deny', request=request)[0], 4)


@suite.test
def eight_handlers_get_a_call_beyond_the_share_of_their_connection(server, name):
    server = Server()  # overdue answers of other cases would shrink the share
    try:
        bus = server.client().bus(name)
        busy = Handler(bus, ['busy'], timeout_ms=60000)
        others = [Handler(bus, ['other'], timeout_ms=60000) for _ in range(9)]
        guard = Handler(bus, ['g.*'], by_topic, phase='pre', timeout_ms=60000)
        bus.publish_many([('busy', '1', {'principal': f'p{number}'}) for number in range(40)])
        busy.wait(32)
        expect('Denied', bus.publish, 'g.deny', json.dumps('x' * 300000))
        bus.publish_many([('other', '1', {'principal': principal}) for principal in 'ab'])
        wait_until(lambda: sum(len(each.calls) for each in others) >= 8)
        same([each.get('Pending') for each in (busy, guard, *others)], [8, 0] + [1] * 8 + [2])
        others[0].reply = verdict()
        others[0].calls[0].answer()
        others[8].wait(1)
    finally:
        server.stop()


def miss_for_alice(server, name, stretch, size, **options):
    bus = server.client().bus(f'{name}x{stretch}x{size}')
    guard = Handler(bus, ['g.*'], by_topic, phase='pre', timeout_ms=100 * stretch, **options)
    for _ in range(3):
        bus.publish('g.hold', json.dumps('x' * size), principal='alice')
    same(bus.call('ListHandlers')[0][0].get('suspended-for'), ['alice'])
    return bus, guard


@suite.test
@stretched
def unanswered_calls_of_one_principal_leave_room_for_the_others(server, name, stretch):
    for size, parallel in (0, 2), (1, 3), (90000, 32), (270000, 32):
        bus, guard = miss_for_alice(server, name, stretch, size, parallel=parallel)
        assert len(guard.calls) < parallel
        busy = Handler(bus, ['busy'], timeout_ms=60000)
        bus.publish('busy', json.dumps('x' * 270000))
        busy.wait(1)
        for principal in 'bob', 'carol', 'dave':
            expect('Denied', bus.publish, 'g.deny', principal=principal)
        bus.client.leave()


@suite.test
@stretched
def a_principal_is_probed_although_its_calls_stay_unanswered(server, name, stretch):
    def is_checked(bus):
        time.sleep(0.1)
        try:
            bus.publish('g.deny', principal='alice')
        except Exception as error:  # pylint: disable=broad-except
            return 'Denied' in str(error)
        return False

    cases = (0, 4), (70000, 32), (270000, 32)
    buses = [miss_for_alice(server, name, stretch, size, parallel=n)[0] for size, n in cases]
    for bus in buses:
        wait_until(lambda one=bus: is_checked(one))
        expect('Denied', bus.publish, 'g.deny', principal='alice')
        bus.client.leave()


suite.main()
