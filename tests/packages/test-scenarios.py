# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a client does without being asked: one table of scenarios for all clients and workers,
against a real headwayd.

    test-scenarios.py CLIENT [CASE...]

HEADWAY_TEST_PYTHON names another interpreter for the Python package, such as one with another
version of httpx.

Each client has a driver, a small program with a line in CLIENTS and its name in meson.build. The
driver makes one client with the default address and token, which the scenario sets in
HEADWAY_ADDRESS and HEADWAY_TOKEN, and the authority in TEST_CA_FILE. Its only argument is the time
in milliseconds for which the client repeats a call, and for which a stopping worker tries to
deliver outcomes.

It reads commands from standard input and writes reports to standard output, one JSON object a line.
Commands run side by side, and it exits with 0 at the end of its input. The client's warnings go to
standard error. Each report has a `kind` and the `tag` of its command. Each command ends with one of
these:

    {"kind": "done", "value": VALUE}
    {"kind": "error", "message": TEXT, "code": CODE, "status": STATUS, "inDoubt": BOOLEAN}

`code` and `status` are the API's, or null. `inDoubt` says that the client has told its caller that
a publish may have taken effect. A job that was not done has the code "job_failed", and a wait that
has run out has "timeout".

    "op"       members                          what the driver does
    publish    bus, topic, data, priority       The value is the id. The priority is optional.
    schedule   bus, cron, timeZone              Declares the event "t" with the key "k". The value is its time in milliseconds.
    wait       bus, id, timeoutMs               The value is the result of the job.
    subscribe  bus, after and values (optional) Reports {"kind": "event", id, topic, data, lost} until the loop ends.
    work       bus, group, concurrency,         Works until the worker returns. With ownStop, the worker gets a `stop` or
               leaseMs, untilEmpty, ownStop,    `signal` argument. With that or hostHandler, the driver reports {"kind":
               hostHandler                      "signal"} at SIGTERM. It reports {"kind": "process", pid} if the worker has its own.
    finish     id                               Lets the job with this id go on, now or when it starts.
    stop                                        Sets the `stop` or `signal` of the worker.
    fork       bus, count                       Python only: parent and child each publish `count` events at once.

The handler reports {"kind": "started", id, topic, attempt, context}. The last is a context
variable, which is "caller" at the call of the worker and which each handler changes. Then it
follows the members of the job's data in this order:

    progress   Reports this progress.
    hold       Waits for `finish`. If the job is cancelled or loses its lease first, it reports {"kind": "cancelled", id} and raises.
    hang       Waits for `finish`, whatever happens.
    postponeMs Postpones the job with the reason "busy", unless `finish` has come. The command uses the delay of the group.
    ballastMb  Python only: keeps so many MiB in a local variable.
    program    Runs a program that sleeps, reports {"kind": "program", pid}, and raises when that is killed.
    raise      On the first attempt only: "error" raises an ordinary error with the text "boom", "chain" the same with the causes
               "first cause" and "root cause", "permanent" PermanentFailure with "hopeless", and "retry" Retry with `delayMs`.
    result     Returns this value. For "not JSON" it returns something that JSON cannot hold, and for "too large" 70 000 letters.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import sys
import time

import node_package
import rig
from rig import HERE, QUEUE, wait_for
from support import long
from timing import stretched

PYTHON = os.environ.get("HEADWAY_TEST_PYTHON", sys.executable)
# name: command, and its features:
#     calls    It publishes, subscribes and waits, and its worker takes a lease and a result. A scenario needs this by default.
#     worker   It works on jobs.
#     handler  Its worker starts the handlers, which libheadway leaves to the program.
#     package  It is one of the packages in src/clients.
#     asyncio  A handler that waits cannot overlook that it is told to stop.
PACKAGE = {"calls", "worker", "handler", "package"}
CLIENTS = {
    "blocking": ([PYTHON, f"{HERE}/driver-blocking.py"], {*PACKAGE, "python"}),
    "asyncio": ([PYTHON, f"{HERE}/driver-asyncio.py"], {*PACKAGE, "python", "asyncio"}),
    "node": (node_package.Driver(), PACKAGE),
    "libheadway": ([sys.executable, f"{HERE}/driver-libheadway.py"], {"calls", "worker"}),
    "command": ([sys.executable, f"{HERE}/driver-command.py"], {"worker", "handler"}),
}
REPEAT_WINDOW = 0.5  # seconds in which a further signal is the same request
GROUP = "/bus/q/groups/g"


def uses(feature):
    def mark(scenario):
        scenario.feature = feature
        return scenario

    return mark


class Driver(rig.Program):
    n_commands = 0

    def __init__(self, command, env, **options):
        super().__init__(command, env, start_new_session=True, **options)

    def stop(self):
        """Also ends the worker and the programs that the driver has started."""
        if self.process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
        super().stop()

    def signal(self, number):
        os.kill(
            self.expect("process")[0]["pid"]
            if "calls" not in Scenarios.features
            else self.process.pid,
            number,
        )

    def take_line(self, line):
        self.out.append(json.loads(line))

    def send(self, op, **members):
        self.n_commands += 1
        print(
            json.dumps({"op": op, "tag": self.n_commands, **members}),
            file=self.process.stdin,
            flush=True,
        )
        return self.n_commands

    def reports(self, kind):
        return [report for report in list(self.out) if report["kind"] == kind]

    def expect(self, kind, count=1):
        self.wait_until(
            lambda: len(self.reports(kind)) >= count, f"report {count} of the kind {kind}"
        )
        return self.reports(kind)

    def ending(self, tag):
        return next(
            (
                report
                for report in list(self.out)
                if report["tag"] == tag and report["kind"] in ("done", "error")
            ),
            None,
        )

    def outcome(self, tag, kind):
        self.wait_until(lambda: self.ending(tag), f"the end of command {tag}")
        if self.ending(tag)["kind"] != kind:
            raise AssertionError(f"expected {kind}: {self.ending(tag)}; err {self.err[-20:]}")
        return self.ending(tag)

    def value(self, tag):
        return self.outcome(tag, "done").get("value")

    def error(self, tag):
        return self.outcome(tag, "error")

    def publish(self, data=1, bus="q", topic="t", **options):
        return self.send("publish", bus=bus, topic=topic, data=data, **options)

    def work(self, **options):
        defaults = {
            "bus": "q",
            "group": "g",
            "concurrency": 1,
            "leaseMs": 60000,
            "untilEmpty": False,
            "ownStop": False,
            "hostHandler": False,
        }
        return self.send("work", **{**defaults, **options})


class Scenarios(rig.Case):
    command, features = None, set()

    def setUp(self):
        super().setUp()
        self.start_daemon()
        self.start_proxy()

    def drive(self, retry_ms=30000, address=None, token="", **variables):
        return self.launch(
            [*self.command, str(retry_ms)],
            Driver,
            HEADWAY_ADDRESS=address or self.proxy.address,
            HEADWAY_TOKEN=token,
            **variables,
        )

    def queue(self, *jobs, **options):
        self.daemon.call("PUT", "/bus/q", QUEUE)
        self.daemon.call("PUT", GROUP, options)
        self.post(*jobs)

    def post(self, *values, bus="q"):
        self.daemon.call(
            "POST", f"/bus/{bus}/events", [{"topic": "t", "data": value} for value in values]
        )

    def stored(self):
        return [event["data"] for event in self.daemon.call("GET", "/bus/q/log")["events"]]

    def job(self, number):
        return self.daemon.call("GET", f"/bus/q/jobs?id={number}")["jobs"][0]

    def wait_job(self, number, state):
        wait_for(lambda: self.job(number)["state"] == state, f"job {number} being {state}")
        return self.job(number)

    def wait_poll(self):
        return wait_for(self.proxy.open_polls, "a long poll")[0]

    def check_error(self, error, code, status):
        """libheadway has codes of its own."""
        if "package" in self.features:
            self.assertEqual((error["code"], error["status"]), (code, status), error)

    # 1. Connections

    def test_1_calls_share_a_connection(self):
        driver = self.drive()
        values = ['"text"', '{"a":1}', {"ü": ["€\n\u2028", None]}, None, 0.5]
        self.assertEqual([driver.value(driver.publish(value)) for value in values], [1, 2, 3, 4, 5])
        self.assertEqual(self.stored(), values)
        self.assertEqual(len({request.connection for request in self.proxy.seen("/events")}), 1)
        self.proxy.cut()
        self.assertEqual(driver.value(driver.publish()), 6)

    # 2. Publishing

    def test_2_a_cut_publish_appears_once(self):
        self.queue()
        driver = self.drive()
        for number, fault in enumerate(
            ["request", "answer", 20, (503, {}, ""), (502, {}, "<html>")], 1
        ):
            self.proxy.spoil("/events", fault)
            self.assertEqual(driver.value(driver.publish(number)), number)
        self.assertEqual(self.stored(), [1, 2, 3, 4, 5])
        keys = [request.headers["idempotency-key"] for request in self.proxy.seen("/events")]
        self.assertEqual((keys[0::2], len(set(keys))), (keys[1::2], 5))

    def test_2_a_priority_and_a_calendar_time_arrive(self):
        self.queue()
        driver = self.drive()
        for priority in 0, -9, 9:
            driver.value(driver.publish(priority=priority))
        self.assertEqual(
            [
                job["event"]["id"]
                for job in self.daemon.call("POST", f"{GROUP}/take", {"max": 3})["jobs"]
            ],
            [3, 1, 2],
        )
        self.assertNotIn("priority", json.dumps(self.proxy.seen("/events")[0].body))
        for priority in 10, 1.5, "high":
            self.assertRegex(
                driver.error(driver.publish(priority=priority))["message"], f"{priority}.*-9 to 9"
            )
        at = driver.value(
            driver.send("schedule", bus="q", cron="0 0 29 2 *", timeZone="Asia/Kolkata")
        )
        self.assertEqual(time.gmtime(at / 1000)[1:5], (2, 28, 18, 30))
        self.assertIn(
            "Mars/Gale",
            driver.error(driver.send("schedule", bus="q", cron="@daily", timeZone="Mars/Gale"))[
                "message"
            ],
        )
        self.assertEqual(
            [
                (each["at"], each["cron"])
                for each in self.daemon.call("GET", "/bus/q/scheduled")["events"]
            ],
            [(at, "0 0 29 2 *")],
        )

    def test_2_a_publish_outlasts_a_restart_and_a_crash(self):
        self.queue()
        driver = self.drive()
        for count, number in enumerate([signal.SIGTERM, signal.SIGKILL], 1):
            self.proxy.spoil("/events", "answer", 1000)
            tag = driver.publish(count)
            wait_for(lambda: len(self.stored()) == count, "the first attempt")
            self.daemon.end(number)
            self.proxy.heal()
            self.daemon.start()
            self.assertEqual(
                driver.value(tag), self.daemon.call("GET", "/bus/q/log")["events"][-1]["id"]
            )
        self.assertEqual(self.stored(), [1, 2])

    @long
    def test_2_a_publish_waits_for_a_socket_that_is_missing(self):
        driver = self.drive(address=f"http+unix:{self.daemon.socket}")
        driver.value(driver.publish(bus="other"))
        self.daemon.end()
        tag = driver.publish()
        time.sleep(0.3)
        self.daemon.start()
        self.assertEqual(driver.value(tag), 1)

    def test_2_retry_after_is_honored_up_to_the_deadline(self):
        driver = self.drive()
        # Whoever ignores the header gets through at the second attempt.
        self.proxy.spoil("/events", (503, {"Retry-After": 3600}, ""))
        self.check_error(driver.error(driver.publish()), None, 503)
        self.assertEqual(len(self.proxy.seen("/events")), 1)
        self.proxy.spoil("/events", (429, {"Retry-After": 2}, ""))
        self.assertEqual(driver.value(driver.publish()), 1)
        self.assertEqual(len(self.proxy.seen("/events")), 3)

    @long
    def test_2_nothing_is_sent_during_retry_after(self):
        driver = self.drive()
        self.proxy.spoil("/events", (429, {"Retry-After": 25}, ""))
        driver.publish()
        wait_for(lambda: self.proxy.seen("/events"), "the first attempt")
        time.sleep(1)
        self.assertEqual(len(self.proxy.seen("/events")), 1)

    @long
    @uses("package")
    def test_2_the_deadline_starts_at_the_first_failure(self):
        driver = self.drive(retry_ms=300)
        self.proxy.spoil("/events", "silence")
        tag = driver.publish()
        wait_for(lambda: self.proxy.seen("/events"), "the first attempt")
        time.sleep(0.5)
        self.proxy.cut()
        self.assertEqual(driver.value(tag), 1)

    def test_2_an_unknown_outcome_is_reported(self):
        driver = self.drive(retry_ms=300)
        self.proxy.spoil("/events", "answer", 1000)
        self.assertTrue(driver.error(driver.publish())["inDoubt"])
        self.assertEqual(self.stored(), [1])

    @long
    @uses("package")
    def test_2_a_503_or_a_refusal_after_a_cut_is_in_doubt(self):
        driver = self.drive(retry_ms=2000)
        self.proxy.spoil(
            "/events", (503, {}, '{"error":"the disk fails","code":"unavailable"}'), 1000
        )
        error = driver.error(driver.publish())
        self.assertEqual((error["inDoubt"], error["status"]), (True, 503))
        self.proxy.heal()
        self.proxy.spoil("/events", (401, {}, '{"error":"revoked"}'))
        self.assertFalse(driver.error(driver.publish())["inDoubt"])
        self.proxy.spoil("/events", "answer")
        self.proxy.spoil("/events", (401, {}, '{"error":"revoked"}'))
        self.assertTrue(driver.error(driver.publish())["inDoubt"])

    def test_2_a_full_queue_raises_at_once(self):
        self.daemon.call("PUT", "/bus/q", {**QUEUE, "keepBytes": 1 << 20})
        while (
            self.daemon.ask("POST", "/bus/q/events", {"topic": "t", "data": "x" * 100000})[0] == 200
        ):
            pass
        driver = self.drive()
        self.check_error(driver.error(driver.publish("x" * 100000)), "bus_full", 429)
        self.assertEqual(len(self.proxy.seen("/events")), 1)

    @long
    @uses("package")
    def test_2_a_name_cannot_select_another_route(self):
        driver = self.drive()
        for bus in "q/topics/x?", "..", ".", "", "q#", "q%2Fx", "q\r\nX: y", "ü":
            driver.error(driver.publish(bus=bus))
        self.assertEqual(self.daemon.call("GET", "/bus"), [])

    # 3. Subscribing

    def test_3_a_subscription_resumes(self):
        self.queue(*range(20))
        self.proxy.spoil("GET .*/events", "request")
        self.proxy.spoil("GET .*/events", 1000, 2)
        driver = self.drive()
        tag = driver.send("subscribe", bus="q", after=0)
        for count, interrupt in enumerate([self.proxy.cut, self.daemon.restart], 20):
            driver.expect("event", count)
            interrupt()
            self.post(count)
        driver.expect("event", 22)
        self.daemon.call("DELETE", "/bus/q")
        driver.value(tag)
        events = [
            (event["data"], event["lost"])
            for event in driver.reports("event")
            if event["topic"] == "t"
        ]
        self.assertEqual(events, [(number, 0) for number in range(22)])

    @long
    def test_3_a_subscription_without_a_position_misses_nothing(self):
        self.queue("old")
        driver = self.drive()
        driver.send("subscribe", bus="q")
        wait_for(lambda: self.post("ping") or driver.reports("event"), "the first event")
        self.daemon.restart(signal.SIGKILL)
        self.post("new")
        driver.wait_until(lambda: driver.reports("event")[-1]["data"] == "new", "the last event")
        values = [event["data"] for event in driver.reports("event")]
        self.assertEqual(values, self.stored()[driver.reports("event")[0]["id"] - 1 :])
        self.assertNotIn("old", values)

    def test_3_a_loss_is_reported(self):
        self.daemon.call("PUT", "/bus/q", {"ringSize": 16})
        self.post("first")
        driver = self.drive()
        driver.send("subscribe", bus="q", after=0)
        driver.expect("event")
        self.proxy.spoil("GET .*/events", "request", 1000)
        self.proxy.cut()
        self.post(*range(26))
        self.proxy.heal()
        self.assertEqual(
            [(event["data"], event["lost"]) for event in driver.expect("event", 17)[1:3]],
            [(10, 10), (11, 0)],
        )
        self.daemon.restart(signal.SIGKILL)
        self.post("after the crash")
        self.assertEqual(driver.expect("event", 18)[-1]["lost"], -1)

    @long
    @uses("package")
    def test_3_a_cut_in_the_values_after_a_gap_repeats_nothing(self):
        self.daemon.call("PUT", "/bus/q", {"ringSize": 16})
        self.daemon.call("POST", "/bus/q/events", {"topic": "first", "data": 0, "retain": True})
        driver = self.drive()
        driver.send("subscribe", bus="q", values=True)
        driver.expect("event")
        self.proxy.spoil("GET .*/events", "request", 1000)
        self.proxy.cut()
        self.daemon.call(
            "POST",
            "/bus/q/events",
            [{"topic": f"v.{number}", "data": number, "retain": True} for number in range(50)],
        )
        self.post(*range(20))
        with self.proxy.lock:
            self.proxy.faults[:] = [("GET .*/events", 3000)] + [("GET .*/events", "request")] * 1000
        driver.expect("event", 3)
        self.post("last")
        self.proxy.heal()
        driver.wait_until(lambda: driver.reports("event")[-1]["data"] == "last", "the last event")
        events = [event for event in driver.reports("event") if event["topic"] != "first"]
        self.assertEqual([event["id"] for event in events], [*range(2, 52), *range(57, 73)])
        # The event that is published during the cut displaces one more.
        self.assertEqual(
            [event["lost"] for event in driver.reports("event") if event["lost"]], [54, 1]
        )

    @long
    def test_3_a_revoked_token_ends_a_subscription(self):
        self.queue(1)
        driver = self.drive(token=self.daemon.token("reader", "subscribe q"))
        tag = driver.send("subscribe", bus="q", after=0)
        driver.expect("event")
        self.daemon.call("DELETE", "/tokens/reader")
        self.assertIn(driver.error(tag)["status"], (401, None))

    # 4. Leases

    @uses("worker")
    @stretched
    def test_4_a_lease_is_extended_until_the_job_is_cancelled(self, factor):
        self.queue({"hold": True, "progress": {"page": 3}})
        driver = self.drive()
        driver.work(concurrency=2, leaseMs=1000 * factor)
        driver.expect("started")
        time.sleep(1.5 * factor)
        wait_for(lambda: self.job(1).get("progress") == {"page": 3}, "the progress")
        self.assertEqual(
            (self.job(1)["state"], self.job(1)["attempts"], len(driver.reports("started"))),
            ("running", 1, 1),
        )
        self.daemon.call("POST", "/bus/q/jobs/cancel", {"ids": [1]})
        driver.expect("cancelled")
        self.wait_job(1, "cancelled")

    @long
    def test_4_a_lost_lease_reaches_the_handler(self):
        self.queue({"hold": True}, attempts=1)
        self.proxy.spoil("/extend", "request", 1000)
        driver = self.drive()
        driver.work(leaseMs=1000)
        self.assertEqual(self.wait_job(1, "failed")["reason"], "lease_expired")
        self.proxy.heal()
        driver.expect("cancelled")

    @long
    @uses("package")
    @stretched
    def test_4_a_silent_extension_is_repeated_within_the_lease(self, factor):
        self.queue({"hold": True})
        self.proxy.spoil("/extend", "silence")
        driver = self.drive()
        driver.work(leaseMs=4000 * factor)
        driver.expect("started")
        time.sleep(4.5 * factor)
        self.assertEqual((self.job(1)["state"], self.job(1)["attempts"]), ("running", 1))

    @long
    @uses("package")
    @stretched
    def test_4_a_lease_is_extended_until_its_outcome_is_confirmed(self, factor):
        self.queue({"result": 7}, *[{"raise": "permanent", "hold": True}] * 3, retryMs=1)
        self.proxy.spoil('"results":', "silence")
        self.proxy.spoil("/nack", "silence")
        driver = self.drive()
        tag = driver.work(concurrency=4, leaseMs=1000 * factor, untilEmpty=True)
        wait_for(lambda: len(self.proxy.faults) == 1, "the acknowledgment")
        for number in 2, 3, 4:
            driver.send("finish", id=number)
            time.sleep(0.6 * factor)
        self.assertEqual(
            [(self.job(number)["state"], self.job(number)["attempts"]) for number in range(1, 5)],
            [("running", 1)] * 4,
        )
        self.proxy.cut()
        self.assertEqual(driver.error(tag)["code"], "job_failed")
        self.assertEqual(
            [self.job(number)["state"] for number in range(1, 5)], ["done"] + ["failed"] * 3
        )
        self.assertEqual(len(driver.reports("started")), 4)

    # 5. Taking and acknowledging

    @uses("package")
    def test_5_a_worker_fills_its_slots_and_acknowledges_with_a_take(self):
        self.queue(*[{"hold": True, "result": number} for number in range(1, 6)])
        driver = self.drive()
        driver.work(concurrency=3)
        driver.expect("started", 3)
        self.assertEqual(self.daemon.call("GET", GROUP)["inFlight"], 3)
        self.assertEqual([take.body["max"] for take in self.proxy.seen("/take")], [3])
        driver.send("finish", id=2)
        driver.expect("started", 4)
        self.assertEqual((self.job(2)["result"], self.job(5)["state"]), (2, "waiting"))
        take = self.proxy.seen("/take")[-1].body
        self.assertEqual(
            (take["max"], list(take["results"].values()), self.proxy.seen("/ack")), (1, [2], [])
        )

    @uses("worker")
    @stretched
    def test_5_no_acknowledgment_waits_for_a_long_poll(self, _factor):
        self.queue({"hold": True})
        driver = self.drive()
        driver.work(concurrency=2)
        driver.expect("started")
        poll = self.wait_poll()
        driver.send("finish", id=1)
        self.wait_job(1, "done")
        self.assertFalse(poll.is_answered)

    @uses("package")
    def test_5_each_outcome_of_a_handler_is_stored(self):
        self.queue(
            {"result": {"a": "ü"}},
            {"raise": "error"},
            {"raise": "permanent"},
            {"raise": "retry", "delayMs": 3600000},
            {"result": "not JSON"},
            {"result": "too large"},
            {},
            retryMs=1,
        )
        driver = self.drive()
        driver.work(concurrency=2)

        def wait(number, timeout_ms=20000):
            return driver.send("wait", bus="q", id=number, timeoutMs=timeout_ms)

        self.assertEqual(
            [driver.value(wait(number)) for number in (1, 2, 7)], [{"a": "ü"}, None, None]
        )
        self.assertEqual(
            [start["attempt"] for start in driver.reports("started") if start["id"] == 2], [1, 2]
        )
        error = driver.error(wait(3))
        self.assertEqual((error["code"], self.job(3)["attempts"]), ("job_failed", 1))
        self.assertIn("hopeless", error["message"])
        self.assertGreater(self.wait_job(4, "retrying")["retryAt"] / 1000, time.time() + 3000)
        self.assertEqual(driver.error(wait(4, 50))["code"], "timeout")
        for number in 5, 6:
            self.assertIn("result", driver.error(wait(number))["message"])
        driver.wait_error("boom")

    @uses("worker")
    def test_5_a_postponed_job_keeps_its_attempt_and_frees_its_slot(self):
        self.queue({"postponeMs": 3600000}, {}, attempts=1, retryMs=3600000)
        driver = self.drive()
        driver.work()
        self.wait_job(2, "done")
        job = self.wait_job(1, "retrying")
        self.assertEqual((job["postponed"], job["reason"]), (True, "busy"))
        self.assertAlmostEqual(job["retryAt"] / 1000, time.time() + 3600, delta=60)
        driver.value(driver.send("finish", id=1))
        self.daemon.call("POST", "/bus/q/jobs/retry", {"ids": [1]})
        self.wait_job(1, "done")
        self.assertEqual([start["attempt"] for start in driver.reports("started")], [1, 1, 1])
        self.assertNotIn("busy", "".join(driver.err) if "calls" in self.features else "")

    @long
    @uses("package")
    def test_5_many_large_results_arrive(self):
        self.queue(*[{"result": "x" * 60000}] * 40)
        driver = self.drive()
        driver.value(driver.work(concurrency=40, untilEmpty=True))
        self.assertEqual(
            (self.daemon.call("GET", GROUP)["done"], len(driver.reports("started"))), (40, 40)
        )
        self.assertEqual(self.job(40)["result"], "x" * 60000)

    @long
    @uses("package")
    def test_5_a_backlog_of_short_jobs_outlasts_a_cut_and_a_refusal(self):
        self.queue(*[{"result": "ü"}] * 1500, retryMs=1)
        # A receipt has the id of its job in hexadecimal.
        self.proxy.spoil('"results":{"j[0-9a-f]+-3e8-', "request")
        self.proxy.spoil('"results":{"j[0-9a-f]+-4b0-', (503, {}, "<html>"))
        driver = self.drive()
        driver.value(driver.work(untilEmpty=True))
        self.assertEqual(
            (
                self.daemon.call("GET", GROUP)["done"],
                len(driver.reports("started")),
                self.proxy.faults,
            ),
            (1500, 1500, []),
        )
        self.assertEqual([self.job(number)["result"] for number in (1000, 1200, 1500)], ["ü"] * 3)

    # 6. Restarts

    def test_6_outcomes_are_kept_through_a_restart_and_a_crash(self):
        self.queue()
        driver = self.drive()
        driver.work()
        for count, number in enumerate([signal.SIGTERM, signal.SIGKILL], 1):
            self.post({"hold": True, "result": count})
            job = driver.expect("started", count)[-1]["id"]
            # A crash before the start of a job is committed voids its receipt. Cancelling another
            # job waits for a commit.
            self.post({})
            self.daemon.call("POST", "/bus/q/jobs/cancel", {"states": ["waiting"]})
            self.daemon.end(number)
            n_requests = len(self.proxy.requests)
            driver.send("finish", id=job)
            wait_for(
                lambda: any(
                    set(request.body or ()) & {"results", "result"}
                    for request in self.proxy.requests[n_requests:]
                ),
                "an attempt to acknowledge",
            )
            self.daemon.start()
            self.assertEqual(
                self.daemon.call("GET", f"/bus/q/jobs?id={job}&wait=20s")["jobs"][0].get("result"),
                count,
            )
        self.assertEqual(len(driver.reports("started")), 2)

    @long
    def test_6_a_cut_outcome_is_sent_again(self):
        self.queue({"raise": "permanent"}, {"result": 7})
        for fault in "request", "answer":
            self.proxy.spoil('"results?":', fault)
            self.proxy.spoil("/nack", fault)
        driver = self.drive()
        self.assertIn("1 job has failed", driver.error(driver.work(untilEmpty=True))["message"])
        self.assertEqual(
            (self.job(1)["state"], self.job(2)["result"], len(driver.reports("started"))),
            ("failed", 7, 2),
        )

    @long
    def test_6_the_job_of_a_cut_take_comes_back(self):
        self.queue({}, retryMs=1)
        self.proxy.spoil("/take", "answer")
        driver = self.drive()
        driver.value(driver.work(untilEmpty=True, leaseMs=1000))
        self.assertEqual(self.job(1)["state"], "done")

    @long
    def test_6_waiting_for_a_job_outlasts_a_crash(self):
        self.queue({"result": 7})
        driver = self.drive()
        tag = driver.send("wait", bus="q", id=1, timeoutMs=25000)
        wait_for(lambda: self.proxy.seen("/jobs"), "the request")
        self.daemon.restart(signal.SIGKILL)
        driver.work()
        self.assertEqual(driver.value(tag), 7)

    def stop_without_daemon(self, driver):
        self.queue({"hold": True})
        tag = driver.work(ownStop=True)
        driver.expect("started")
        self.daemon.end()
        driver.value(driver.send("stop"))
        driver.send("finish", id=1)
        wait_for(lambda: self.proxy.seen("/ack"), "an attempt to acknowledge")
        return tag

    @uses("handler")
    def test_6_a_stopping_worker_waits_for_headwayd(self):
        driver = self.drive()
        tag = self.stop_without_daemon(driver)
        self.assertIsNone(driver.ending(tag))
        self.daemon.start()
        driver.value(tag)
        self.assertEqual(self.job(1)["state"], "done")

    @long
    @uses("package")
    def test_6_a_stopping_worker_gives_up_with_an_error(self):
        driver = self.drive(retry_ms=500)
        driver.error(self.stop_without_daemon(driver))

    # 7. Stopping. This section and the next are the rules for all workers in docs/reference/jobs.md.

    def start_job(self, data, **options):
        self.queue(data, attempts=1)
        driver = self.drive()
        tag = driver.work(**options)
        driver.expect("started")
        return driver, tag

    @uses("worker")
    @stretched
    def test_7_a_signal_and_its_repeat_let_running_jobs_finish(self, _factor):
        self.check_one_stop(signal.SIGTERM)

    @long
    @uses("worker")
    @stretched
    def test_7_ctrl_c_does_the_same(self, _factor):
        self.check_one_stop(signal.SIGINT)

    def check_one_stop(self, number):
        driver, tag = self.start_job({"hold": True}, concurrency=2)
        self.wait_poll()
        driver.signal(number)
        time.sleep(0.05)
        driver.signal(number)
        driver.wait_error("waiting for 1 running job; send the signal again to stop at once")
        self.post({})
        wait_for(lambda: not self.proxy.open_polls(), "the end of the long poll")
        self.assertIsNone(driver.ending(tag))
        driver.send("finish", id=1)
        driver.value(tag)
        self.assertEqual(
            [self.job(1)["state"], self.job(2)["state"], len(driver.reports("started"))],
            ["done", "waiting", 1],
        )
        self.assertEqual(len(driver.err), 1, driver.err)

    @uses("worker")
    @stretched
    def test_7_the_repeat_of_a_signal_spares_an_idle_worker(self, _factor):
        driver, tag = self.start_idle_worker(address=f"http+unix:{self.daemon.socket}")
        for _ in range(2):
            with contextlib.suppress(ProcessLookupError):
                driver.signal(signal.SIGTERM)
            time.sleep(0.15)
        driver.value(tag)
        self.assertEqual((driver.process.poll(), driver.err), (None, []))

    @uses("worker")
    def test_7_a_second_signal_stops_at_once(self):
        driver, tag = self.start_job({"hold": True})
        driver.signal(signal.SIGINT)
        driver.wait_error("send the signal again")
        time.sleep(2 * REPEAT_WINDOW)
        driver.signal(signal.SIGTERM)
        if "calls" in self.features:
            self.assertIn(driver.wait_exit(), (-signal.SIGTERM, 128 + signal.SIGTERM))
        else:
            driver.error(tag)

    @uses("worker")
    def test_7_a_signal_that_also_kills_a_program_costs_no_attempt(self):
        driver, tag = self.start_job({"program": True})
        program = driver.expect("program")[0]["pid"]
        driver.signal(signal.SIGINT)
        with contextlib.suppress(ProcessLookupError):
            os.kill(program, signal.SIGINT)
        driver.value(tag)
        self.wait_job(1, "waiting")

    @long
    @uses("package")
    @stretched
    def test_7_nor_if_the_program_gets_it_first(self, _factor):
        driver, tag = self.start_job({"program": True})
        os.kill(driver.expect("program")[0]["pid"], signal.SIGTERM)
        time.sleep(0.05)
        driver.signal(signal.SIGTERM)
        driver.value(tag)
        self.assertEqual(self.job(1)["state"], "waiting")

    @long
    @uses("worker")
    def test_7_a_killed_program_without_a_stop_costs_an_attempt(self):
        driver, _ = self.start_job({"program": True})
        os.kill(driver.expect("program")[0]["pid"], signal.SIGTERM)
        self.wait_job(1, "failed")

    @long
    @uses("worker")
    def test_7_a_permanent_failure_during_a_stop_stands(self):
        driver, tag = self.start_job({"hold": True, "raise": "permanent"})
        driver.signal(signal.SIGTERM)
        driver.wait_error("send the signal again")
        driver.send("finish", id=1)
        driver.value(tag)
        self.assertEqual(self.job(1)["state"], "failed")

    def check_stop_with_a_job_on_its_way(self, scheme):
        self.daemon.arguments = rig.tls_arguments(self.folder)
        self.daemon.restart()
        relay = rig.Relay(self.daemon, scheme)
        self.addCleanup(relay.stop)
        self.queue({}, attempts=1)
        trust = {"TEST_CA_FILE": f"{self.folder}/cert.pem"} if scheme == "https" else {}
        driver = self.drive(
            address=relay.address, token=self.daemon.token("worker", "work q"), **trust
        )
        tag = driver.work(ownStop=True)
        driver.expect("started")
        self.wait_job(1, "done")
        time.sleep(0.2)  # for the long poll to begin
        relay.hold_above = 8000
        self.post({"padding": "x" * 10000})
        wait_for(relay.is_holding.is_set, "the answer with the job")
        driver.value(driver.send("stop"))
        time.sleep(0.4)
        relay.may_go_on.set()
        driver.value(tag)
        wait_for(lambda: self.daemon.call("GET", GROUP)["inFlight"] == 0, "the return of the job")
        self.assertEqual(
            (self.daemon.call("GET", GROUP)["waiting"], len(driver.reports("started"))), (1, 1)
        )

    @uses("worker")
    def test_7_a_stop_through_a_proxy_returns_the_job_that_is_on_its_way(self):
        self.check_stop_with_a_job_on_its_way("http")

    @long
    @uses("worker")
    def test_7_so_does_a_stop_over_https(self):
        self.check_stop_with_a_job_on_its_way("https")

    def test_7_the_signal_handler_of_the_host_runs_too(self):
        driver, tag = self.start_job({"hold": True}, hostHandler=True)
        driver.signal(signal.SIGTERM)
        driver.expect("signal")
        driver.send("finish", id=1)
        driver.value(tag)
        self.assertEqual(self.job(1)["state"], "done")
        time.sleep(REPEAT_WINDOW)
        driver.signal(signal.SIGTERM)
        driver.expect("signal", 2)

    @uses("package")
    def test_7_each_handler_has_the_context_of_the_caller(self):
        self.queue({}, {}, {})
        driver = self.drive()
        driver.value(driver.work(untilEmpty=True))
        self.assertEqual([start["context"] for start in driver.reports("started")], ["caller"] * 3)

    @long
    def test_7_a_program_can_keep_its_signals(self):
        self.queue({})
        driver = self.drive()
        tag = driver.work(ownStop=True)
        self.wait_job(1, "done")
        driver.process.send_signal(signal.SIGTERM)
        driver.expect("signal")
        self.post({})
        self.wait_job(2, "done")
        driver.send("stop")
        driver.value(tag)

    # 8. Jobs that misbehave

    @uses("package")
    def test_8_a_hung_handler_is_abandoned_and_its_late_result_counts(self):
        self.queue({"hang": True, "result": "late"}, {}, attempts=1, timeoutMs=500)
        driver = self.drive()
        driver.work()
        self.wait_job(2, "done")
        driver.wait_error("bus q, group g, topic t: the handler.* of job 1 is abandoned")
        driver.wait_error(r"driver.*(, in handle|\.mjs:\d+)")
        self.assertEqual(self.job(1)["reason"], "timeout")
        self.check_late_return(driver)

    def check_late_return(self, driver):
        driver.send("finish", id=1)
        if "asyncio" in self.features:
            driver.wait_error("job 1 is not done")
            self.assertEqual(self.job(1)["state"], "failed")
        else:
            self.assertEqual(self.wait_job(1, "done")["result"], "late")

    @long
    @uses("handler")
    def test_8_a_hung_handler_frees_its_slot_after_a_cancel(self):
        driver, _ = self.start_job({"hang": True})
        self.post({})
        self.daemon.call("POST", "/bus/q/jobs/cancel", {"ids": [1]})
        self.wait_job(2, "done")
        self.wait_job(1, "cancelled")

    @long
    @uses("handler")
    def test_8_a_stop_abandons_no_handler_until_its_job_is_cancelled(self):
        driver, tag = self.start_job({"hang": True})
        driver.signal(signal.SIGTERM)
        time.sleep(7)
        self.assertEqual((driver.ending(tag), self.job(1)["state"]), (None, "running"))
        self.daemon.call("POST", "/bus/q/jobs/cancel", {"ids": [1]})
        driver.value(tag)
        self.wait_job(1, "cancelled")

    @long
    @uses("package")
    def test_8_too_many_abandoned_handlers_end_the_worker(self):
        self.queue(*[{"hang": True, "result": "late"}] * 3, attempts=1, timeoutMs=500)
        driver = self.drive()
        tag = driver.work(concurrency=3)
        driver.wait_error("is abandoned", 3)
        self.post({}, {"hang": True})
        self.wait_job(4, "done")
        self.assertEqual(driver.error(tag)["code"], "handlers_stuck")
        self.check_late_return(driver)

    @uses("python")
    def test_8_failed_jobs_leave_nothing_behind(self):
        def peak_mb():
            return (
                int(
                    re.search(
                        r"VmHWM:\s*(\d+)",
                        pathlib.Path(f"/proc/{driver.process.pid}/status").read_text(),
                    )[1]
                )
                >> 10
            )

        driver, _ = self.start_job({"raise": "chain"})
        self.wait_job(1, "failed")
        before = peak_mb()
        self.post(*[{"raise": "chain", "ballastMb": 10}] * 30)
        self.wait_job(31, "failed")
        self.assertLess(peak_mb() - before, 35)

    @uses("worker")
    def test_8_a_reason_has_the_chain_of_causes(self):
        self.start_job({"raise": "chain"})
        reason = self.wait_job(1, "failed")["reason"]
        for text in "boom", "first cause", "root cause":
            self.assertIn(text, reason)

    @uses("package")
    def test_8_a_stack_names_the_handler_and_the_causes(self):
        self.start_job({"raise": "chain"})
        job = self.wait_job(1, "failed")
        self.assertRegex(job["stack"], r'driv\w+(-\w+)?\.(py", line |mjs:)\d+')
        self.assertIn("root cause", job["stack"])
        self.assertNotRegex(job["reason"], "driv")
        self.assertNotRegex(job["stack"], r"_runners\.py|worker\.js")

    # 9. Threads and processes

    def test_9_calls_run_side_by_side(self):
        self.queue()
        driver = self.drive()
        ids = [driver.value(tag) for tag in [driver.publish(number) for number in range(40)]]
        self.assertEqual([self.stored()[number - 1] for number in ids], list(range(40)))

    @uses("python")
    def test_9_a_client_works_after_fork(self):
        driver = self.drive()
        driver.value(driver.publish("before"))
        driver.value(driver.send("fork", bus="q", count=20))
        self.assertEqual(sorted(self.stored()), ["before"] + ["child"] * 20 + ["parent"] * 20)
        connections = {
            name: {
                request.connection
                for request in self.proxy.seen("/events")
                if request.body["data"] == name
            }
            for name in ("before", "parent", "child")
        }
        self.assertEqual(connections["parent"], connections["before"])
        self.assertFalse(connections["child"] & connections["parent"])

    # Working until the group is empty

    @uses("package")
    def test_until_empty_fails_while_the_group_has_failed_jobs(self):
        self.queue({"raise": "permanent"}, {}, {"raise": "permanent"})
        driver = self.drive()
        for _ in "this run", "an earlier run":
            error = driver.error(driver.work(untilEmpty=True))
            self.assertEqual(error["code"], "job_failed")
            self.assertIn('2 jobs have failed; "headway jobs q"', error["message"])
        driver.value(driver.work(bus="other", untilEmpty=True))

    @uses("package")
    def test_until_empty_fails_after_a_signal(self):
        self.queue({"hold": True}, {})
        driver = self.drive()
        tag = driver.work(untilEmpty=True)
        driver.expect("started")
        driver.signal(signal.SIGTERM)
        driver.wait_error("waiting for 1 running job")
        driver.send("finish", id=1)
        self.assertEqual(driver.error(tag)["code"], "stopped")
        self.assertEqual([self.job(number)["state"] for number in (1, 2)], ["done", "waiting"])

    @uses("package")
    def test_until_empty_returns_when_the_program_stops_it(self):
        self.queue({}, paused=True)
        driver = self.drive()
        tag = driver.work(untilEmpty=True, ownStop=True)
        wait_for(lambda: self.proxy.seen("/take"), "a take")
        driver.send("stop")
        driver.value(tag)

    @uses("package")
    def test_until_empty_fails_when_the_bus_is_closed(self):
        self.queue({}, paused=True)
        driver = self.drive()
        tag = driver.work(untilEmpty=True)
        wait_for(lambda: self.proxy.seen("/take"), "a take")
        self.daemon.call("DELETE", "/bus/q")
        self.assertEqual(driver.error(tag)["code"], "closed")

    def drain_across_replacement(self, path, **options):
        """Deletes `path` and sets up the queue again during the first job. Returns the code."""
        self.queue({"hang": True}, {}, {})
        driver = self.drive()
        # An extension that finds no group would end the worker before its last check.
        self.proxy.spoil("/extend", (503, {}, ""), 1000)
        tag = driver.work(untilEmpty=True)
        driver.expect("started")
        self.daemon.call("DELETE", path)
        wait_for(lambda: self.daemon.ask("PUT", "/bus/q", QUEUE)[0] != 410, "the free name")
        self.queue({}, {}, **options)
        driver.send("finish", id=1)
        return driver.error(tag)["code"]

    @uses("package")
    def test_until_empty_fails_when_the_bus_is_replaced(self):
        self.assertEqual(self.drain_across_replacement("/bus/q"), "closed")

    @uses("package")
    def test_until_empty_fails_when_the_group_is_replaced(self):
        self.assertEqual(self.drain_across_replacement(GROUP, **{"from": "now"}), "jobs_lost")

    @uses("package")
    def test_until_empty_fails_without_a_verdict(self):
        self.queue()
        answer = json.dumps({"jobs": [], "lost": 0, "empty": True})
        self.proxy.spoil("/take ", (200, {"Content-Type": "application/json"}, answer))
        driver = self.drive()
        self.assertEqual(driver.error(driver.work(untilEmpty=True))["code"], "not_supported")

    @uses("package")
    def test_until_empty_fails_when_jobs_were_lost(self):
        self.daemon.call("PUT", "/bus/q", {"ringSize": 16, "ringMaxBytes": 65536})
        self.daemon.call("PUT", GROUP, {})
        for _ in range(30):
            self.post({"padding": "x" * 10000})
        driver = self.drive()
        for _ in range(2):
            self.assertEqual(driver.error(driver.work(untilEmpty=True))["code"], "jobs_lost")
        self.daemon.call("POST", f"{GROUP}/failed/discard", {"all": True})
        driver.value(driver.work(untilEmpty=True))

    # The queue and the group of a worker

    @uses("package")
    def test_a_worker_creates_its_queue(self):
        driver = self.drive()
        driver.value(driver.work(untilEmpty=True))
        bus = self.daemon.call("GET", "/bus/q")
        self.assertEqual(
            (bus["storage"], bus["whenFull"], bus["keepBytes"], bus["jobs"]["groups"]),
            ("durable", "refuse", 128 << 20, 1),
        )
        self.assertEqual(driver.err, [])
        self.post({}, bus="lossy")
        driver.value(driver.work(bus="lossy", untilEmpty=True))
        driver.wait_error("lossy.* drop")

    @long
    @uses("package")
    def test_a_worker_waits_for_what_it_may_not_create(self):
        driver = self.drive(token=self.daemon.token("worker", "work q"))
        driver.work()
        wait_for(lambda: self.proxy.seen("/groups/g"), "a request for the group")
        self.daemon.call("PUT", "/bus/q", QUEUE)
        n_requests = len(self.proxy.seen("/groups/g"))
        wait_for(
            lambda: len(self.proxy.seen("/groups/g")) > n_requests + 1,
            "further requests for the group",
        )
        self.queue({})
        self.wait_job(1, "done")
        driver.wait_error("wait")

    def start_idle_worker(self, **options):
        self.queue({})
        driver = self.drive(**options)
        tag = driver.work()
        self.wait_job(1, "done")
        return driver, tag

    @long
    @uses("worker")
    def test_a_deleted_group_ends_its_worker_with_an_error(self):
        driver, tag = self.start_idle_worker()
        self.daemon.call("DELETE", GROUP)
        self.check_error(driver.error(tag), "no_such_group", 404)
        self.assertEqual(self.daemon.call("GET", "/bus/q/groups"), [])

    @long
    @uses("worker")
    def test_a_revoked_token_ends_its_worker_with_an_error(self):
        driver, tag = self.start_idle_worker(token=self.daemon.token("worker", "work q"))
        self.daemon.call("DELETE", "/tokens/worker")
        self.assertIn(driver.error(tag)["status"], (401, 403, None))

    @long
    @uses("worker")
    def test_a_closed_bus_ends_its_worker(self):
        driver, tag = self.start_idle_worker()
        self.daemon.call("DELETE", "/bus/q")
        driver.value(tag)
        self.assertEqual(self.daemon.call("GET", "/bus"), [])
        if "package" in self.features:
            driver.wait_error("closed")


def choose_client(client):
    """Removes the scenarios that do not apply to it."""
    Scenarios.command, Scenarios.features = CLIENTS[client]
    for name, scenario in list(vars(Scenarios).items()):
        feature = getattr(scenario, "feature", "calls")
        if name.startswith("test_") and feature not in Scenarios.features:
            delattr(Scenarios, name)


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in CLIENTS:
        sys.exit(f'usage: test-scenarios.py {"|".join(CLIENTS)} [CASE...]')
    choose_client(sys.argv.pop(1))
    rig.main()
