# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lines of an upload that have idempotency keys share the commits of a durable bus.

Environment: HEADWAYD: the program. HEADWAY_FAILING_DISK: what disk.c became.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sqlite3

from daemon_harness import NO_RATES, Case, GLib, ask, main, wait_until

COMMITS_PER_LINE_MAX = 0.02


def keyed(count, first=0, **members):
    return [
        {"topic": "t", "data": number, "key": f"k{number}", **members}
        for number in range(first, first + count)
    ]


class KeyedLines(Case):
    def setUp(self):
        super().setUp()
        self.disk = pathlib.Path(self.folder, "disk")
        self.disk.mkdir()
        self.begin()
        self.call("PUT", "", {"storage": "durable"})

    def begin(self, settings=""):
        self.daemon = self.run_daemon(
            f"--config={self.config(NO_RATES + settings)}",
            env={"LD_PRELOAD": os.environ["HEADWAY_FAILING_DISK"], "HEADWAY_DISK": str(self.disk)},
        )

    def set_disk(self, mode):
        (self.disk / "next").write_text(mode)
        (self.disk / "next").rename(self.disk / "mode")

    def call(self, method, path, body=None):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, method, f"/bus/b{path}", body)
        self.assertLess(status, 300, answer)
        return answer

    def send(self, lines, **headers):
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        body = "".join(json.dumps(line) + "\n" for line in lines)
        headers["Content-Type"] = "application/x-ndjson"
        connection.request("POST", "/bus/b/events", body, headers)
        return connection

    def upload(self, lines):
        return json.load(self.send(lines).getresponse())

    def stored(self, member="data"):
        events = []
        while page := self.call("GET", f"/log?limit=1000&after={len(events)}")["events"]:
            events += page
        return [event[member] for event in events]

    def count_commits(self):
        return self.client().metrics()["headway_store_commits_total",]

    def check_shared(self, lines):
        before = self.count_commits()
        answer = self.upload(lines)
        self.assertEqual(answer.get("count"), len(lines), answer)
        self.assertLessEqual((self.count_commits() - before) / len(lines), COMMITS_PER_LINE_MAX)
        return answer

    def test_they_share_commits_and_keep_their_keys_through_a_crash(self):
        self.check_shared(keyed(5000))
        self.daemon.close()
        self.begin()
        self.assertEqual(self.upload(keyed(5001))["duplicates"], 5000)
        self.assertEqual(self.stored(), list(range(5001)))

    def count_key_records(self):
        self.assert_clean(self.daemon)
        path = pathlib.Path(self.folder, "state/headway.db")
        with contextlib.closing(sqlite3.connect(path)) as database:
            names = database.execute("SELECT name FROM records UNION SELECT name FROM long_records")
            return sum("/key/" in str(name) for name, in names)

    def test_the_keys_of_a_commit_share_records_which_go_with_their_last_key(self):
        self.upload(keyed(1280))
        self.assertIn(self.count_key_records(), range(20, 60))
        self.begin("key-seconds=1\n")
        wait_until(lambda: self.upload(keyed(1, 1279)).get("duplicates", 0) == 0, "the expiry")
        # Each new key also removes two expired ones.
        self.upload(keyed(1280, 2000)[:704])
        self.assertLess(self.count_key_records(), 19)

    def test_a_key_outlasts_its_neighbors_in_a_record_through_moves_and_a_crash(self):
        def chain(key):
            with contextlib.closing(self.daemon.http()) as connection:
                headers = {"Idempotency-Key": key, "Prefer": "chained-keys"}
                event = {"topic": "t", "data": 1}
                self.assertEqual(ask(connection, "POST", "/bus/b/events", event, **headers)[0], 200)

        for prefix, moves in ("a", ()), ("b", ("memory", "durable")):
            lines = [{"topic": "t", "data": 1, "key": f"{prefix}{n}.1"} for n in range(9)]
            self.upload(lines)
            for storage in moves:
                self.call("PATCH", "", {"storage": storage})
            for number in 0, 4, 8:
                chain(f"{prefix}{number}.2")
            self.daemon.close()
            self.begin()
            self.assertEqual(self.upload(lines[1:4] + lines[5:8])["duplicates"], 6)

    def test_lines_of_changing_principals_share_commits_in_order(self):
        lines = [
            {**line, "principal": f"p{line['data'] % 7 // 2}", "_meta": {"pad": "x" * 300}}
            for line in keyed(3000)
        ]
        self.check_shared(lines)
        self.assertEqual(self.stored(), list(range(3000)))
        self.assertEqual(self.stored("principal"), [line["principal"] for line in lines])

    def test_lines_without_keys_and_duplicates_in_between_share_them_too(self):
        self.upload(keyed(3000)[::3])
        lines = keyed(3000)
        for line in lines[1::3]:
            del line["key"]
        self.assertEqual(self.check_shared(lines)["duplicates"], 1000)
        self.assertEqual(self.stored()[1000:], [n for n in range(3000) if n % 3])

    def test_a_key_can_be_repeated_100_times(self):
        answer = self.upload(keyed(5) + keyed(1, 5) * 100 + keyed(5, 6))
        self.assertEqual((answer.get("count"), answer.get("duplicates")), (110, 99), answer)
        self.assertEqual(self.stored(), list(range(11)))

    def test_no_line_is_stored_after_a_refused_one(self):
        for first, bad in (0, {"topic": "*"}), (200, {"topic": "other", "key": "k350"}):
            answer = self.upload(keyed(200, first) + [{"data": 0, **bad}] + keyed(200, 1000))
            self.assertEqual((answer["line"], answer["published"]), (201, 200))
        self.assertEqual(self.stored(), list(range(400)))

    def test_scheduled_lines_are_accepted_between_them(self):
        answer = self.upload(keyed(5) + keyed(2, 5, delayMs=3600_000) + keyed(5, 7))
        self.assertEqual((answer.get("count"), answer.get("scheduled")), (12, 2), answer)
        self.assertEqual(self.stored(), [*range(5), *range(7, 12)])

    def test_a_restore_does_not_yield_to_a_later_line(self):
        self.set_disk("slow")
        busy = self.send(keyed(1))
        wait_until((self.disk / "waiting").exists, "the sync")
        restore = keyed(1, 1, retain=True, transient=True, restore=True)
        upload = self.send(restore + keyed(1, 2, retain=True))
        # By this answer, headwayd has read the upload.
        self.call("GET", "")
        self.set_disk("well")
        self.assertEqual(
            [json.load(each.getresponse())["lastId"] for each in (busy, upload)], [1, 3]
        )

    def test_no_line_is_stored_or_scheduled_after_one_that_the_disk_has_refused(self):
        def chunk(lines):
            body = "".join(json.dumps(line) + "\n" for line in lines).encode()
            return b"%x\r\n%s\r\n" % (len(body), body)

        def count_errors():
            return client.metrics()["headway_store_errors_total",]

        client = self.client()
        self.upload(keyed(1))
        self.set_disk("broken")
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        headers = {"Content-Type": "application/x-ndjson", "Transfer-Encoding": "chunked"}
        connection.request("POST", "/bus/b/events", chunk(keyed(5, 1)), headers)
        # These come so much later that their own time to wait for the disk does not run out.
        wait_until(lambda: count_errors() >= 4, "several attempts to write")
        connection.send(chunk(keyed(5, 6, principal="other") + keyed(1, 11, delayMs=3600_000)))
        answer = json.load(connection.getresponse())
        self.assertEqual(
            (answer["reason"], answer["line"], answer["published"]), ("io_error", 1, 0)
        )
        self.set_disk("well")
        self.call("POST", "/events", {"topic": "t", "data": "last"})
        self.assertEqual(self.stored(), [0, "last"])
        self.assertEqual(self.call("GET", "/scheduled")["events"], [])
        self.assertNotIn("duplicates", self.upload(keyed(5, 1) + keyed(5, 6, principal="other")))

    def test_many_uploads_of_one_principal_do_not_fill_the_queue_of_the_store(self):
        self.set_disk("slow")
        padding = {"pad": "x" * 3000}
        uploads = [self.send(keyed(60, 60 * i, _meta=padding)) for i in range(120)]
        # By this answer, headwayd has had a turn for each upload.
        self.call("GET", "")
        self.set_disk("well")
        self.assertEqual({json.load(each.getresponse()).get("count") for each in uploads}, {60})

    def test_many_uploads_of_one_token_do_not_use_up_its_share_of_bodies(self):
        """Together, they are larger than that share of 16 MiB."""

        def upload(number):
            lines = keyed(100, 100 * number, _meta={"pad": "x" * 3000})
            return json.load(self.send(lines, Authorization=f"Bearer {token}").getresponse())

        def count_bodies():
            return client.metrics()["headway_memory_bytes", ("kind", "bodies")]

        client = self.client()
        with contextlib.closing(self.daemon.http()) as connection:
            order = {"name": "fleet", "rights": "publish b"}
            token = ask(connection, "POST", "/tokens", order)[1]["token"]
        self.set_disk("slow")
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            answers = pool.map(upload, range(100))
            wait_until(lambda: count_bodies() > 3 << 20, "lines that wait for the disk")
            self.set_disk("well")
            self.assertEqual({each.get("error", each.get("count")) for each in answers}, {100})

    def test_no_line_is_stored_after_one_that_a_handler_has_denied(self):
        """The handler's object does not exist, which counts as an error."""
        options = {"phase": GLib.Variant("s", "pre"), "on-error": GLib.Variant("s", "deny")}
        self.client().bus("b", "RegisterHandler", "(asoa{sv})", ["judged"], "/absent", options)
        answer = self.upload(keyed(5) + keyed(1, 5, topic="judged") + keyed(5, 6, principal="p"))
        self.assertEqual((answer["code"], answer["line"]), ("denied", 6))
        self.assertEqual(self.stored(), list(range(5)))


if __name__ == "__main__":
    main()
