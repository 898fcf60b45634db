#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Celery's revocations between the machines of a cluster."""
import re

from celery_program import start_celery
from cluster_harness import ClusterCase, Machine, main, read_text, wait_until
from support import IS_SANITIZED, long


@long(also_small=IS_SANITIZED)
class CeleryTest(ClusterCase):
    def revoke_on_one_machine_and_work_on_another(
        self, settings="", rights="manage,publish,subscribe", before="", revoker="celery*"
    ):
        """Returns the worker's log and the tasks that have run."""
        a, b = (
            Machine(
                self,
                name,
                f"cluster='{self.servers.address()}'\n{settings}",
                flags=["--http-address=127.0.0.1:0"],
            )
            for name in "ab"
        )
        for machine, allowed in (a, "manage,publish,subscribe"), (b, rights):
            machine.shell(
                "headway create celery --queue --storage=cluster && headway create celery.control --storage=cluster"
            )
            machine.secret = machine.shell(
                f"headway token create celery {allowed} 'celery*'"
            ).strip()
        b.shell(before)
        secret = a.shell(
            f"headway token create revoker manage,publish,subscribe '{revoker}'"
        ).strip()
        first = start_celery(
            self,
            a.daemon.tcp_address(),
            secret,
            "-c",
            "import shop; shop.app.control.revoke([f'other-{number}' for number in range(5000)])",
        )
        self.assertEqual(first.wait_exit(), 0, first.err)
        client = start_celery(
            self,
            a.daemon.tcp_address(),
            a.secret,
            "-c",
            """
import shop
shop.note.apply_async(['revoked'], countdown=0.1).revoke()
shop.note.apply_async(['wanted'], countdown=0.1)""",
        )
        self.assertEqual(client.wait_exit(), 0, client.err)
        worker = start_celery(
            self,
            b.daemon.tcp_address(),
            b.secret,
            "-m",
            "celery",
            "-A",
            "shop",
            "worker",
            "--pool=solo",
            "-linfo",
        )
        wait_until(
            lambda: b.request("GET", "/bus/celery/groups/celery")[1]["done"] == 2, "both tasks"
        )
        worker.wait_error("succeeded")
        return "\n".join(worker.err), sorted(read_text(f"{self.folder}/runs").split())

    @long(also_small=True)
    def test_a_revocation_reaches_a_worker_on_another_machine(self):
        self.assertEqual(self.revoke_on_one_machine_and_work_on_another()[1], ["wanted"])

    def test_a_revocation_reaches_it_where_cluster_is_the_default(self):
        self.assertEqual(
            self.revoke_on_one_machine_and_work_on_another("storage='cluster'\n")[1], ["wanted"]
        )

    def test_a_revocation_reaches_it_if_the_first_came_from_a_caller_without_the_queue(self):
        self.assertEqual(
            self.revoke_on_one_machine_and_work_on_another(revoker="celery.*")[1], ["wanted"]
        )

    def test_a_worker_that_may_not_join_the_revocations_says_so(self):
        log, _ = self.revoke_on_one_machine_and_work_on_another(
            "auto-create-buses=false\n", rights="publish,subscribe,work"
        )
        self.assertRegex(log, "revoked runs.*headway create celery.revoked --storage=cluster")

    def test_a_worker_says_that_the_revocations_are_local(self):
        log, _ = self.revoke_on_one_machine_and_work_on_another(
            before="headway create celery.revoked --storage=local"
        )
        self.assertRegex(log, '"celery.revoked" is local.*--storage=cluster')

    def test_a_worker_names_each_local_bus_beside_a_cluster_queue(self):
        machine = Machine(
            self, "a", f"cluster='{self.servers.address()}'\n", flags=["--http-address=127.0.0.1:0"]
        )
        machine.shell("headway create celery --queue --storage=cluster")
        for name in "revoked", "chords":
            machine.shell(f"headway create celery.{name} --storage=durable")
        secret = machine.shell("headway token create w manage,publish,subscribe 'celery*'").strip()
        address = machine.daemon.tcp_address()
        words = "-m celery -A shop --result-backend=headway+http://%s:%d worker -Psolo" % address

        def list_advice():
            worker = start_celery(self, address, secret, *words.split())
            worker.wait_error('"celery.chords" is local')
            return re.findall("is local.* run: (.*)", "\n".join(worker.err))

        names = "control", "revoked", "results", "chords"
        commands = [f"headway set celery.{name} --storage=cluster" for name in names]
        self.assertEqual(list_advice(), commands)
        machine.shell(" && ".join(commands[:-1]))
        self.assertEqual(list_advice(), commands[-1:])

    def test_a_caller_on_a_machine_that_has_joined_no_bus_says_that_the_revocations_are_local(self):
        machine = Machine(
            self, "a", f"cluster='{self.servers.address()}'\n", flags=["--http-address=127.0.0.1:0"]
        )
        secret = machine.shell(
            "headway token create celery manage,publish,subscribe 'celery*'"
        ).strip()
        client = start_celery(
            self,
            machine.daemon.tcp_address(),
            secret,
            "-c",
            "import shop; shop.app.control.revoke('x')",
        )
        self.assertEqual(client.wait_exit(), 0, client.err)
        self.assertRegex("\n".join(client.err), '"celery.revoked" is local.*--storage=cluster')


if __name__ == "__main__":
    main()
