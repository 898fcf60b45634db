#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Measures libheadway against what a program has without it, in the same run. The machine should be quiet.

Environment: LIB_LOAD: the program of lib-load.c. HEADWAY_OLD (optional): another build of the command, to compare with.
"""

import itertools
import os
import resource
import statistics
import subprocess
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from lib_case import Case, look, main, topic_lines  # noqa: E402

NO_RATES = "".join(f"{who}-{what}-per-second=0\n" for who in ("principal", "uid") for what in ("events", "bytes"))


class Library(Case):
    def setUp(self):
        super().setUp()
        self.env.pop("MALLOC_PERTURB_", None)
        self.configure(NO_RATES)

    def load(self, way, count):
        return [int(word) for word in subprocess.check_output(["taskset", "-c", str(max(os.sched_getaffinity(0))), os.environ["LIB_LOAD"], way, str(count)], env=self.env).split()]

    def test_publisher_is_as_fast_as_a_bare_socket(self):
        """headwayd and the publisher have a core each, as in bench.py."""
        os.sched_setaffinity(self.daemon.pid, {min(os.sched_getaffinity(0))})
        runs = [self.load("socket", 500000) + self.load("library", 500000) for _ in range(15)]
        bare, _, library, _ = map(statistics.median, zip(*runs))
        ratio = statistics.median(run[2] / run[0] for run in runs)
        kib = max(run[3] for run in runs)
        print(f"# events/s: socket {bare}, library {library}: {ratio:.2f}; {kib} KiB")
        self.assertGreaterEqual(ratio, 0.9)
        self.assertLessEqual(kib, 2048)

    def cost(self, command, count):
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        subprocess.run([command, "sub", "load", "--json", "--after=0", f"--count={count}"], env=self.env, stdout=subprocess.DEVNULL, check=True)
        return (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before) / count * 1e6

    if "HEADWAY_OLD" in os.environ:
        def test_sub_costs_at_most_twice_as_much(self):
            self.run_headway("create", "load", "--ring-size=300000", "--ring-max-bytes=100000000")
            self.load("library", 200000)
            runs = [[self.cost(os.environ[name], 200000) for name in ("HEADWAY_OLD", "HEADWAY")] for _ in range(5)]
            old, new = map(statistics.median, zip(*runs))
            print(f"# microseconds for an event: old {old:.2f}, new {new:.2f}: {new / old:.2f}")
            self.assertLessEqual(new / old, 2)

    def measure_screen(self, *row):
        """1000 topics, 10 000 events a second. The loads take turns. Events for hidden rows show the library without the drawing of GTK."""
        screen = self.show_topics(row)
        writer = self.start("pub", "news", "--ndjson").process.stdin
        loads = {"none": (), "hidden": (number for number in itertools.count() if number % 1000 >= 500), "all": itertools.count(1000)}
        late = {name: [] for name in loads}
        time.sleep(1)
        for name in list(loads) * 5:
            time.sleep(0.6)  # The rows of the last load must not count for this one.
            look(screen, "late")
            start = time.monotonic()
            for step in range(1, 251):
                print(topic_lines(itertools.islice(loads[name], 100)), end="", file=writer, flush=True)
                time.sleep(max(0, start + step / 100 - time.monotonic()))
            late[name] += look(screen, "late")
        idle, hidden, busy = (statistics.quantiles(times, n=100)[98] for times in late.values())
        print(f"# 99th percentile of a timer of 16 ms, {row[0]}: {idle:.2f} ms late without events, {hidden:.2f} ms with events for hidden rows, {busy:.2f} ms for all")
        self.assertEqual((look(screen)["topic"], len(look(screen)["texts"])), ("t.3", 1))
        return hidden / idle, busy / idle

    def test_a_list_on_the_screen_leaves_the_main_loop_free(self):
        self.assertLessEqual(max(self.measure_screen("GtkInscription", "text")), 2)

    def test_a_list_of_labels_leaves_the_main_loop_free(self):
        """GTK keeps some 200 rows, and measures each label anew whose text has changed."""
        self.assertLessEqual(max(self.measure_screen("GtkLabel", "label")), 2)


if __name__ == "__main__":
    main()
