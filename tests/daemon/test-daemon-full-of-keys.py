# SPDX-License-Identifier: LGPL-2.1-or-later
"""A token whose idempotency keys on many buses have used up its quota of memory."""
import concurrent.futures
import contextlib
import itertools
import json
import signal

from daemon_harness import NO_RATES, Case, ask, main
from support import faketime_library, needs

KEYS_PER_BUS = 250  # fewer than each principal may keep however short memory is
AT_ONCE = 64


def long_key(number):
    return f"{number:0128}"


@needs("libfaketime")
class FullOfKeys(Case):
    def begin(self, later_seconds):
        self.daemon = self.run_daemon(
            f"--config={self.config(NO_RATES + 'memory-max-bytes=16M')}",
            env={
                "LD_PRELOAD": faketime_library(),
                "FAKETIME": f"+{later_seconds}",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            },
        )

    def restart(self, later_seconds):
        self.daemon.stop(signal.SIGKILL)
        self.begin(later_seconds)

    def call(self, method, path, body, **headers):
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, method, path, body, **self.authorization, **headers)[1]

    def publish(self, user, key, **members):
        event = {"topic": "t", "data": 1, **members}
        return self.call("POST", f"/bus/user.{user}/events", event, Idempotency_Key=key)

    def fill(self):
        """Returns the number of the user whose publish is the first to be refused."""
        lines = "".join(
            json.dumps({"topic": "t", "data": 1, "key": long_key(number)}) + "\n"
            for number in range(KEYS_PER_BUS)
        ).encode()
        for user in itertools.count():
            self.call("PUT", f"/bus/user.{user}", {"storage": "durable"})
            path = f"/bus/user.{user}/events"
            if code := self.call("POST", path, lines, Content_Type="application/x-ndjson").get(
                "code"
            ):
                self.assertEqual(code, "quota_exceeded")
                return user

    def test_old_keys_make_room_and_young_ones_outlive_a_crash(self):
        def publish_at_once():
            with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
                return list(
                    pool.map(lambda n: self.publish(last, long_key(-n - 1)), range(AT_ONCE))
                )

        self.authorization = {}
        self.begin(0)
        token = self.call("POST", "/tokens", {"name": "t", "rights": "publish,manage user.*"})
        self.authorization = {"Authorization": f"Bearer {token['token']}"}
        last = self.fill()
        self.call("PUT", f"/bus/user.{(last := last + 1)}", {"storage": "durable"})
        self.assertEqual(self.publish(last, long_key(0)).get("code"), "quota_exceeded")
        self.assertTrue(self.publish(0, long_key(0))["duplicate"])

        self.restart(130)
        first = publish_at_once()
        self.assertEqual(sorted(answer.get("id", 0) for answer in first), [*range(1, AT_ONCE + 1)])
        self.assertIn("id", self.publish(last, "value", retain=True))

        self.restart(130)
        self.assertEqual(publish_at_once(), [{**answer, "duplicate": True} for answer in first])
        self.assertTrue(self.publish(0, long_key(KEYS_PER_BUS - 1))["duplicate"])
        self.assertNotIn("duplicate", self.publish(0, long_key(0)))

    def test_a_flood_of_values_is_refused_and_leaves_the_keys_of_other_programs(self):
        def upload(bus, lines):
            body = "".join(json.dumps(line) + "\n" for line in lines).encode()
            return self.call(
                "POST", f"/bus/{bus}/events", body, Content_Type="application/x-ndjson"
            )

        charges = [
            {"topic": "t", "data": 1, "key": f"k{number}", "principal": "billing"}
            for number in range(200)
        ]
        values = [
            {"topic": f"t{number}", "data": "x" * 2000, "retain": True} for number in range(500)
        ]
        self.authorization = {}
        self.begin(0)
        self.call("PUT", "/bus/pay", {"storage": "durable"})
        upload("pay", charges)
        self.restart(130)
        codes = (upload(f"cache{number}", values).get("code") for number in range(40))
        self.assertEqual(next(filter(None, codes)), "quota_exceeded")
        # Single values take the room that was too small for a batch.
        codes = (upload("more", [value]).get("code") for value in values)
        self.assertEqual(next(filter(None, codes)), "quota_exceeded")
        self.assertEqual(upload("pay", charges).get("duplicates"), len(charges))


if __name__ == "__main__":
    main()
