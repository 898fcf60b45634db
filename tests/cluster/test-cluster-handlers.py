# SPDX-License-Identifier: LGPL-2.1-or-later
"""A required handler of a cluster bus."""

import os
import subprocess

from cluster_harness import ClusterCase, main, wait_until

GUARD = "handle jobs t --phase=pre --on-error=deny --name=guard --required"


class RequiredTest(ClusterCase):
    def guard(self, machine, timeout):
        command = [os.environ["HEADWAY"], *f"{GUARD} --timeout={timeout} -- echo 7".split()]
        process = self.enterContext(
            subprocess.Popen(command, env=machine.environment, stderr=subprocess.PIPE, text=True)
        )
        self.addCleanup(process.kill)
        self.assertIn("registered", process.stderr.readline())
        return process

    def test_it_is_stored_on_its_machine_and_ends_with_the_bus(self):
        a, b = self.pair()
        self.guard(a, "1ms").kill()
        for machine in a, b:
            machine.stop()
            machine.start()
        self.assertIn("handler_gone", a.shell("headway pub jobs t 1", 1))
        b.post({})
        b.shell("headway close jobs")
        wait_until(lambda: a.ask("GET")[0] == 404, "the end of the bus")
        a.join().stop()
        a.start()
        a.post({})

    def test_the_leader_keeps_due_events_and_the_inbox_until_it_returns(self):
        a = self.machine("a").join()
        self.guard(a, "1ms").kill()
        a.stop()
        a.start()
        a.shell("headway pub jobs t 1 --in=1ms")
        self.sql("SELECT headway.publish('jobs', 't', '1')")
        a.shell("headway pub jobs other 2 --in=1ms --principal=p")
        self.sql("SELECT headway.publish('jobs', 'other', '2', principal => 'q')")
        a.wait_for(2)
        self.guard(a, "60s")
        a.wait_for(4)
        self.assertEqual(a.shell("headway log jobs --data").split(), ["2", "2", "7", "7"])


if __name__ == "__main__":
    main()
