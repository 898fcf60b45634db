#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Fetch: reading the ring without a subscription."""
import time

from harness import MAX_ID, UNKNOWN_POSITION, GLib, Suite, complete, expect, gap, ids, same, settle, short, wait_until
from timing import limit

suite = Suite()


@suite.test
def arguments_have_limits(server, name):
    bus = server.client().bus(name)
    expect('InvalidOption', bus.fetch, MAX_ID + 1, says=('after_id', str(MAX_ID)))
    expect('InvalidOption', bus.fetch, 2 ** 64 - 1, says='after_id')
    expect('InvalidOption', bus.fetch, 0, 0, says=('max_events', '1024'))
    for key, kind, bad, says in (
            ('timeout-ms', 'u', 20001, '20000'), ('timeout-ms', 'i', -1, '20000'), ('timeout-ms', 'd', 1.5, '"u"'),
            ('patterns', 's', 'a', '"as"'), ('patterns', 'as', ['a'] * 65, '64'), ('types', 's', 'a', '"as"'),
            ('types', 'as', ['a'] * 65, '64'), ('epoch', 's', '', '64'), ('epoch', 's', 'a b', 'a b'),
            ('epoch', 's', 'x' * 65, '64'), ('epoch', 'u', 1, '"s"')):
        expect('InvalidOption', bus.fetch, says=(key, says), **{key: GLib.Variant(kind, bad)})
    expect('InvalidOption', bus.fetch, mode='stream', says=('"mode"', 'patterns', 'types', 'timeout-ms', 'epoch'))
    expect('InvalidOption', bus.fetch, last_event_id=1, says='last-event-id')
    expect('InvalidPattern', bus.fetch, patterns=['a..b'])
    expect('InvalidType', bus.fetch, types=['a b'])
    same(bus.fetch(2 ** 40, patterns=[], types=[], timeout_ms=20000)[0][2], 'gap')


@suite.test
def what_a_stream_would_open_with(server, name):
    bus = server.client().bus(name, ring_size=3)
    bus.publish_count(5)
    epoch = bus.get('Epoch')
    for cursor, options, wanted in (
            (0, {}, [3, 4, 5]), (1, {}, [gap('ring', 2, 2, 1), 3, 4, 5]),
            (2, {}, [3, 4, 5]), (3, {}, [4, 5]), (5, {}, []), (6, {}, [UNKNOWN_POSITION, 3, 4, 5]),
            (MAX_ID, {}, [UNKNOWN_POSITION, 3, 4, 5]), (3, {'epoch': epoch}, [4, 5]),
            (3, {'epoch': 'dead'}, [UNKNOWN_POSITION, 3, 4, 5])):
        same(short(bus.fetch(cursor, **options)), wanted)
    bus.publish_many([('a', '1')], seed=True)
    same(short(bus.fetch(1)), [gap('ring', 2, 6, 5)])
    same(short(bus.fetch(6)), [])


@suite.test
def an_empty_bus(server, name):
    bus = server.client().bus(name)
    same(bus.fetch(), [])
    same(short(bus.fetch(1, timeout_ms=20000)), [UNKNOWN_POSITION])


@suite.test
def so_many_events(server, name):
    bus = server.client().bus(name)
    bus.publish_many([('a', '1')] * 3000)
    same(ids(bus.fetch(0, 1)), [1])
    same(ids(bus.fetch(7, 3)), [8, 9, 10])
    same(ids(bus.fetch(0, 5000)), list(range(1, 1025)))
    same(ids(bus.fetch(1024, 2 ** 32 - 1)), list(range(1025, 2049)))
    same(ids(bus.fetch(2048)), list(range(2049, 3001)))
    # A synthetic event counts.
    bus = server.client().bus(name + 'x', ring_size=3)
    bus.publish_count(5)
    same(short(bus.fetch(1, 1)), [gap('ring', 2, 2, 1)])
    same(short(bus.fetch(1, 2)), [gap('ring', 2, 2, 1), 3])


@suite.test
def so_many_bytes(server, name):
    bus = server.client().bus(name)
    bus.publish_many([('a', '"' + 'x' * 400000 + '"')] * 5)
    same(ids(bus.fetch()), [1, 2])
    same(ids(bus.fetch(2)), [3, 4])
    same(ids(bus.fetch(4)), [5])


@suite.test
def a_filter_may_hold_back_many(server, name):
    bus = server.client().bus(name)
    for n in range(3):
        bus.publish_many([('no', '1')] * 1999 + [('yes.x', '1', {'type': f't{n}'})])
    same(ids(bus.fetch(patterns=['yes.*'])), [2000, 4000, 6000])
    same(ids(bus.fetch(patterns=['yes.*'], types=['t1', 't2'])), [4000, 6000])
    same(ids(bus.fetch(2000, 1, patterns=['yes.*'])), [4000])
    same(bus.fetch(patterns=['none']), [])


@suite.test
def what_is_published_while_it_looks_is_found(server, name):
    client, publisher = server.client(), server.client()
    bus = client.bus(name)
    bus.publish_many([('no', '1')] * 4000)
    bus.publish_many([('no', '1')] * 4000)
    fetching = bus.start_fetch(patterns=['yes'], timeout_ms=20000)
    bus.of(publisher).publish('yes')
    same(ids(fetching.wait()[0]), [8001])


@suite.test
def it_waits_for_the_first_match(server, name):
    client, publisher = server.client(), server.client()
    bus = client.bus(name)
    bus.publish('yes')
    fetching = bus.start_fetch(1, patterns=['yes'], timeout_ms=20000)
    all_of_them = bus.start_fetch(1, timeout_ms=20000)
    few = bus.start_fetch(3, 2, timeout_ms=20000)
    bus.of(publisher).publish('no')
    same(ids(all_of_them.wait()[0]), [2])
    same(bus.get('LastEventId'), 2)
    assert not fetching.is_done
    same(short(few.wait()[0]), [UNKNOWN_POSITION, 1])
    few = bus.start_fetch(2, 2, timeout_ms=20000)
    bus.get('Name')
    # Collects what the dispatch brings.
    bus.of(publisher).publish_many([('yes', '1'), ('no', '1'), ('yes', '1')])
    same(ids(fetching.wait()[0]), [3, 5])
    same(ids(few.wait()[0]), [3, 4])


@suite.test
def it_waits_so_long(server, name):
    bus = server.client().bus(name)
    before = time.monotonic()
    same(bus.fetch(timeout_ms=0), [])
    same(bus.fetch(timeout_ms=150), [])
    elapsed = time.monotonic() - before
    assert 0.15 <= elapsed < limit(5, guard=19), elapsed


@suite.test
def seeded_events_only_move_the_position(server, name):
    bus = server.client().bus(name)
    fetching = bus.start_fetch(timeout_ms=20000)
    bus.get('Name')
    bus.publish_many([('a', '1')], seed=True)
    same(short(fetching.wait()[0]), [('position', {})])


@suite.test
def a_caller_that_leaves_takes_its_calls_along(server, name):
    client, leaver = server.client(), server.client()
    bus = client.bus(name)
    for _ in range(60):
        bus.of(leaver).start_fetch(timeout_ms=20000)
    bus.of(leaver).get('Name')
    assert not client.test('IsIdle')[0]
    leaver.leave()
    wait_until(lambda: client.test('IsIdle')[0])
    bus.publish()


@suite.test
def so_many_calls_wait(server, name):
    client, other = server.client(), server.client()
    bus = client.bus(name)
    waiting = [bus.start_fetch(timeout_ms=20000) for _ in range(64)]
    expect('QuotaExceeded', bus.fetch, timeout_ms=20000, says=('64', client.name))
    waiting.append(bus.of(other).start_fetch(timeout_ms=20000))
    settle()
    same([call.is_done for call in waiting], [False] * 65)
    bus.publish()
    same([ids(call.wait()[0]) for call in waiting], [[1]] * 65)
    same(ids(bus.fetch(timeout_ms=20000)), [1])


@suite.test
def it_needs_no_subscription(server, name):
    bus = server.client().bus(name, max_subscribers=1)
    bus.publish()
    bus.subscribe()
    bus.start_fetch(1, timeout_ms=20000)
    same(ids(bus.fetch()), [1])
    same(bus.get('SubscriberCount'), 1)
    same(complete(0)[0] not in [event[2] for event in bus.fetch()], True)


@suite.test
def fetch_and_subscribe_take_the_same_start_options(server, name):
    bus = server.client().bus(name)
    for number in range(6):
        bus.publish('odd' if number % 2 == 0 else 'even')
        settle(2)
    times = [event[4] for event in bus.fetch()]
    for options, wanted in (({'last': 2}, [5, 6]), ({'last': 0}, []), ({'last': 99}, [1, 2, 3, 4, 5, 6]), ({'since': times[3]}, [4, 5, 6]),
                            ({'until': times[2]}, [1, 2]), ({'before': 5, 'last': 2}, [3, 4]), ({'since': times[1], 'until': times[3]}, [2, 3])):
        same(ids(bus.fetch(**options)), wanted)
        subscription, events = bus.subscribe(follow=False, **options), []
        while not events or events[-1][2] != 'closed':
            events += subscription.receive(timeout_ms=20000)
        same((ids(events[:-2]), events[-2][2], short(events[-1:])), (wanted, 'replay_complete', [('closed', {'reason': 'end'})]))
    same(ids(bus.fetch(last=2, patterns=['odd'])), [3, 5])
    same(ids(bus.fetch(5, last=3)), [6])
    for key, bad in (('last', MAX_ID + 1), ('until', 0), ('before', 0), ('since', GLib.Variant('s', '10m'))):
        same(expect('InvalidOption', bus.fetch, says=key, **{key: bad}).message, expect('InvalidOption', bus.subscribe, **{key: bad}).message)


@suite.test
def a_retained_event_says_so(server, name):
    bus = server.client().bus(name)
    bus.publish(retain=True)
    bus.publish()
    same([event[6] for event in bus.fetch()], [{'retain': True}, {}])


suite.main()
