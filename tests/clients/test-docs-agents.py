#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The requests for permission of docs/agents.md, with each back end of the chat."""
import asyncio
import contextlib
import json
import os
import signal

import chromium
import harness
import servers
from browser import SITE_NAME
from chat_case import commands
from chat_page import LONG_LEASE, PageCase
from chat_visitors import Site, VisitorCase, for_each
from shell_case import blocks
from site_case import changed, example
from support import long, needs, require

DESKTOP = "Show requests on the desktop"
NOTIFICATIONS = "org.freedesktop.Notifications"
ESCAPED = "push &lt;b&gt; &amp; origin count-to-1"
SHORT_DEADLINE = {"600_000": "1000", "DEADLINE = 600": "DEADLINE = 1"}
# dunst exits if the name is taken, so it cannot wait for it.
QUEUED_DAEMON = f"""
from gi.repository import Gio, GLib

def answer(bus, message, is_incoming):
    if not is_incoming or message.get_interface() != "{NOTIFICATIONS}":
        return message
    print(message.get_member(), *list(message.get_body() or [])[:1], flush=True)
    reply = message.new_method_reply()
    is_notify = message.get_member() == "Notify"
    reply.set_body(GLib.Variant("(u)", [7]) if is_notify else GLib.Variant("(as)", [[]]))
    bus.send_message(reply, 0)

bus = Gio.bus_get_sync(Gio.BusType.SESSION)
bus.add_filter(answer)
Gio.bus_own_name_on_connection(bus, "{NOTIFICATIONS}", 0, None, lambda *_: print("queued", flush=True))
GLib.MainLoop().run()
"""


class AgentCase(VisitorCase):
    def call(self, user, name, body=""):
        return asyncio.run(Site(self.port).call(user, name, body))

    def decide(self, user, name, topic):
        async def send():
            _, writer, status = await Site(self.port).send(f"POST /api/{name}", user, topic)
            writer.close()
            return status

        return asyncio.run(send())

    def list_requests(self, answer):
        lines = self.shell(f"headway get {answer['bus']} --json || true").splitlines()
        return [json.loads(line)["topic"] for line in lines]

    def wait_requests(self, answer, count):
        harness.wait_for(lambda: len(self.list_requests(answer)) == count, f"{count} requests")
        return self.list_requests(answer)

    def ask(self, user="ann"):
        """Returns an answer, and the request that it is waiting for."""
        answer = self.call(user, "ask", "1 push")
        return answer, self.wait_requests(answer, 1)[0]

    def wait_outcome(self, answer):
        """Returns the type of the report, and the text of all runs."""

        def read():
            topics = f"'{answer['topic']}' '{answer['topic']}.*'"
            lines = self.shell(f"headway log {answer['bus']} {topics} --json || true").splitlines()
            events = [json.loads(line) for line in lines]
            ends = [event["type"] for event in events if event["type"].startswith("job_")]
            text = "".join(event["data"] for event in events if event["type"] == "message")
            return ends and (ends[0], text)

        return harness.wait_for(read, "the outcome")

    @contextlib.contextmanager
    def worker_paused(self):
        self.worker.pause()
        yield
        self.worker.resume()

    def assert_ends(self, answer, kind, text):
        self.assertEqual(self.wait_outcome(answer), (kind, text))
        self.assertEqual(self.list_requests(answer), [])


class Requests:
    def test_only_its_user_decides_a_request_and_only_once(self):
        self.start_chat()
        for name, other, text in ("allow", "deny", "Pushed."), ("deny", "allow", "Not pushed."):
            answer, request = self.ask()
            for topic in request, "permission.*", "*", "", "constructor":
                self.assertEqual(self.decide("bob", other, topic), 409)
            self.assertEqual(self.decide("ann", other, "permission.*"), 409)
            self.assertEqual(self.decide("ann", name, request), 200)
            self.assertEqual(self.decide("ann", other, request), 409)
            self.assert_ends(answer, "job_done", f"1 {text}")

    def test_the_first_decision_wins_while_the_request_is_still_open(self):
        self.start_chat(LONG_LEASE)
        answer, request = self.ask()
        with self.worker_paused():
            statuses = [self.decide("ann", name, request) for name in ("deny", "allow", "deny")]
        self.assertEqual(statuses, [200, 409, 200])
        self.assert_ends(answer, "job_done", "1 Not pushed.")

    def test_a_user_with_all_streams_open_can_decide(self):
        self.start_chat()
        answer, request = self.ask()

        async def decide_beside_streams():
            site = Site(self.port)
            ticket = await site.call("ann", "ticket")
            with contextlib.ExitStack() as streams:
                for _ in range(33):
                    streams.callback((await site.open(None, answer, ticket))[1].close)
                return await asyncio.to_thread(self.decide, "ann", "allow", request)

        self.assertEqual(asyncio.run(decide_beside_streams()), 200)
        self.assert_ends(answer, "job_done", "1 Pushed.")

    def test_simultaneous_requests_take_turns_and_end_with_their_job(self):
        at_once = {
            "(await mayRun(`git push origin count-to-${count}`))": "(await [...'abcd'].map(mayRun)[1])",
            'await may_run(f"git push origin count-to-{count}")': "await "
            "[asyncio.ensure_future(may_run(action)) for action in 'abcd'][1]",
        }
        self.start_chat(at_once)
        answer, first = self.ask()
        self.assertEqual(self.decide("ann", "deny", first), 200)
        (second,) = harness.wait_for(lambda: set(self.list_requests(answer)) - {first}, "the next")
        self.assertEqual(self.decide("ann", "allow", second), 200)
        self.assertEqual(self.wait_outcome(answer), ("job_done", "1 Pushed."))
        self.headwayd.wait_subscribers(answer["bus"], 0)
        self.wait_requests(answer, 0)
        log = self.shell(f"headway log {answer['bus']} 'permission.*' --data").splitlines()
        actions = [request and request["action"] for request in map(json.loads, log)]
        self.assertEqual(actions[:4], ["a", None, "b", None])
        self.assertNotIn("d", actions)

    def test_a_request_outlasts_a_crash_of_headwayd(self):
        self.start_chat()
        answer, request = self.ask()
        self.headwayd.restart(signal.SIGKILL)
        self.assertEqual(self.list_requests(answer), [request])
        self.assertEqual(self.decide("ann", "allow", request), 200)
        self.assert_ends(answer, "job_done", "1 Pushed.")

    def test_the_request_of_a_stopped_answer_cannot_be_allowed_and_is_withdrawn(self):
        self.start_chat(LONG_LEASE)
        answer, request = self.ask()
        with self.worker_paused():
            self.assertEqual(self.call("ann", "stop", str(answer["id"])), 1)
            self.assertEqual(self.list_requests(answer), [request])
            self.assertEqual(self.decide("ann", "allow", request), 409)
        self.assert_ends(answer, "job_cancelled", "1 ")

    def test_the_request_of_a_killed_worker_is_withdrawn(self):
        self.start_chat()
        answer, request = self.ask()
        self.worker.kill()
        self.assertEqual(self.wait_outcome(answer)[0], "job_failed")
        self.assertEqual(self.list_requests(answer), [])
        self.assertEqual(self.decide("ann", "allow", request), 409)

    def test_the_deadline_is_a_refusal(self):
        self.start_chat(SHORT_DEADLINE)
        answer = self.call("ann", "ask", "1 push")
        self.assert_ends(answer, "job_done", "1 Not pushed.")

    def test_a_decision_counts_if_the_worker_gives_up_before_reading_it(self):
        deaf = {
            "topics: [topic], after": "topics: ['decision.none'], after",
            "subscribe(self.bus, topic,": "subscribe(self.bus, 'decision.none',",
        }
        self.start_chat(deaf)
        answer, request = self.ask()
        self.assertEqual(self.decide("ann", "allow", request), 200)
        self.assertEqual(self.list_requests(answer), [request])
        os.killpg(self.worker.process.pid, signal.SIGTERM)
        self.assert_ends(answer, "job_done", "1 Pushed.")

    def test_a_stopping_worker_refuses_and_no_turn_starts_again(self):
        self.start_chat()
        for number in signal.SIGTERM, signal.SIGINT:
            waiting, _ = self.ask()
            stopping = self.worker
            os.killpg(stopping.process.pid, number)
            self.worker = self.start(*self.command("worker"))
            self.assert_ends(waiting, "job_done", "1 Not pushed.")
            self.assertEqual(stopping.wait_exit(), 0, stopping.errors)

    def test_a_turn_that_fails_during_a_stop_does_not_start_again(self):
        self.start_chat({"'Not pushed.'": "undefined.text", '"Not pushed."': "None.text"})
        answer, _ = self.ask()
        os.killpg(self.worker.process.pid, signal.SIGTERM)
        self.start(*self.command("worker"))
        self.assert_ends(answer, "job_failed", "1 ")

    def check_close(self, storage, machines):
        def is_read(machine):
            return machine.http("GET", f"/bus/{answer['bus']}").json().get("subscribers")

        answer, _ = self.ask()
        # A subscriber that comes after the close waits for the next bus of that name.
        harness.wait_for(lambda: any(map(is_read, machines)), "the stream of the worker")
        self.shell(f"headway close {answer['bus']}")
        self.assertEqual(self.wait_outcome(answer)[0], "job_failed")
        info = json.loads(self.shell(f"headway info {answer['bus']} --json"))
        self.assertEqual((info["storage"], info["maxSubscribers"]), (storage, 64))

    def test_a_closed_bus_fails_the_turn_and_returns_with_its_options(self):
        self.start_chat()
        self.check_close("durable", [self.headwayd])

    def test_an_ordered_group_starts_a_turn_after_the_previous_one(self):
        self.shell(commands("group create", {"--attempts=1 ": "--attempts=1 --ordered "}))
        self.start_site(self.headwayd.port)
        first, _ = self.ask()
        second = self.call("ann", "ask", "2")
        self.assert_ends(self.call("bob", "ask", "1"), "job_done", "1 ")
        self.assertEqual(self.shell(f"headway log {second['bus']} '{second['topic']}.*'"), "")
        self.assertEqual(self.call("ann", "stop", str(first["id"])), 1)
        self.assert_ends(second, "job_done", "1 2 ")

    def test_output_that_is_larger_than_an_event_fails_the_turn(self):
        self.start_chat({"(100_000)": "(2_000_000)", "* 100_000": "* 2_000_000"})
        self.assert_ends(self.call("ann", "ask", "1 files"), "job_failed", "")

    def command(self, name):
        """The back end gets the usual limit of open files, not that of this test."""
        return "prlimit", "--nofile=1024", *super().command(name)

    async def ask_as_crowd(self, users):
        site = Site(self.port)

        async def ask(user):
            answers[user] = [await site.call(user, "ask", "1 push") for _ in range(3)]

        answers = {}
        await for_each(users, 10, ask)
        return answers

    def test_a_hundred_users_with_three_requests_each_hold_nobody_up(self):
        self.start_chat()
        answers = asyncio.run(self.ask_as_crowd([f"user{number}" for number in range(100)]))
        for first, *_ in answers.values():
            self.headwayd.wait_subscribers(first["bus"], 3)
        answer, request = self.ask()
        self.assertEqual(self.decide("ann", "allow", request), 200)
        self.assert_ends(answer, "job_done", "1 Pushed.")
        os.killpg(self.worker.process.pid, signal.SIGTERM)
        self.assertEqual(self.worker.wait_exit(), 0, self.worker.errors)
        (group,) = json.loads(self.shell("headway group list questions --json"))
        self.assertEqual((group["done"], group["waiting"]), (301, 0))

    @needs(f"{servers.PROGRAMS}/initdb")
    def test_requests_work_on_a_cluster_and_outlast_one_of_its_machines(self):
        self.start_cluster()
        for _ in range(10):
            answer, request = self.ask()
            self.wait_on_all_machines(answer, request)
            statuses = [self.decide("ann", name, request) for name in ("allow", "deny")]
            self.assertEqual(statuses, [200, 409])
            self.assert_ends(answer, "job_done", "1 Pushed.")
        answer, request = self.ask()
        self.machines[0].end(signal.SIGKILL)
        self.assertEqual(self.decide("ann", "allow", request), 200)
        self.assert_ends(answer, "job_done", "1 Pushed.")

    def wait_on_all_machines(self, answer, request):
        def is_known(machine):
            return request in str(machine.http("GET", f"/bus/{answer['bus']}/values").json())

        harness.wait_for(lambda: all(map(is_known, self.machines)), "the request on all machines")

    @needs(f"{servers.PROGRAMS}/initdb")
    @long
    def test_a_closed_cluster_bus_returns_with_its_options(self):
        self.start_cluster()
        self.check_close("cluster", self.machines)


class NodeTest(Requests, AgentCase):
    language = "node"


class PythonTest(Requests, AgentCase):
    language = "python3"


@long(also_small=True)
class PageTest(PageCase):
    language = "python3"

    def assert_requests(self, pages, text):
        for self.page in pages:
            self.page.command("Page.bringToFront")
            self.page.wait_text("#requests :enabled code", f"^{text}$")
            self.assertEqual((self.page.text("#error"), self.page.text("#notice")), ("", ""))

    def test_a_request_shows_in_every_tab_and_after_a_reload_and_a_crash(self):
        self.start_chat({"git push": "<i>push</i>"})
        action = "<i>push</i> origin count-to-2"
        self.page.wait_text("form button", "Ask")
        pages = [self.page]
        # With two streams in each tab, these would use up the connections of the browser.
        for count in range(3):
            self.open(self.url)
            pages.append(self.page)
            if count == 0:
                self.submit("Count to 2, then push")
                self.assert_requests(pages, action)
        self.page.load(self.url)
        self.headwayd.restart(signal.SIGKILL)
        self.assert_requests(reversed(pages), action)
        self.decide("allow")
        self.assert_requests(pages, "")
        self.wait_words(".text", "^1 2 Pushed.$")

        self.submit("Count to 1, then push")
        self.page.wait_text("#requests code", "count-to-1$")
        self.decide("deny")
        self.page.wait_text("article output", "^Done Done$")
        self.page.load(self.url)
        self.wait_words(".text", "^1 2 Pushed. 1 Not pushed.$")
        self.assert_requests([self.page], "")

    def test_a_tab_is_told_that_another_has_decided_first(self):
        self.start_chat(LONG_LEASE)
        self.submit("1 push")
        self.page.wait_text("#requests code", "push")
        self.worker.pause()
        self.page.run(
            "fetch('/api/watch', {method: 'POST'}).then(response => response.json())"
            ".then(({requests}) => "
            "fetch('/api/deny', {method: 'POST', body: Object.keys(requests)[0]}))"
            ".then(response => response.status)"
        )
        self.decide("allow")
        self.page.wait_text("#notice", "already decided")
        self.worker.resume()
        self.page.wait_text("#requests output", "^No longer open$")
        self.wait_words(".text", "^1 Not pushed.$")
        self.submit("Count to 1")
        self.assertEqual(self.page.text("#notice"), "")

    def test_a_request_stays_in_a_tab_that_begins_another_answer(self):
        self.start_chat()
        idle = self.page
        idle.wait_text("form button", "Ask")
        self.open(self.url)
        self.submit("1 push")
        self.assert_requests([idle], "git push origin count-to-1")
        self.submit("2 push")
        self.assert_requests([idle], "git push origin count-to-1 git push origin count-to-2")
        self.decide("deny")
        self.assert_requests([idle], "git push origin count-to-2")

    def test_a_request_shows_although_the_bus_has_dropped_its_event(self):
        self.start_chat()
        self.submit("1 push")
        self.page.wait_text("#requests code", "push")
        (bus,) = (
            name for name in self.shell("headway buses").split() if name.startswith("answers.")
        )
        self.shell(f"headway set {bus} --keep-bytes=1048576 --ring-size=16")
        self.shell(f"headway pub {bus} filler --lines", ("x" * 30_000 + "\n") * 100)
        harness.wait_for(lambda: not self.shell(f"headway log {bus} 'permission.*'"), "retention")
        self.page.load(self.url)
        self.page.wait_text("article output", "^No longer available$")
        self.decide("allow")
        self.shell("headway wait questions")
        self.assertIn("Pushed.", self.shell(f"headway log {bus} --last=5"))


@needs("dunst", "Xvfb")
class NotifierTest(AgentCase):
    language = "python3"
    settings = {"http-host-names": f"{SITE_NAME},localhost"}

    def setUp(self):
        super().setUp()
        screen = self.start("Xvfb", "-displayfd", "1", "-nolisten", "tcp")
        self.addCleanup(screen.process.wait)
        self.addCleanup(screen.process.terminate)
        screen.wait(lambda: screen.lines, "the screen")
        self.environment["DISPLAY"] = f":{screen.lines[0].strip()}"
        self.environment.pop("WAYLAND_DISPLAY", None)
        self.start_dunst("full")
        self.start_chat({"git push": "push <b> &"})
        self.answer, self.request = self.ask()
        self.environment["BUS"] = self.shell(
            self.example("sha256sum", {"alice@example.com": "ann"}) + 'echo "$BUS"'
        )

    def start_dunst(self, markup):
        self.write("dunstrc", f"[global]\nmarkup = {markup}\n")
        self.dunst = self.start("dunst", "-conf", "dunstrc")
        self.shell(f"gdbus wait --session --timeout {harness.PATIENCE} {NOTIFICATIONS}")

    def example(self, part, changes=None):
        return example("sh", part, {"8080": self.port, **(changes or {})}, "agents.md")

    def start_notifier(self, is_remote):
        local, remote = (block for block in blocks("docs/agents.md", DESKTOP) if ".py" in block)
        command = changed(remote, {"8080": self.port}) if is_remote else local
        return self.start("sh", "-c", f"exec env {command}")

    def wait_shown(self, count):
        def is_shown():
            return self.shell("dunstctl count displayed") == str(count)

        harness.wait_for(is_shown, f"{count} notifications")

    def check_follows(self, notifier):
        self.wait_shown(1)
        self.ask("bob")
        second = self.call("ann", "ask", "1 push")
        self.wait_shown(2)
        self.headwayd.restart(signal.SIGKILL)
        self.assertEqual(self.decide("ann", "allow", self.request), 200)
        self.wait_shown(1)
        self.call("ann", "stop", str(second["id"]))
        self.wait_shown(0)
        (history,) = json.loads(self.shell("dunstctl history"))["data"]
        self.assertEqual(
            {(each["summary"]["data"], each["body"]["data"]) for each in history},
            {
                (f"The agent of answer {answer['id']} asks for permission", ESCAPED)
                for answer in (self.answer, second)
            },
        )
        self.ask()
        self.wait_shown(1)
        notifier.process.terminate()
        self.assertEqual(notifier.wait_exit(), 0, notifier.errors)
        self.wait_shown(0)

    def test_over_dbus(self):
        self.check_follows(self.start_notifier(is_remote=False))

    def test_a_closed_bus_ends_it(self):
        notifier = self.start_notifier(is_remote=False)
        self.wait_shown(1)
        self.shell('headway close "$BUS"')
        self.assertEqual((notifier.wait_exit(), notifier.errors), (1, ["the bus was closed\n"]))
        self.wait_shown(0)

    def test_it_fails_at_a_request_that_it_cannot_show(self):
        notifier = self.start_notifier(is_remote=False)
        self.wait_shown(1)
        self.dunst.kill()
        self.dunst.wait_exit()
        self.call("ann", "ask", "1 push")
        self.assertEqual(notifier.wait_exit(), 1)
        self.assertIn("cannot show a notification", notifier.errors[-1])

    def test_it_closes_no_id_of_an_earlier_notification_daemon(self):
        self.start_notifier(is_remote=False)
        self.wait_shown(1)
        successor = self.start("/usr/bin/python3", "-c", QUEUED_DAEMON)
        successor.wait(lambda: successor.lines, "its place in the queue")
        self.dunst.kill()
        successor.wait(lambda: "Notify Chat" in successor.lines, "the open request")
        self.assertEqual(self.decide("ann", "allow", self.request), 200)
        successor.wait(lambda: len(successor.lines) > 3, "the end of the request")
        self.assertEqual(successor.lines[2:], ["Notify Chat", "CloseNotification 7"])

    def test_a_restarted_daemon_without_markup_gets_the_open_requests_as_plain_text(self):
        ended = self.call("ann", "ask", "2 push")
        self.start_notifier(is_remote=False)
        self.wait_shown(2)
        self.call("ann", "stop", str(ended["id"]))
        self.wait_shown(1)
        self.dunst.kill()
        self.dunst.wait_exit()
        self.start_dunst("no")
        self.wait_shown(1)
        self.assertEqual(self.decide("ann", "allow", self.request), 200)
        self.wait_shown(0)
        (history,) = json.loads(self.shell("dunstctl history"))["data"]
        bodies = [each["body"]["data"] for each in history]
        self.assertEqual(bodies, ["push <b> & origin count-to-1"])

    def test_with_a_token(self):
        self.shell(self.example("token create"))
        self.check_follows(self.start_notifier(is_remote=True))

    def test_with_a_ticket_until_it_expires(self):
        self.shell(self.example("headway ticket", {"7d": "3s"}))
        notifier = self.start_notifier(is_remote=True)
        self.assertEqual(notifier.wait_exit(), 1)
        self.assertIn("expired", str(notifier.errors))
        self.wait_shown(0)
        self.shell(self.example("headway ticket"))
        self.start_notifier(is_remote=True)
        self.wait_shown(1)


if __name__ == "__main__":
    require(chromium.find() or "chromium", "nginx", "npm packages", "module:httpx")
    harness.main()
