#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading stored events, and retained values after a gap, over both transports."""

import json
import signal
import sys

sys.dont_write_bytecode = True
from lib_case import Case, main, topic_lines  # noqa: E402

FLOOD = topic_lines(range(10000))


class History(Case):
    def test_a_history_is_selected_by_count_and_time_and_ends(self):
        program = self.script(
            """
            import datetime
            def read(**options):
                events = Headway.Subscription(client=client, bus='b', **options)
                print([event.json for event in events], events.position.partition('@')[0], '@' in events.position, events.truncated)
            times = []
            for n in range(1, 7):
                time.sleep(0.003); times.append(datetime.datetime.now()); time.sleep(0.003)
                client.publish('b', 'odd' if n % 2 else 'even', n)
            read(follow=False)
            read(follow=False, last=2, patterns=['odd'])
            read(follow=False, since=times[4])
            read(since=times[1], until=times[4], last=2)
            read(follow=False, patterns=['none'])
            read(follow=False, position='4')"""
        )
        self.assertEqual(
            self.output(program),
            [
                "[1, 2, 3, 4, 5, 6] 6 True False",
                "[3, 5] 6 True False",
                "[5, 6] 6 True False",
                "[3, 4] 4 True False",
                "[] 6 True False",
                "[5, 6] 6 True False",
            ],
        )

    def test_over_http_the_first_event_knows_of_a_missing_beginning(self):
        self.run_headway("create", "b", "--ring-size=3")
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(5)))
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', position='0', notices=True)
            first = events.next()
            print(first.id, first.lost, events.truncated)"""
        )
        self.assertEqual(self.output(program), [f"3 0 {bool(self.http)}"])
        printed = self.run_headway("sub", "b", "--after=0", "--count=1", "--json")[0]
        self.assertRegex(printed, r'^{"id":3,.*\n$')

    def test_a_history_says_that_it_is_truncated_and_waits_for_nothing(self):
        self.run_headway("create", "b", "--ring-size=3")
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(5)))
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', follow=False)
            print([(event.json, event.lost) for event in events], events.truncated)
            for bus in 'missing', 'b':
                try: list(Headway.Subscription(client=client, bus=bus, follow=False))
                except Headway.Error as error: print(Headway.Error(error.code).value_nick)
                sys.stdin.readline()"""
        )
        program.wait_lines(2)
        self.stop_daemon()
        program.process.stdin.close()
        self.assertEqual(
            self.output(program), ["[(2, 0), (3, 0), (4, 0)] True", "no-such-bus", "unavailable"]
        )

    def test_a_resumed_history_keeps_its_start_and_its_end(self):
        program = self.script(
            """
            for n in range(1, 7): client.publish('b', 't', n)
            events = Headway.Subscription(client=client, bus='b', follow=False, last=4)
            print(next(iter(events)).json)
            client.publish('b', 't', 7)
            print([event.json for event in events])"""
        )
        self.assertEqual(self.output(program), ["3", "[4, 5, 6]"])

    def test_a_position_other_than_0_wins_over_last(self):
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(5)))
        program = self.script(
            """
            for position in '2', '0':
                events = Headway.Subscription(
                    client=client, bus='b', position=position, last=1, follow=False)
                print([event.id for event in events])"""
        )
        self.assertEqual(self.output(program), ["[3, 4, 5]", "[5]"])

    def test_last_is_not_applied_again_after_a_restart(self):
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(3)))
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', last=1)
            print(events.next().json); input()
            print([events.next().json for _ in range(3)])"""
        )
        program.wait_lines(1)
        self.restart_daemon()
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(3, 6)))
        self.proceed(program)
        self.assertEqual(self.output(program), ["2", "[3, 4, 5]"])

    def retain(self, **values):
        self.run_headway(
            "pub",
            "b",
            "--ndjson",
            stdin="".join(
                json.dumps({"topic": f"v.{name}", "data": data, "retain": True}) + "\n"
                for name, data in values.items()
            ),
        )

    def change_values_inside_a_gap(self, program):
        program.wait_lines(1)
        self.run_headway("pub", "b", "--ndjson", stdin=FLOOD)
        self.retain(changed=2, removed=None, added=1)
        self.run_headway("pub", "b", "--ndjson", stdin=FLOOD)
        self.proceed(program)

    def test_only_changes_and_removals_follow_a_gap(self):
        self.run_headway("create", "b", "--ring-size=10")
        self.retain(same=1, changed=1, removed=1)
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', values=True)
            print([events.next().topic for _ in range(3)]); input()
            seen = []
            while ('v.removed', None) not in seen:
                if (event := events.next()).topic.startswith('v.'): seen.append((event.topic, event.json))
            client.publish('b', 'end', 0)
            while (event := events.next()).topic != 'end':
                if event.topic.startswith('v.'): seen.append((event.topic, event.json))
            print(sorted(seen), events.position.partition('@')[0] == str(event.id))"""
        )
        self.change_values_inside_a_gap(program)
        self.assertEqual(
            self.output(program)[1], "[('v.added', 1), ('v.changed', 2), ('v.removed', None)] True"
        )

    def test_a_reconnect_in_the_middle_of_resent_values_misses_none(self):
        self.run_headway("create", "b", "--ring-size=10")
        self.retain(same=1, changed=1, removed=1)
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', values=True, patterns=['v.*'])
            events.connect('lost', lambda *_: None)  # without it, a late value causes a LossWarning
            print([events.next().topic for _ in range(3)]); events.pause(); input()
            print(sorted((event.topic, event.json) for event in (next(iter(events)) for _ in range(3))))"""
        )
        self.change_values_inside_a_gap(program)
        self.assertEqual(
            self.output(program)[1], "[('v.added', 1), ('v.changed', 2), ('v.removed', None)]"
        )

    def watch_a_late_list(self, setup=""):
        """Returns the values that the row has shown when the list is ready or closed."""
        reports = "".join(f"{number}\n" for number in range(1, 3001))
        self.run_headway("pub", "b", "progress", "--json-lines", "--retain", stdin=reports)
        program = self.script(
            f"""
            topics, shown, ends = Headway.TopicList(client=client, bus='b'), [], []
            def show(topic, *_): shown.append(topic.event.json)
            topics.connect('items-changed', lambda *_: (show(topics[0]), topics[0].connect('notify::event', show)))
            for name in 'notify::ready', 'closed': topics.connect(name, lambda *_: ends.append(1))
            {setup}
            while not ends: GLib.MainContext.default().iteration(True)
            print(*shown)"""
        )
        return self.output(program)

    def test_a_late_list_shows_only_the_present(self):
        self.assertEqual(self.watch_a_late_list(), ["3000"])

    def test_a_list_that_is_closed_before_it_has_caught_up_shows_what_it_has(self):
        close = "lambda events, event: event.json == 2000 and events.close()"
        shown = self.watch_a_late_list(f"topics.props.subscription.connect('event', {close})")
        self.assertEqual(shown, ["2000"])

    def test_a_list_shows_null_for_values_that_a_crash_removed(self):
        self.retain(a=1)
        program = self.script(
            """
            topics, loop = Headway.TopicList(client=client, bus='b'), GLib.MainContext.default()
            while not topics.ready: loop.iteration(True)
            print(topics.lookup('v.a').event.json)
            while topics.lookup('v.a').event.json is not None: loop.iteration(True)"""
        )
        program.wait_lines(1)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.output(program), ["1"])


class HistoryOverHttp(History):
    http = True


if __name__ == "__main__":
    main()
