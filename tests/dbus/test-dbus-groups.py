#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""org.headway.Headway1.Group, against a real headwayd."""

from __future__ import annotations

import json
import os
import pathlib
import re
import subprocess
import textwrap
import time
import types
from typing import Any

from access_case import AccessCase
from daemon_harness import (
    BUS,
    MANAGER,
    NAME,
    ROOT,
    Case,
    Client,
    Gio,
    GLib,
    main,
    path_of_bus,
    wait_until,
)
from raw import Raw

HERE = pathlib.Path(__file__).resolve().parent
GROUP = NAME + ".Group"
PROPERTIES = "org.freedesktop.DBus.Properties"
TYPES = {bool: "b", int: "u", str: "s", list: "as"}


def options(**given: Any) -> dict[str, GLib.Variant]:
    return {
        key.replace("_", "-"): GLib.Variant(TYPES[type(value)], value)
        for key, value in given.items()
    }


class Group:
    """A group of the bus `jobs` as one connection sees it."""

    def __init__(self, client: Client, escaped_name: str = "g"):
        self.client = client
        self.path = f"{path_of_bus('jobs')}/group/{escaped_name}"

    def call(self, method: str, signature: str = "()", *values: Any) -> Any:
        return self.client.call(self.path, GROUP, method, signature, *values)

    def take(self, **given: Any) -> list[Any]:
        return self.call("Take", "(a{sv})", options(**{"wait_ms": 0, **given}))[0]

    def start_take(self, **given: Any) -> Any:
        """Returns a function that waits for the answer: the jobs, or the name of the error."""
        answers = []

        def on_reply(connection: Gio.DBusConnection, result: Gio.AsyncResult) -> None:
            try:
                answers.append(connection.call_finish(result).unpack()[0])
            except GLib.Error as error:
                answers.append((Gio.DBusError.get_remote_error(error) or "").rpartition(".")[2])

        def wait() -> Any:
            while not answers:
                GLib.MainContext.default().iteration(True)
            return answers[0]

        arguments = GLib.Variant("(a{sv})", (options(**given),))
        self.client.connection.call(
            NAME, self.path, GROUP, "Take", arguments, None, 0, -1, None, on_reply
        )
        self.client.manager("ListTokens")
        return wait

    def nack(self, jobs: list[Any], **given: Any) -> None:
        self.call("Nack", "(asa{sv})", receipts(jobs), options(**given))

    def counts(self) -> dict[str, int]:
        """Those that are not 0."""
        found = self.client.call(self.path, PROPERTIES, "GetAll", "(s)", GROUP)[0]
        return {
            key: found[key]
            for key in ("Waiting", "InFlight", "Retrying", "Done", "Failed", "Lost")
            if found[key]
        }


def receipts(jobs: list[Any]) -> list[str]:
    return [job[0] for job in jobs]


def attempts(jobs: list[Any]) -> list[tuple[int, int]]:
    """The event id and the attempt of each job."""
    return [(job[2][0], job[1]) for job in jobs]


def create_group(client: Client, name: str = "g", **given: Any) -> Any:
    return client.bus("jobs", "CreateGroup", "(sa{sv})", name, options(**given))


class GroupTest(Case):
    def setUp(self) -> None:
        super().setUp()
        self.daemon = self.run_daemon()
        self.own = self.client()
        self.own.create("jobs", **options(storage="durable", when_full="refuse"))
        self.group = Group(self.own)

    def test_the_commands_of_the_page_work(self) -> None:
        page = (HERE.parents[1] / "docs" / "dbus-api.md").read_text("utf-8")
        calls = "".join(
            textwrap.dedent(block) for block in re.findall(r"(?m)^    gdbus .*\n      .*\n", page)
        )
        script = re.search(r"(?s)```sh\n(.*?)```", page)[1]
        environment = {**os.environ, "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address}
        output = subprocess.check_output(["sh", "-ec", calls + script], text=True, env=environment)
        self.assertEqual(output.count('{"seconds":812}'), 3, output)
        self.assertEqual(
            [(entry["name"], entry["done"]) for entry in self.own.bus("demo", "ListGroups")[0]],
            [("builders", 1)],
        )

    def test_create_returns_an_existing_group_unless_it_differs(self) -> None:
        path, info = create_group(
            self.own, "1st.try", topics=["a.*"], by="topic", ordered=True, attempts=3
        )
        self.assertEqual(
            (path, info["created"], info["retry-ms"]),
            (Group(self.own, "_31st_2etry").path, True, 1000),
        )
        info = create_group(self.own, "1st.try", retry_ms=5)[1]
        self.assertEqual(
            [info[key] for key in ("created", "topics", "by", "ordered", "attempts", "retry-ms")],
            [False, ["a.*"], "topic", True, 3, 5],
        )
        del info["created"]
        self.assertEqual(self.own.bus("jobs", "ListGroups"), ([info],))
        self.assertEqual(self.own.get(path, GROUP, "Topics"), ["a.*"])
        self.assertIn(
            '<node name="_31st_2etry"/>',
            self.own.call(
                path.rpartition("/")[0], "org.freedesktop.DBus.Introspectable", "Introspect"
            )[0],
        )
        for word, given in (
            ("GroupExists", {"topics": ["b"]}),
            ("GroupExists", {"ordered": False}),
            ("InvalidOption", {"by": "color"}),
            ("InvalidOption", {"attempts": 1001}),
            ("InvalidOption", {"color": "red"}),
        ):
            self.assert_refused(word, lambda: create_group(self.own, "1st.try", **given))
        self.assert_refused("InvalidName", create_group, self.own, "x" * 65)

    def test_only_take_creates_a_group(self) -> None:
        for call in (
            self.group.counts,
            lambda: self.group.call("Ack", "(as)", []),
            lambda: self.group.call("Delete"),
            lambda: self.group.take(worker="w"),
        ):
            self.assert_refused("NoSuchGroup", call)
        for given in (
            {"max": 0},
            {"max": 1025},
            {"wait_ms": 20001},
            {"lease_ms": 0},
            {"worker": ""},
        ):
            self.assert_refused("InvalidOption", lambda: self.group.take(**given))
        self.assertEqual(self.own.bus("jobs", "ListGroups"), ([],))
        self.assert_refused(
            "NoSuchBus",
            self.own.call,
            path_of_bus("none") + "/group/g",
            GROUP,
            "Take",
            "(a{sv})",
            {},
        )
        self.assertEqual(
            self.group.call("Take", "(a{sv})", options(until_empty=True)),
            (
                [],
                {
                    "lost": 0,
                    "lost-unknown": False,
                    "empty": True,
                    "verdict": "done",
                    "message": "all jobs are done",
                },
            ),
        )

    def test_jobs_are_taken_in_batches_and_settled_from_any_connection(self) -> None:
        self.own.publish_many("jobs", 5)
        first = self.group.take(max=2)
        second = self.group.take(max=2, ack=receipts(first))
        self.assertEqual(
            (attempts(first + second), self.group.counts()),
            ([(1, 1), (2, 1), (3, 1), (4, 1)], {"Waiting": 1, "InFlight": 2, "Done": 2}),
        )
        other = Group(self.client())
        self.assert_refused(
            "InvalidOption", other.call, "Ack", "(as)", [second[0][0], "not a receipt"]
        )
        self.assertEqual(
            other.call("Extend", "(asa{sv})", receipts(first[:1] + second), {}),
            (receipts(first[:1]),),
        )
        other.call("Ack", "(as)", receipts(second))
        self.assertEqual(self.group.counts(), {"Waiting": 1, "Done": 4})

    def test_jobs_are_listed_cancelled_and_retried(self) -> None:
        def call(method: str, *ids: int, **given: Any) -> Any:
            selection = {"ids": GLib.Variant("at", ids)} if ids else {}
            return self.own.bus("jobs", method, "(a{sv})", {**selection, **options(**given)})

        self.own.publish_many("jobs", 3)
        self.group.nack(self.group.take(), retry=False, reason="kaputt ü")
        self.assert_refused("InvalidOption", call, "CancelJobs")
        self.assert_refused("NoSuchJob", call, "ListJobs", 4)
        self.assertEqual(call("CancelJobs", 2), (1,))
        jobs, info = call("ListJobs", 1, 2, wait="20s")
        self.assertEqual(
            [(job["id"], job["state"], job.get("reason")) for job in jobs],
            [(1, "failed", "kaputt ü"), (2, "cancelled", None)],
        )
        self.assertTrue(info["finished"])
        self.assertEqual(call("RetryJobs", all=True), (1,))
        self.assertEqual(sorted(attempts(self.group.take(max=3))), [(1, 1), (3, 1)])

    def test_jobs_are_listed_as_json(self) -> None:
        def call(**given: Any) -> Any:
            return self.own.bus("jobs", "ListJobs", "(a{sv})", options(**given))

        self.assertEqual(call(json=True), call())
        self.own.publish_many("jobs", 3)
        self.group.nack(self.group.take(), retry=False, reason='"kaputt"\nü')
        two = {"limit": GLib.Variant("u", 2)}
        jobs, info = self.own.bus("jobs", "ListJobs", "(a{sv})", {**two, **options(json=True)})
        self.assertEqual([list(job) for job in jobs], [["json"]] * 2)
        first, second = (json.loads(job["json"]) for job in jobs)
        self.assertEqual(
            (first["state"], first["history"][0]["reason"], second["event"]["id"]),
            ("failed", '"kaputt"\nü', 2),
        )
        self.assertEqual(info, self.own.bus("jobs", "ListJobs", "(a{sv})", two)[1])
        self.assertEqual(call(json=False), call())

    def test_escapes_count_toward_the_size_of_a_page(self) -> None:
        self.own.publish_many("jobs", 100)
        jobs = self.group.take(max=100)
        self.group.nack(jobs, retry=False, reason="\x01" * 4096, stack="\x02" * 4096)
        page, info = self.own.bus("jobs", "ListJobs", "(a{sv})", options(json=True))
        self.assertTrue(info["more"])
        self.assertAlmostEqual(sum(len(job["json"]) for job in page), 2**20, delta=100_000)

    def test_a_failed_job_comes_back_or_becomes_a_dead_letter(self) -> None:
        self.own.publish_many("jobs", 3)
        self.group.nack(self.group.take(max=3), release=True)
        self.group.nack(jobs := self.group.take(max=3), delay_ms=0)
        self.assertEqual(attempts(jobs), [(1, 1), (2, 1), (3, 1)])
        self.group.nack(self.group.take(max=3, wait_ms=20000), retry=False, reason="kaputt ü")
        letters = self.group.call("ListFailed", "(tu)", 1, 1)[0]
        self.assertEqual(
            [(count, reason, event[0]) for count, reason, _, event in letters], [(2, "kaputt ü", 2)]
        )
        self.assertAlmostEqual(letters[0][2] / 1e6, time.time(), delta=600)
        # An empty list, as from an unset variable, must not mean all.
        for method in ("RetryFailed", "DiscardFailed"):
            self.assertEqual(self.group.call(method, "(ata{sv})", [], {}), (0,))
            self.assert_refused(
                "InvalidOption", self.group.call, method, "(ata{sv})", [1], options(all=True)
            )
        self.assertEqual(self.group.call("RetryFailed", "(ata{sv})", [2, 99], {}), (1,))
        self.assertEqual(self.group.call("DiscardFailed", "(ata{sv})", [], options(all=True)), (2,))
        self.assertEqual(attempts(self.group.take(max=3)), [(2, 1)])

    def test_the_death_of_a_worker_is_noticed_at_once_and_only_of_a_worker(self) -> None:
        create_group(self.own, retry_ms=1)
        self.own.publish_many("jobs", 2)
        script, worker = Group(self.client()), Group(self.client())
        script.take(lease_ms=3600000)
        worker.take(lease_ms=3600000, worker="w")
        worker.start_take(worker="w")
        script.client.leave()
        worker.client.leave()
        self.assertEqual(attempts(self.group.take(max=2, wait_ms=20000)), [(2, 2)])
        self.assertEqual(self.group.counts(), {"InFlight": 2})

    def test_a_lease_runs_out(self) -> None:
        create_group(self.own, attempts=1)
        self.own.publish("jobs")
        self.group.take(lease_ms=1)
        wait_until(lambda: self.group.counts() == {"Failed": 1}, "the end of the lease")
        self.assertEqual(self.group.call("ListFailed", "(tu)", 0, 9)[0][0][1], "lease_expired")

    def test_a_waiting_take_ends_with_a_job_a_cancel_its_group_or_its_bus(self) -> None:
        mine, others = self.group.start_take(), Group(self.client()).start_take()
        self.group.call("CancelTake")
        self.own.publish("jobs")
        self.assertEqual((mine(), attempts(others())), ([], [(1, 1)]))
        wait = self.group.start_take()
        self.group.call("Delete")
        self.assertEqual(wait(), "NoSuchGroup")
        create_group(self.own, **{"from": "now"})
        wait = self.group.start_take()
        self.own.bus("jobs", "Close")
        self.assertEqual(wait(), "Closed")
        self.assert_clean(self.daemon)

    def test_a_connection_has_64_waiting_takes(self) -> None:
        waiting = [self.group.start_take() for _ in range(64)]
        self.assert_refused("QuotaExceeded", self.group.take)
        self.group.call("CancelTake")
        self.assertEqual([wait() for wait in waiting], [[]] * 64)

    def test_jobs_that_a_stalled_client_was_never_sent_come_back_without_an_attempt(self) -> None:
        create_group(self.own)
        stalled = Raw(types.SimpleNamespace(socket=f"{self.folder}/message-bus"))
        stalled.send(NAME, self.group.path, GROUP, "Take", "(a{sv})", {}, times=12)
        stalled.call(NAME, ROOT, MANAGER, "ListTokens")
        for _ in range(12):
            self.own.publish("jobs", '"' + "x" * 800000 + '"')
        wait_until(lambda: self.group.counts() == {"InFlight": 12}, "all takes")
        stalled.leave()
        wait_until(lambda: "Waiting" in self.group.counts(), "the jobs that were held back")
        self.assertEqual(self.group.take()[0][1], 1)

    def test_a_restart_costs_a_worker_no_attempt(self) -> None:
        create_group(self.own, retry_ms=1)
        self.own.publish("jobs")
        worker = Group(self.client())
        jobs = worker.take(worker="w", lease_ms=3600000)
        wait = worker.start_take(worker="w")
        self.assert_clean(self.daemon)
        self.assertEqual(wait(), "Unavailable")
        self.run_daemon()
        self.assertEqual((self.group.take(), self.group.counts()), ([], {"InFlight": 1}))
        self.assertEqual(
            worker.call("Extend", "(asa{sv})", receipts(jobs), options(worker="w")), ([],)
        )
        worker.client.leave()
        self.assertEqual(attempts(self.group.take(wait_ms=20000)), [(1, 2)])

    def test_a_full_bus_refuses_or_drops(self) -> None:
        self.own.bus("jobs", "SetStorage", "(a{sv})", {"keep-bytes": GLib.Variant("t", 2**20)})
        create_group(self.own)
        data = '"' + "x" * 200000 + '"'
        error = self.assert_refused(
            "QuotaExceeded", lambda: [self.own.publish("jobs", data) for _ in range(5)]
        )
        self.assertRegex(error.message, r"keep-bytes.*retry-after-ms=\d+$")
        self.assertEqual(self.own.get(path_of_bus("jobs"), BUS, "WhenFull"), "refuse")
        self.own.bus("jobs", "SetStorage", "(a{sv})", options(when_full="drop"))
        for _ in range(10):
            self.own.publish("jobs", data)
        wait_until(lambda: "Lost" in self.group.counts(), "a lost job")
        self.assertGreater(self.group.call("Take", "(a{sv})", {})[1]["lost"], 0)


class PermissionTest(AccessCase):
    def test_only_work_allows_taking_and_only_within_its_topics(self) -> None:
        self.run_system("uid:1 publish,subscribe jobs", "uid:2 work jobs a.*")
        self.root.create("jobs", **options(storage="durable", when_full="refuse"))
        create_group(self.root, topics=["a.*"])
        create_group(self.root, "all", topics=[])
        self.root.publish("jobs")
        subscriber, worker, stranger = (Group(self.client_of(user)) for user in (1, 2, 3))
        for group in (
            subscriber,
            stranger,
            Group(worker.client, "all"),
            Group(worker.client, "new"),
        ):
            self.assert_refused("NotAuthorized", group.take)
        for group in (subscriber, stranger):
            self.assert_refused("NotAuthorized", group.counts)
            self.assert_refused("NotAuthorized", group.call, "ListFailed", "(tu)", 0, 1)
        self.assert_refused(
            "NotAuthorized",
            stranger.client.call,
            path_of_bus("none") + "/group/g",
            GROUP,
            "Ack",
            "(as)",
            [],
        )
        self.assertEqual(
            [
                [entry["name"] for entry in group.client.bus("jobs", "ListGroups")[0]]
                for group in (subscriber, worker)
            ],
            [[], ["g"]],
        )
        worker.nack(worker.take(), retry=False)
        self.assert_refused("NotAuthorized", worker.call, "DiscardFailed", "(ata{sv})", [1], {})
        self.assert_refused("NotAuthorized", worker.call, "Delete")
        wait = worker.start_take()
        self.change_rules("uid:2 subscribe jobs")
        self.assertEqual(wait(), "NotAuthorized")


if __name__ == "__main__":
    main()
