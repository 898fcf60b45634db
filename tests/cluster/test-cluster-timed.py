# SPDX-License-Identifier: LGPL-2.1-or-later
"""Scheduled events and values that expire, where a cluster differs from one machine."""

import pathlib
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
from cluster_harness import ClusterCase, Machine, main, wait_until  # noqa: E402
from support import long  # noqa: E402


def schedule(machine, delay_ms, status=200, **members):
    return machine.call(
        "POST", "/events", {"topic": "t", "data": 1, "delayMs": delay_ms, **members}, status
    )


def read_data(machine):
    return [event["data"] for event in machine.call("GET", "/log?after=0")["events"]]


class TimedTest(ClusterCase):
    def led_pair(self, settings=""):
        """Returns the leader and another machine."""
        a, b = (
            Machine(self, name, f"cluster='{self.servers.address()}'\n{settings}").join()
            for name in "ab"
        )
        a.call("DELETE", "/scheduled?key=none")
        return a, b

    def test_a_recurring_event_takes_a_new_time_of_day(self):
        night_ms = (int(time.time()) // 86400 + 1) * 86_400_000 + 3 * 3_600_000
        for machine in self.led_pair():
            event = {"topic": "t", "data": 1, "everyMs": 86_400_000, "key": machine.name}
            times = {"at": night_ms}, {"at": night_ms + 7_200_000}, {"delayMs": 600_000}, {}
            self.assertEqual(
                [machine.call("POST", "/events", event | each)["at"] - night_ms for each in times],
                [0, 7_200_000, 7_200_000, 7_200_000],
            )

    def test_a_queue_skips_occurrences_while_the_last_one_waits(self):
        a, b = self.pair(whenFull="refuse")
        a.call("PUT", "/groups/g", {}, 201)
        first_ms = schedule(b, 1, everyMs=1000, key="k")["at"]
        wait_until(
            lambda: b.call("GET", "/scheduled")["events"][0]["at"] >= first_ms + 3000, "three times"
        )
        self.assertEqual(read_data(a), [1])
        b.shell("headway work jobs g --until-empty -- true")
        b.wait_for(2)

    def test_values_that_are_copied_into_a_cluster_lose_their_time_to_live(self):
        a, _ = self.led_pair()
        said = a.shell(
            "for topic in x y; do headway pub local $topic 1 --retain --ttl=1h >&2; done;"
            "headway get local --json | headway pub jobs --ndjson 2>&1"
        )
        self.assertRegex(said, r"^headway: [^\n]*lose their time to live\n1-2 2\n$")
        self.assertEqual(set(a.values()), {"x", "y"})

    @long
    def test_the_leader_refuses_the_events_of_an_expired_token_unless_it_was_renewed(self):
        a, b = self.led_pair()
        for name in "renewed", "expired":
            order = {"name": name, "rights": "publish jobs", "expires": "3s"}
            bearer = {"Authorization": f'Bearer {b.request("POST", "/tokens", order)[1]["token"]}'}
            event = {"topic": "t", "data": name, "delayMs": 3_600_000, "key": name}
            b.call("POST", "/events", event, **bearer)
        wait_until(lambda: "token expired: expired" in b.daemon.errors(), "the expiry")
        b.shell("headway token renew renewed --expires=1h")
        b.call("DELETE", "/scheduled?key=none")
        a.stop()
        wait_until(lambda: b.ask("GET", "/scheduled")[0] == 200, "the new leader")
        for name in "expired", "renewed":
            b.call("POST", "/scheduled/advance", {"key": name})
        b.wait_for(1)
        self.assertEqual(read_data(b), ["renewed"])
        (refused,) = b.call("GET", "/scheduled?state=refused")["events"]
        self.assertIn('"expired" has expired', refused["reason"])

    def test_a_revocation_through_the_api_cancels_the_events_of_its_token(self):
        _, b = self.led_pair()
        token = b.request("POST", "/tokens", {"name": "app", "rights": "publish jobs"})[1]["token"]
        event = {"topic": "t", "data": 1, "delayMs": 3_600_000}
        b.call("POST", "/events", event, Authorization=f"Bearer {token}")
        self.assertEqual(b.request("DELETE", "/tokens/app"), (204, None))
        self.assertEqual(b.call("GET", "/scheduled")["events"], [])

    def test_the_target_of_reports_is_missing_only_if_the_database_lacks_it(self):
        a, b = self.led_pair()
        refusal = a.call("PUT", "/groups/g", {"reportTo": "r"}, 400)
        self.assertIn("the cluster has no bus", refusal["error"])
        b.request("PUT", "/bus/r", {"storage": "cluster"})
        a.call("PUT", "/groups/g", {"reportTo": "r"}, 201)

    def test_an_expired_token_for_a_cluster_bus_is_not_revoked_to_make_room(self):
        a, _ = self.led_pair("[access]\nrule = token:ruled manage jobs\n")
        for name, bus in ("member", "jobs"), ("ruled", "other"), ("local", "other"):
            a.shell(f"headway token create {name} publish {bus} --expires=1s")
        with ThreadPoolExecutor(16) as pool:
            bodies = ({"name": f"t{number}", "rights": "publish a"} for number in range(4093))
            answers = pool.map(lambda body: a.request("POST", "/tokens", body)[0], bodies)
            self.assertEqual(set(answers), {201})
        wait_until(lambda: "token local: expired" in a.daemon.errors(), "the expiry")
        a.shell("headway token create one publish a")
        self.assertIn("may still own", a.shell("headway token create two publish a", 1))
        for name in "member", "ruled":
            self.assertIn(f"\n{name} ", a.shell("headway token list"))

    def test_a_new_leader_knows_the_keys_of_published_events(self):
        a, b = self.led_pair()
        schedule(a, 1, key="due", principal="shop")
        b.wait_for(1)
        a.post({"key": "plain", "principal": "shop"})
        a.stop()
        wait_until(lambda: b.ask("DELETE", "/scheduled?key=none")[0] == 200, "the new leader")
        for key in "due", "plain":
            self.assertEqual(
                schedule(b, 1, 422, key=key, principal="shop", data=2)["code"], "key_reused"
            )
            self.assertTrue(schedule(b, 1, key=key, principal="shop")["duplicate"])
        self.assertNotIn("duplicate", schedule(b, 1, key="due", principal="other"))

    def test_any_machine_advances_an_event(self):
        a, b = self.led_pair()
        for count, machine in enumerate((a, b), 1):
            schedule(a, 3_600_000, key="k", replace=True, data=count)
            self.assertEqual(machine.call("POST", "/scheduled/advance", {"key": "k"})["count"], 1)
            b.wait_for(count)
        a.stop()
        wait_until(lambda: b.ask("DELETE", "/scheduled?key=none")[0] == 200, "the new leader")
        self.assertEqual(b.call("POST", "/scheduled/advance", {"key": "k"})["count"], 0)
        self.assertEqual(read_data(b), [1, 2])

    def test_a_time_in_seconds_is_refused(self):
        _, b = self.led_pair()
        self.assertIn(
            "milliseconds",
            b.call("POST", "/events", {"topic": "t", "data": 1, "at": int(time.time())}, 400)[
                "error"
            ],
        )
        publish = "SELECT headway.publish('jobs', 't', '{0}', at => to_timestamp({0} / 1000.0));"
        script = pathlib.Path(self.folder, "script.sql")
        for at_ms, is_refused in (
            (10**9 - 1, False),
            (10**9, True),
            (10**10 - 1, True),
            (10**10, False),
        ):
            script.write_text(publish.format(at_ms), encoding="utf-8")
            self.assertEqual(b"milliseconds" in self.run_file(script).stderr, is_refused, at_ms)
        b.wait_for(2)
        self.assertEqual(read_data(b), [10**9 - 1, 10**10])

    def test_the_next_run_takes_the_key_of_the_last(self):
        _, b = self.led_pair("key-seconds=1\n")
        for run, delay_ms in enumerate((0, 1000), 1):
            self.assertNotIn("duplicate", schedule(b, delay_ms, key="tick"))
            b.wait_for(run)

    def test_a_key_that_another_machine_uses_meanwhile_does_not_end_an_event(self):
        a, b = self.led_pair()
        schedule(b, 1000, key="k", principal="p")
        schedule(b, 1000, data=2, principal="p")
        # The leader would publish the event first if this machine were slow.
        a.daemon.process.send_signal(signal.SIGSTOP)
        try:
            b.post({"data": 0, "key": "k", "principal": "p"})
        finally:
            a.daemon.process.send_signal(signal.SIGCONT)
        a.wait_for(3)
        self.assertEqual(read_data(a), [0, 1, 2])
        self.assertEqual(a.post({"data": 0, "key": "k", "principal": "p"})["lastId"], 1)

    def test_a_shortage_delays_a_value(self):
        a, b = self.led_pair("values-max=2\n")
        for topic in "ab":
            schedule(b, 0, topic=topic, retain=True)
        wait_until(lambda: "are delayed" in a.daemon.errors(), "the warning")
        schedule(b, 0, topic="a", data=None, retain=True)
        wait_until(lambda: list(b.values()) == ["b"], "the second value")

    def test_a_close_on_any_machine_counts_the_scheduled_events(self):
        a, b = self.led_pair()
        for count, machine in enumerate((a, b), 2):
            for _ in range(count):
                schedule(a, 3_600_000)
            # The schedule has no room for the last of these.
            self.sql(
                "SELECT headway.publish('jobs', 't', to_jsonb(repeat('x', 900000)), at => now() + '1 h') FROM generate_series(1, 5)"
            )
            wait_until(
                lambda: machine.call("GET").get("inboxWaiting") == 1, "the count of the inbox"
            )
            said = machine.shell("headway close jobs 2>&1")
            self.assertIn(f"{count + 4} scheduled events were deleted", said)
            self.assertIn("1 row in the inbox", said)
            wait_until(
                lambda: f"was closed with {count + 4} scheduled events" in a.daemon.errors(),
                "the line in the journal",
            )
            for each in a, b:
                wait_until(lambda: each.ask("GET")[0] == 404, "the end of the bus")
            a.join()
            b.join()

    def test_a_value_that_expires_does_not_slip_into_the_cluster(self):
        a = self.machine("a")
        a.call("PUT", "", {"storage": "durable"}, 201)
        script = f"touch {self.folder}/asked; until [ -e {self.folder}/moved ]; do sleep 0.01; done"
        handler = self.enterContext(
            subprocess.Popen(
                [
                    "headway",
                    "handle",
                    "jobs",
                    "--phase=pre",
                    "--name=guard",
                    "--timeout=1m",
                    "--",
                    "sh",
                    "-c",
                    script,
                ],
                env=a.environment,
                stderr=subprocess.PIPE,
            )
        )
        self.addCleanup(handler.terminate)
        self.assertIn(b"registered", handler.stderr.readline())
        with ThreadPoolExecutor() as pool:
            publish = pool.submit(
                a.ask, "POST", "/events", {"topic": "t", "data": 1, "retain": True, "ttlMs": 60_000}
            )
            wait_until(pathlib.Path(self.folder, "asked").exists, "the call of the handler")
            a.call("PATCH", "", {"storage": "cluster"})
            pathlib.Path(self.folder, "moved").touch()
            self.assertEqual((publish.result()[0], a.values()), (501, {}))


if __name__ == "__main__":
    main()
