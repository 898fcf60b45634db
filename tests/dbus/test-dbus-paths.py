# SPDX-License-Identifier: LGPL-2.1-or-later
"""The path of a subscription or a handler names no object of a later headwayd."""

import pathlib
import signal

from daemon_harness import Case, main
from objects import get_all


class PathsTest(Case):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.folder, "run", "object-number")
        self.paths = []

    def make_objects(self):
        """Checks that all earlier paths are unused. Returns the new numbers."""
        client = self.client()
        client.manager("GetBus", "(s)", "b")
        paths = [client.subscribe("b"), client.subscribe("b"), client.hold_events("b", "post")]
        for path in self.paths:
            self.assert_refused("org.freedesktop.DBus.Error.UnknownMethod", get_all, client, path)
        self.paths += paths
        listed = client.bus("b", "ListSubscriptions")[0] + client.bus("b", "ListHandlers")[0]
        numbers = [entry["number"] for entry in listed]
        self.assertEqual(numbers, [int(path.rpartition("/")[2]) for path in paths])
        client.leave()
        return numbers

    def test_numbers_grow_over_a_stop_a_crash_and_a_replacement(self):
        daemon = self.run_daemon("--no-http")
        first = self.make_objects()
        self.assert_clean(daemon)
        daemon = self.run_daemon("--no-http")
        second = self.make_objects()
        daemon.stop(signal.SIGKILL)
        self.run_daemon()
        third = self.make_objects()
        daemon = self.run_daemon("--replace", log="new-log")
        fourth = self.make_objects()
        self.assertEqual(min(second), max(first) + 1)
        self.assertGreater(min(third), max(second))
        self.assertGreater(min(fourth), max(third))
        self.assert_clean(daemon)

    def test_without_a_usable_number_they_avoid_those_of_releases_that_count_from_1(self):
        self.file.parent.mkdir()
        for text in None, "", "nonsense", "0", str(2**32 - 2):
            if text is not None:
                self.file.write_text(text, encoding="ascii")
            daemon = self.run_daemon()
            self.assertIn(min(self.make_objects()), range(10**6, 2**31))
            self.assert_clean(daemon)

    def test_paths_differ_if_the_file_cannot_be_written(self):
        self.file.mkdir(parents=True)
        for _ in range(2):
            daemon = self.run_daemon()
            self.make_objects()
            self.assert_clean(daemon)


if __name__ == "__main__":
    main()
