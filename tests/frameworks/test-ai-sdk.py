#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The chat of docs/ai-sdk.md in Chromium, with the mock model of the AI SDK."""
import os
import signal

import harness
import node_package
import servers
from chat_case import TwoMachines
from framework_case import FrameworkCase, main
from site_case import example
from support import needs

# The model waits after its third token while the file `hold` exists, and fails for two counts.
MODEL = {
    "import { Mock": "import { existsSync } from 'node:fs'; import { Mock",
    "  const count": "abortSignal.addEventListener('abort', () => console.error('aborted'));"
    "const count",
    "    await setTimeout": """
        while (number > 3 && existsSync('hold')) await setTimeout(20, 0, { signal: abortSignal });
        if (number > 3 && count === 98) throw new Error('secret98');
        if (number > 3 && count === 99) return yield { type: 'error', error: Error('secret99') };
        await setTimeout""",
}


class AiChatCase(FrameworkCase):
    def prepare_headwayd(self):
        self.shell("\n".join(self.commands("group create")))

    def setUp(self):
        super().setUp()
        self.prepare_headwayd()
        self.copy_example("chat")
        self.changes.update(MODEL)
        self.copy_example("ai-chat")
        self.link_modules(f"{node_package.built()}/node_modules")
        self.shell(example("sh", "npx", {"npx ": "node_modules/.bin/"}, "ai-sdk.md"))
        address, worker, app = self.commands("node app")
        self.worker_command = "sh", "-c", f"{address}; {worker}"
        self.worker = self.start(*self.worker_command)
        self.app_command = "sh", "-c", f"{address}; {app}"
        self.app = self.serve(self.app_port, *self.app_command)
        self.serve(self.site_port, *self.commands("nginx")[-1].split())
        self.visit()

    def commands(self, part):
        return example("sh", part, {**self.changes, " &": ""}, "streaming.md").splitlines()

    def bus(self):
        return self.page.run("fetch('/api/list', {method: 'POST'}).then(r => r.json())")[0]["bus"]

    def ask(self, count):
        self.page.wait_text("button", "Ask")
        self.page.run(f"document.forms[0].question.value = 'Q{count}'")
        self.page.click("form button")

    def ask_and_hold(self):
        self.write("hold", "")
        self.ask(5)
        self.assert_shows(".*Q5 1 2 3 Stop")

    def release(self):
        os.unlink(f"{self.folder}/hold")

    def assert_shows(self, pattern):
        self.page.wait_text("p:not(:empty), button", f"^{pattern}$")

    def assert_survives_reload(self, pattern):
        self.assert_shows(pattern)
        self.page.load(self.url)
        self.assert_shows(pattern)

    def wait_log(self, text):
        harness.wait_for(lambda: text in str(self.worker.errors), f"{text} in the worker's log")


class ChatTest(AiChatCase):
    def test_an_answer_outlasts_a_reload_a_hidden_tab_and_a_restart(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.ask_and_hold()
        self.assert_survives_reload("Q2 1 2 Q5 1 2 3 Stop")
        self.hide_page(self.bus())
        self.headwayd.end(signal.SIGTERM)
        self.page.command("Page.bringToFront")
        self.headwayd.start()
        self.release()
        self.assert_survives_reload("Q2 1 2 Q5 1 2 3 4 5 Ask")
        self.wait_readers(self.bus(), 0)

    def test_the_stop_button_stops_the_model_after_a_reload(self):
        self.ask_and_hold()
        self.assert_survives_reload("Q5 1 2 3 Stop")
        self.page.click("button")
        self.wait_log("aborted")
        self.assert_survives_reload("Q5 1 2 3 Ask")
        self.ask(2)
        self.assert_shows("Q5 1 2 3 Q2 1 2 Ask")

    def test_a_failure_of_the_model_is_shown_without_its_text(self):
        for count in 98, 99:
            self.ask(count)
            self.assert_survives_reload(f".*Q{count}[ 123]* The answer failed Ask")
            self.wait_log(f"secret{count}")
        log = f"headway log {self.bus()} --json"
        harness.wait_for(lambda: self.shell(log).count("job_failed") == 2, "both reports")
        self.assertNotIn("secret", self.shell(log))
        self.ask(2)
        self.assert_shows(".*Q2 1 2 Ask")

    def test_an_answer_that_fails_while_its_worker_stops_does_not_start_again(self):
        self.write("hold", "")
        self.ask(98)
        self.assert_shows("Q98 1 2 3 Stop")
        os.killpg(self.worker.process.pid, signal.SIGTERM)
        self.wait_log("waiting for 1 running job")
        self.release()
        log = f"headway log {self.bus()} --json"
        harness.wait_for(lambda: "job_failed" in self.shell(log), "the report")

    def test_the_request_of_an_agent_is_no_part_of_an_answer(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.shell("headway group pause questions writers")
        self.ask(3)
        bus = self.bus()
        harness.wait_for(lambda: "Q3" in self.shell("headway log questions"), "the job")
        self.shell(f"headway pub {bus} permission.{bus.removeprefix('answers.')}.2.x null")
        self.shell("headway group resume questions writers")
        self.assert_shows("Q2 1 2 Q3 1 2 3 Ask")

    def test_two_runs_of_a_job_are_not_mixed(self):
        self.shell("headway group set questions writers --attempts=2")
        self.ask_and_hold()
        self.worker.kill()
        self.release()
        self.start(*self.worker_command)
        self.assert_shows("Q5 1 2 3 The answer failed Ask")

    def test_an_expired_lease_is_an_interruption(self):
        self.ask_and_hold()
        self.worker.kill()
        self.assert_shows("Q5 1 2 3 The answer was interrupted.* may have run. Ask")

    def test_an_answer_can_be_stopped_after_a_restart_of_the_application(self):
        self.ask_and_hold()
        self.assertEqual(self.page.run("document.activeElement.name"), "question")
        self.app.kill()
        self.assert_shows("Q5 1 2 3 Stop The server is unreachable.*")
        self.serve(self.app_port, *self.app_command)
        self.assert_survives_reload("Q5 1 2 3 Stop")
        self.page.click("button")
        self.wait_log("aborted")

    def test_a_dropped_answer_is_an_error(self):
        self.ask_and_hold()
        bus = self.bus()
        self.shell(f"headway set {bus} --keep-bytes=1048576 --ring-size=16")
        self.shell(f"headway pub {bus} filler --lines", ("x" * 30_000 + "\n") * 100)
        log = f"headway log {bus} '{bus.removeprefix('answers.')}.*'"
        harness.wait_for(lambda: not self.shell(log), "the retention")
        self.page.load(self.url)
        self.assert_shows("Q5 The answer is no longer available Stop Ask")
        self.page.click("button")
        self.wait_log("aborted")

    def test_a_new_conversation_follows_one_that_is_too_long(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.ask("x" * 100_000)
        self.assert_shows("Q2 1 2 The text is too long. The limit is 100000 characters. Ask")
        self.assertEqual(self.page.run("document.forms[0].question.value.length"), 100_001)
        self.page.click("[value='New conversation']")
        self.assert_shows("Ask")
        self.ask(3)
        self.assert_survives_reload("Q3 1 2 3 Ask")


@needs(f"{servers.PROGRAMS}/initdb")
class ClusterTest(TwoMachines, AiChatCase):
    def prepare_headwayd(self):
        self.changes["8787"] = self.start_machines()

    def test_an_answer_outlives_one_of_two_machines(self):
        self.ask_and_hold()
        self.assertIn('"storage":"cluster"', self.shell(f"headway info {self.bus()} --json"))
        self.machines[0].end(signal.SIGKILL)
        self.release()
        self.assert_survives_reload("Q5 1 2 3 4 5 Ask")


if __name__ == "__main__":
    main("npm packages")
