#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the tests of groups, jobs and scheduled events on cluster buses, through a machine that is
not the leader.

A bus that a test wants on the disk goes into the cluster instead, and a restart is one of both
machines. With HEADWAY_LONG in the environment, all the tests run.
"""
import contextlib
import importlib.util
import pathlib
import shlex
import signal

from cluster_harness import (
    NO_RATES,
    Machine,
    get_servers,
    main,
    read_text,
    wait_until,
)
from support import IS_LONG, long

TESTS = pathlib.Path(__file__).resolve().parent.parent


LEFT_OUT = {
    "they make the local disk fail": "a_failed_commit_says_that_the_outcome_is_unknown an_outcome_that_is_not_stored_is_not_reported "
    "reports_are_accepted_although_they_fill_the_quota",
    "reports wait in the inbox of their target": "a_close_counts_the_reports_that_a_full_target_refuses "
    "a_close_goes_on_waiting_when_another_group_is_deleted "
    "reports_have_arrived_when_the_end_of_their_group_is_confirmed",
    "only the leader has the state of groups": "results_give_way_to_the_state_of_other_buses failed_jobs_are_counted",
    "permissions are checked only once": "a_revoked_token_publishes_nothing "
    "the_permissions_of_whoever_set_the_option_apply_to_each_report",
    "they need a local bus": "values_expire_across_a_restart a_schedule_moves_with_its_bus a_cycle_is_refused ttl "
    "a_copied_transient_value_ends_with_the_copy newest_only_and_reports "
    "groups_move_with_their_bus waiting_events_and_values_do_not_wake_the_daemon "
    "wait_fails_after_each_crash_of_a_bus_in_memory the_replaced_jobs_of_one_topic_do_not_hold_up_another",
    "they are about the bus that a command creates": "missing_bus_becomes_a_queue pattern_waits_for_the_bus every "
    "from_now_includes_the_event_that_creates_the_bus a_refused_report_target_leaves_no_queue "
    "group_create_and_pub_wait_make_a_queue_too a_refused_topic_is_accepted_once_it_has_a_group",
    "they read the local database": "the_bytes_leave_the_file",
    "the leader refuses such answers sooner": "unread_answers_count_against_their_caller_alone",
    "the limit of a principal is approximate": "publisher_says_why_it_waits",
}


class Led:
    """Adds the machine that leads."""

    def add_leader(self, settings):
        servers = get_servers()
        servers.first.sql(
            "SET client_min_messages = warning; DROP SCHEMA IF EXISTS headway CASCADE"
        )
        self.cluster_flags = (f"--set=cluster={servers.address()}", "--set=cluster-node=other")
        self.leader = Machine(self, "leader", f"{settings}cluster='{servers.address()}'\n")
        self.led, self.seen = set(), set()

    def assert_clean(self, daemon):
        self.assertEqual(daemon.stop(), 0, daemon.errors()[-2000:])

    def lead(self, bus):
        def is_leader():
            self.leader.request("DELETE", f"/bus/{bus}/scheduled?key=none")
            return self.leader.request("GET", f"/bus/{bus}")[1].get("leader", "leader") == "leader"

        self.led.add(bus)
        wait_until(is_leader, "the leader")

    def restart_leader(self, number):
        self.assertIn(self.leader.daemon.stop(number), (0, -signal.SIGKILL))
        self.leader.start()
        for bus in self.led:
            self.lead(bus)


class OverHttp(Led):
    def start_daemon(self):
        if not hasattr(self, "leader"):
            self.add_leader(read_text(self.settings).partition(NO_RATES)[2].partition("[")[0])
        self.daemon = self.run_daemon(f"--config={self.settings}", *self.cluster_flags)

    def restart(self, is_crash=False):
        number = signal.SIGKILL if is_crash else signal.SIGTERM
        self.assertIn(self.daemon.stop(number), (0, -signal.SIGKILL), self.daemon.errors()[-2000:])
        self.restart_leader(number)
        self.start_daemon()

    def ask(self, method, path, body=None, token=None, **headers):
        if method == "PUT" and "/" not in path and body.get("storage") == "durable":
            body = {**body, "storage": "cluster"}
            self.leader.request(method, f"/bus/{path}", body)
            self.lead(path)
        elif (
            method == "GET"
            and path in self.led
            and (seconds := super().ask(method, path)[1].get("keepSeconds"))
        ):
            # The database applies keep-seconds to an idle bus only twice a minute.
            super().ask("PATCH", path, {"keepSeconds": seconds})
        elif method == "GET" and "/log" in path:
            self.wait_for_reports(path.partition("/")[0])
        return super().ask(method, path, body, token, **headers)

    def wait_for_reports(self, bus):
        sql = get_servers().first.sql
        wait_until(lambda: sql("SELECT count(*) FROM headway.inbox") == "0", "an empty inbox")
        last_id = int(sql(f"SELECT coalesce(max(last), 0) FROM headway.bus WHERE name = '{bus}'"))
        wait_until(lambda: self.call("GET", bus)["lastEventId"] >= last_id, "the reports")

    def metric(self, name):
        own, self.daemon = self.daemon, self.leader.daemon
        with contextlib.ExitStack() as stack:
            stack.callback(setattr, self, "daemon", own)
            return super().metric(name)


class OverCommand(Led):
    def start_daemon(self):
        if not hasattr(self, "leader"):
            self.add_leader("")
        elif self.stopped_by is not None:
            self.restart_leader(self.stopped_by)
        self.flags = (*type(self).flags, *self.cluster_flags)
        super().start_daemon()

    def stop_daemon(self, number=signal.SIGTERM):
        self.stopped_by = number
        super().stop_daemon(number)

    def create(self, bus, *options):
        """Returns the arguments that make the other machine join."""
        arguments = ("create", bus, *options, "--storage=cluster")
        self.leader.shell(shlex.join(("headway", *arguments)))
        self.lead(bus)
        return arguments

    def command(self, *arguments):
        words = [word for word in arguments if not word.startswith("-") and word != "group"]
        is_queue = "group" in arguments or "--wait" in arguments or "work" in arguments
        if len(words) < 2 or words[0] not in ("create", "work", "pub") or words[1] in self.seen:
            return super().command(*arguments)
        self.seen.add(words[1])
        if arguments[0] != "create":
            self.run_headway(*self.create(words[1], *["--queue"] * is_queue), plain=True)
        elif {"--queue", "--storage=durable"} & set(arguments):
            arguments = self.create(
                *(word for word in arguments[1:] if word != "--storage=durable")
            )
        return super().command(*arguments)


def adopt(path, mixin, *names):
    spec = importlib.util.spec_from_file_location(pathlib.Path(path).stem, TESTS / path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    module.IS_LONG = False
    for name in names:
        base = getattr(module, name)
        left_out = [
            test
            for tests in LEFT_OUT.values()
            for test in tests.split()
            if hasattr(base, f"test_{test}")
        ]
        adopted = type(name, (mixin, base), {f"test_{test}": None for test in left_out})
        globals()[name] = long(adopted, also_small=True)


adopt("groups/test-states.py", OverHttp, "ListTest", "TrackTest")
adopt("groups/test-results.py", OverHttp, "ResultTest")
adopt("groups/test-confirmations.py", OverHttp, "RecurrenceTest")
adopt("groups/test-history.py", OverHttp, "AttemptTest", "LaneDepthTest", "RunScheduledTest")
adopt("groups/test-purge.py", OverHttp, "PurgeTest")
adopt("timed/test-daemon.py", OverCommand, "RestartTest")
if IS_LONG:
    adopt("groups/test-states.py", OverHttp, "CancelTest", "WaitTest")
    adopt("groups/test-results.py", OverHttp, "ReportTest")
    adopt("groups/test-workers.py", OverCommand, "CrashTest", "FairnessTest", "FullBusTest")
    adopt("cli/test-cli-jobs.py", OverCommand, "Jobs", "JobsOverHttp", "Commands")
    adopt("cli/test-cli-work.py", OverCommand, "Work", "HttpWork", "Death")
    adopt("cli/test-cli-scheduled.py", OverCommand, "Scheduled", "HttpScheduled", "Waiting")
main()
