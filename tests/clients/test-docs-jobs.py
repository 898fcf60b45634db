#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The commands of docs/jobs.md, run as they stand there."""
import re

import harness
from shell_case import ShellCase, blocks
from support import needs


@needs("curl", "jq", "notify-send")
class Jobs(ShellCase):
    def start_recipe(self, text, bus, group):
        """The last command of @text starts the worker of @group."""
        shell = self.start(f"set -e\n{text}")
        harness.wait_for(
            lambda: self.server.http("GET", f"/bus/{bus}/groups/{group}").status == 200,
            f"the group {group}",
        )
        return shell

    def test_the_first_commands_and_their_routes(self):
        (commands,) = blocks("docs/jobs.md", "Finding, awaiting and cancelling jobs")
        (routes,) = blocks("docs/http-api.md", "Jobs")
        self.script("resize.sh", 'echo "small-$(cat)"')
        shell = self.start(f"set -e\n{commands}echo end; wait")
        shell.wait(lambda: "end" in shell.lines, "the last command")
        self.assertEqual((shell.lines.count("small-cat.jpg"), shell.err), (2, []))
        self.assertIn("result     small-cat.jpg", shell.lines)
        self.assertRegex(
            self.run_shell(blocks("docs/jobs.md", "What happened to a job")[0]),
            r'(?s)thumbnails +done.*"outcome": "done"',
        )
        self.assertRegex(
            self.run_shell(routes), r'(?s)"jobs":\[\].*"count":0.*"result":"small-cat.jpg"'
        )

    def test_the_data_of_one_customer_is_deleted_and_the_jobs_of_others_stay(self):
        (shop,) = blocks("docs/jobs.md", "Organizing the jobs of an application")
        purge, recipe = blocks("docs/jobs.md", "Deleting finished jobs")
        self.run_shell(
            f"""{shop}
            headway create shop-reports --storage=durable
            headway group set shop export --report-to=shop-reports
            headway work shop export --until-empty --keep-output -- cat
            ! headway work shop mail --until-empty -- sh -c 'cat >&2; exit 65' 2>&1
            headway pub shop export.customer17.a42 '"orders"'
            headway pub shop mail.customer18 '"welcome"'
            {purge}"""
        )
        backup = "headway backup - | grep -aoE 'customer1[78]|newsletter|invoices|orders' | sort -u"
        self.assertEqual(len(self.run_shell(backup).split()), 5)
        self.run_shell(recipe)
        self.assertEqual(self.run_shell(backup).split(), ["customer18"])
        self.assertEqual(self.run_shell("headway work shop mail --until-empty -- cat"), "welcome\n")

    def test_a_dead_letter_becomes_a_notification(self):
        desktop = self.start_mock("notification_daemon")
        self.wait_for_name("org.freedesktop.Notifications")
        shell = self.start_recipe(blocks("docs/jobs.md", "Reports")[0], "reports", "notify")
        self.script("resize.sh", 'echo "not an image" >&2; exit 65')
        self.run_shell(
            "headway pub photos image.new 1; ! headway work photos thumbnails --until-empty -- ./resize.sh 2>&1"
        )
        text = '"image.new failed" "the command exited with status 65: not an image"'
        desktop.wait(lambda: any(text in line for line in desktop.lines), text)
        self.script("resize.sh", r"printf %s 'C:\351 <b>&' >&2; exit 65")
        self.run_shell(
            "headway pub photos image.new 2; ! headway work photos thumbnails --until-empty -- ./resize.sh 2>&1"
        )
        escaped = r'65: C:\351 &lt;b&gt;&amp;"'
        desktop.wait(lambda: any(escaped in line for line in desktop.lines), escaped)
        self.assertEqual(shell.err, [])

    def test_the_second_queue_gets_the_result_of_the_first(self):
        self.script("encode.sh", 'echo "$(cat).webm"')
        self.script("upload.sh", 'echo "uploading $1"')
        shell = self.start_recipe(blocks("docs/jobs.md", "Reports")[1], "encoded", "upload")
        self.run_shell('headway pub videos video.new --string "my cat"')
        self.assertEqual(
            (shell.wait_lines(2), shell.err), (["my cat.webm", "uploading my cat.webm"], [])
        )


class Keys(ShellCase):
    def test_a_key_outlasts_its_job(self):
        commands = blocks("docs/jobs.md", "Keys and jobs")[0]
        self.assertEqual(self.run_shell(commands).split(), ["1", "42", "1"])

    def test_a_key_outlasts_a_failed_job(self):
        commands = blocks("docs/jobs.md", "Keys and jobs")[0]
        failing = commands.replace("-- cat", "-- sh -c 'cat; exit 65' || true")
        self.assertEqual(self.run_shell(failing).split(), ["1", "42", "1"])

    def test_each_row_has_one_waiting_job(self):
        output = self.run_shell(blocks("docs/jobs.md", "One waiting job per row")[0])
        self.assertCountEqual(
            re.findall(r"4\d: \w+ change", output), ["42: second change", "43: only change"]
        )


harness.main()
