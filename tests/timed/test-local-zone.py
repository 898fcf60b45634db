#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""How the command finds the time zone of its user."""
import json
import pathlib
import shutil
import struct

from cli_case import Case, main
from support import needs

ZONES = "/usr/share/zoneinfo"
TOKYO = f"{ZONES}/Asia/Tokyo"
CRON = "pub", "b", "t", "1", "--cron=0 9 29 2 *", "--key=k"
AT = "pub", "once", "t", "1", "--at=tomorrow 9:00"


class ZoneCase(Case):
    def list_zones(self):
        lines = self.run_headway("scheduled", "b", "--json")[0].splitlines()
        return [json.loads(line)["timeZone"] for line in lines]

    def assert_zone(self, name, offset):
        for arguments in CRON, AT:
            printed, errors = self.run_headway(*arguments)
            self.assertEqual((printed[10:], errors), (f"T09:00:00{offset}\n", ""))
        self.assertEqual(self.list_zones(), [name])


class VariableTest(ZoneCase):
    def test_names_and_files(self):
        for value in ":Asia/Tokyo", TOKYO, ":" + shutil.copy(TOKYO, f"{self.folder}/copy"):
            with self.subTest(value):
                self.env["TZ"] = value
                self.assert_zone("Asia/Tokyo", "+09:00")
        self.env["TZ"] = ""
        self.assert_zone("UTC", "+00:00")

    def test_a_rule_has_times_but_no_name(self):
        self.env["TZ"] = "JST-9"
        self.assertRegex("".join(self.run_headway(*AT)), r"T09:00:00\+09:00\n$")
        self.assertIn("--time-zone", self.run_headway(*CRON, status=2)[1])

    def test_an_unknown_zone_gets_one_warning_where_it_matters(self):
        for value in "+09:00", "zone.tab", "Asia", "Asia/Tokio":
            self.env["TZ"] = value
            self.assertRegex(self.run_headway(*AT)[1], r"^headway: .*set TZ.*\n$")
        errors = self.run_headway("log", "once", "--since=yesterday", "--until=tomorrow")[1]
        self.assertEqual(errors.count("Asia/Tokio"), 1)
        errors = self.run_headway("log", "once", "--since=2020-12-24T18:00+01:00", "--until=1m")[1]
        self.assertNotIn("Asia/Tokio", errors)

    def test_lines_with_an_expression(self):
        lines = "".join(f'{{"data": 1, "cron": "@yearly", "key": "{key}"}}\n' for key in "ab")
        for value, zone, n_warnings in ("Asia/Tokyo", "Asia/Tokyo", 0), ("JST-9", "UTC", 1):
            self.env["TZ"] = value
            errors = self.run_headway("pub", "b", "t", "--ndjson", stdin=lines)[1]
            self.assertEqual(errors.count("--time-zone"), n_warnings)
            self.assertEqual(self.list_zones(), [zone] * 2)
        self.assertEqual(self.run_headway("pub", "b", "t", "--ndjson", stdin='{"data": 1}')[1], "")


@needs("mount namespace")
class FileTest(ZoneCase):
    """The command has an /etc of its own, which `script` fills."""

    def command(self, *arguments):
        script = f'mount -t tmpfs none /etc; cd /etc; {self.script}; unset TZ; exec "$@"'
        return ["unshare", "--mount", "sh", "-ec", script, "sh", *super().command(*arguments)]

    def test_links_copies_and_mounts(self):
        for self.script in (
            f"ln -s ..{TOKYO} localtime",
            f"ln -s {TOKYO} other; ln -s other localtime",
            f"cp {TOKYO} localtime",
            f"cp {TOKYO} localtime; echo Europe/Berlin > timezone",
            f"ln -s {ZONES}/Etc/UTC localtime; mount --bind {TOKYO} localtime",
            f"ln -s {ZONES}/Europe/Berlin localtime; mount --bind {TOKYO} localtime",
        ):
            with self.subTest(self.script):
                self.assert_zone("Asia/Tokyo", "+09:00")

    def test_no_file_means_utc(self):
        self.script = "echo Europe/Berlin > timezone"
        self.assert_zone("UTC", "+00:00")

    def test_a_zone_that_the_database_lacks(self):
        # A zone file without transitions, whose only offset is 1:23.
        odd = struct.pack(">4s16x6ii2x4s", b"TZif", 0, 0, 0, 0, 1, 4, 83 * 60, b"ODD")
        pathlib.Path(self.folder, "odd").write_bytes(odd)
        self.script = f"cp {self.folder}/odd localtime"
        self.assertRegex(self.run_headway(*CRON)[1], "UTC is used.*--time-zone")
        self.assertRegex("".join(self.run_headway(*AT)), r"T09:00:00\+01:23\n$")

    def test_an_unreadable_file(self):
        for self.script in "touch localtime", "ln -s missing localtime":
            self.assertRegex(self.run_headway(*CRON)[1], "UTC is used.*--time-zone")
            self.assertRegex(self.run_headway(*AT)[1], "/etc/localtime.*set TZ")


if __name__ == "__main__":
    main()
