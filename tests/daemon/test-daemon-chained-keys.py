# SPDX-License-Identifier: LGPL-2.1-or-later
"""With `Prefer: chained-keys`, a key replaces its predecessor, and still no event comes twice."""
import concurrent.futures
import contextlib
import http.client
import itertools
import os
import pathlib
import signal

from chain_case import call, send, send_all, stored
from daemon_harness import NO_RATES, Case, GLib, ask, main, wait_until
from support import IS_LONG, long

PUBLISHED, DUPLICATE, REFUSED = "published", "duplicate", "key_reused"


class ChainCase(Case):
    def begin(self, settings="", **arguments):
        self.daemon = self.run_daemon(f"--config={self.config(NO_RATES + settings)}", **arguments)

    def create(self, storage="durable", **arguments):
        self.begin(**arguments)
        self.assertNotIn("code", call(self.daemon, "PUT", "", {"storage": storage}))

    def restart(self, number=signal.SIGKILL):
        self.daemon.stop(number)
        self.begin()

    def check(self, numbers, *outcomes):
        """The last outcome stands for all further ones."""
        expected = [*outcomes, *outcomes[-1:] * (len(numbers) - len(outcomes))]
        self.assertEqual(send_all(self.daemon, numbers), expected)


class Chains(ChainCase):
    def test_only_the_newest_key_is_kept_through_restarts_and_moves(self):
        self.create("memory")
        steps = "memory", signal.SIGTERM, "durable", signal.SIGKILL, signal.SIGTERM, "memory"
        for end, step in zip(itertools.count(3, 3), (*steps, "durable", signal.SIGKILL)):
            self.check(range(end - 3, end), PUBLISHED)
            if isinstance(step, str):
                self.assertNotIn("code", call(self.daemon, "PATCH", "", {"storage": step}))
            else:
                self.restart(step)
            self.check(range(end)[::-1], DUPLICATE, REFUSED)
        self.assertEqual(stored(self.daemon), [*range(end)])

    @long
    def test_a_chain_outlasts_the_quota(self):
        """Each principal may keep 256 keys on each bus, which is more than these have room for."""
        self.begin(settings="memory-max-bytes=16M")
        with contextlib.closing(self.daemon.http()) as connection:
            token = ask(connection, "POST", "/tokens", {"name": "t", "rights": "publish *"})[1]
            headers = {"Authorization": f"Bearer {token['token']}", "Prefer": "chained-keys"}
            for bus, number in itertools.product(range(64), range(250)):
                headers["Idempotency_Key"] = f"{'p' * 124}.{number}"
                status, answer = ask(connection, "POST", f"/bus/b{bus}/topics/t", 1, **headers)
                self.assertEqual(status, 200, (bus, number, answer))

    def test_each_request_of_a_connection_has_its_own_preferences(self):
        def post(key, preferences):
            connection.putrequest("POST", "/bus/jobs/topics/t")
            for name, value in ("Idempotency-Key", key), ("Content-Length", "0"):
                connection.putheader(name, value)
            for preference in preferences:
                connection.putheader("Prefer", preference)
            connection.endheaders()
            with connection.getresponse() as answer:
                return answer.read() and answer.status

        self.begin()
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        for prefix, (preferences, status) in enumerate(
            [
                (["chained-keys"], 422),
                ([], 200),
                (["wait=5, Chained-Keys ,unchunked"], 422),
                (["unchained-keys, chained-keys2"], 200),
                (["wait=5", "chained-keys"], 422),
                (['note="a, chained-keys, b"'], 200),
            ]
        ):
            keys = f"{prefix}.0", f'"{prefix}.1"', f"{prefix}.0"
            self.assertEqual([post(key, preferences) for key in keys], [200, 200, status], prefix)
        self.assertEqual(call(self.daemon, "GET", "")["lastEventId"], 12)

    def test_a_page_may_send_the_preference(self):
        self.begin(settings="http-allowed-origins=['https://site.test']")
        with contextlib.closing(self.daemon.http()) as connection:
            headers = {
                "Origin": "https://site.test",
                "Access-Control-Request-Method": "POST",
                "Access-Control-Request-Headers": "idempotency-key,prefer",
            }
            connection.request("OPTIONS", "/bus/jobs/events", headers=headers)
            self.assertIn(
                "prefer", connection.getresponse().headers["Access-Control-Allow-Headers"]
            )

    def test_keys_of_lines_are_not_chained(self):
        self.create()
        lines = b"".join(b'{"topic":"t","data":1,"key":"p.%d"}\n' % number for number in range(3))
        headers = {"Content_Type": "application/x-ndjson", "Prefer": "chained-keys"}
        answers = [call(self.daemon, "POST", "/events", lines, **headers) for _ in range(2)]
        self.assertEqual(answers[1].get("duplicates"), 3, answers)

    def test_a_publish_that_a_handler_denies_forgets_no_key(self):
        """The handler's object does not exist, which counts as an error."""
        self.create()
        client = self.client()
        for topic, on_error in ("denied", "deny"), ("allowed", "continue"):
            options = {"phase": GLib.Variant("s", "pre"), "on-error": GLib.Variant("s", on_error)}
            client.bus("jobs", "RegisterHandler", "(asoa{sv})", [topic], f"/{topic}", options)
        self.check([0], PUBLISHED)
        self.assertEqual(send(self.daemon, 1, topic="denied"), "denied")
        self.check([0], DUPLICATE)
        self.assertEqual(send(self.daemon, 1, topic="allowed"), PUBLISHED)
        self.restart()
        self.check([0], REFUSED)

    def test_a_scheduled_event_forgets_no_key_and_is_not_scheduled_again(self):
        self.create()
        self.check([0], PUBLISHED)
        self.assertEqual(send(self.daemon, 1, delayMs=1), PUBLISHED)
        wait_until(lambda: stored(self.daemon) == [0, 1], "the due event")
        self.check([0, 2], DUPLICATE, PUBLISHED)
        self.assertEqual(send(self.daemon, 1, delayMs=1), REFUSED)

    def test_a_failed_commit_forgets_no_key(self):
        if "HEADWAY_FAILING_DISK" not in os.environ:
            self.skipTest("only with a build without sanitizers")
        disk = pathlib.Path(self.folder, "disk")
        disk.mkdir()
        self.create(
            env={"LD_PRELOAD": os.environ["HEADWAY_FAILING_DISK"], "HEADWAY_DISK": str(disk)}
        )
        self.check(range(2), PUBLISHED)
        (disk / "mode").write_text("broken")
        self.check([2, 1], "unavailable", DUPLICATE)
        (disk / "mode").write_text("well")
        wait_until(lambda: send(self.daemon, 0, "other") == PUBLISHED, "the disk")
        self.restart()
        self.check([1, 2, 1], DUPLICATE, PUBLISHED, REFUSED)
        self.restart()
        self.check([2, 1, 0], DUPLICATE, REFUSED)


class Crashes(ChainCase):
    @long(also_small=True)
    def test_retries_and_late_copies(self):
        """Each publisher repeats the request that a crash has left without an answer."""

        def publish(prefix):
            with contextlib.suppress(OSError, http.client.HTTPException):
                outcomes = PUBLISHED, DUPLICATE
                while True:
                    self.assertIn(send(self.daemon, counts[prefix], prefix), outcomes)
                    counts[prefix], outcomes = counts[prefix] + 1, (PUBLISHED,)

        counts = dict.fromkeys("abc", 0)
        self.create()
        for number in range(40 if IS_LONG else 4):
            goal = min(counts.values()) + 3 + number
            with concurrent.futures.ThreadPoolExecutor(len(counts)) as pool:
                runs = [pool.submit(publish, prefix) for prefix in counts]
                try:
                    wait_until(lambda: min(counts.values()) >= goal or any(r.done() for r in runs))
                finally:
                    self.daemon.stop(signal.SIGKILL)
            for run in runs:
                run.result()
            self.begin()
            for prefix, count in counts.items():
                late = send_all(self.daemon, [0, *range(count - 3, count)], prefix)
                self.assertEqual(late[0], REFUSED)
                self.assertLessEqual(set(late), {DUPLICATE, REFUSED})
        for prefix, count in counts.items():
            self.assertIn(send(self.daemon, count, prefix), (PUBLISHED, DUPLICATE))
            self.assertEqual(stored(self.daemon, prefix), [*range(count + 1)])


if __name__ == "__main__":
    main()
