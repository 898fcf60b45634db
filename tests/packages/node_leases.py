# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs node-blocked.mjs, whose handler blocks the event loop for longer than its lease."""
import time

import rig


class BlockedCase(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon(*rig.tls_arguments(self.folder))

    def block(self, command, lease_ms, **variables):
        """Returns the worker once it is blocked, with more jobs than fit into one extension."""
        self.daemon.call("PUT", "/bus/q", rig.QUEUE)
        self.daemon.call("PUT", "/bus/q/groups/g", {"attempts": 1})
        events = [{"topic": "t", "data": data} for data in ("block", *range(299))]
        self.daemon.call("POST", "/bus/q/events", events)
        worker = self.launch([*command, str(lease_ms)], **variables)
        worker.wait_until(lambda: "attempt 1" in worker.out, "the start of the job")
        return worker

    def count(self, state):
        return self.daemon.call("GET", "/bus/q/groups/g")[state]

    def resume(self, worker):
        print(file=worker.process.stdin, flush=True)
        self.assertEqual((worker.wait_exit(), worker.err, self.count("done")), (0, [], 300))

    def check_leases_are_kept(self, command, factor, **variables):
        worker = self.block(command, 1000 * factor, **variables)
        time.sleep(2.2 * factor)
        self.assertEqual((self.count("inFlight"), self.count("failed")), (300, 0))
        self.resume(worker)
        self.assertEqual(worker.out, ["attempt 1"])
