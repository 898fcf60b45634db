#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which buses are shared and which are local, and that nobody takes the one for the other."""
import json
import signal
import socket

from cluster_harness import ClusterCase, Machine, main, wait_until

import headway

DURABLE_QUEUE = {"storage": "durable", "whenFull": "refuse", "keepBytes": 128 << 20}


def storage(machine, bus="jobs"):
    return machine.request("GET", f"/bus/{bus}")[1]["storage"]


class JoiningTest(ClusterCase):
    def preferring(self, name):
        return Machine(self, name, f"cluster='{self.servers.address()}'\nstorage='cluster'\n")

    def test_the_commands_and_the_package_follow_the_setting(self):
        for machine, expected in (self.machine("b"), "durable"), (self.preferring("a"), "cluster"):
            machine.shell(
                "headway create one --queue; headway work two g --until-empty -- true; headway pub three t 1 --in=1h; "
                "headway pub four t 1 --wait --timeout=0.1 || true; headway create one --queue --if-missing"
            )
            with headway.Client(f"http+unix:{machine.daemon.socket}") as client:
                for _ in range(2):
                    client.create_bus("five", queue=True)
                client.work("six", "g", print, until_empty=True)
            self.assertEqual(
                {storage(machine, bus) for bus in "one two three four five six".split()}, {expected}
            )

    def test_an_expired_local_bus_returns_unless_the_cluster_has_its_name(self):
        a, b = self.preferring("a"), self.preferring("b")
        for bus in "own", "read", "written":
            a.request("PUT", f"/bus/{bus}", {"storage": "local", "expireSeconds": 1})
        wait_until(lambda: a.request("GET", "/bus")[1] == [], "the expiry")
        b.shell("headway pub read t 1; headway pub written t 1")
        self.assertEqual(a.shell("headway pub written t 2"), "2\n")
        self.assertNotIn("expireSeconds", a.request("GET", "/bus/written")[1])
        wait_until(lambda: a.request("GET", "/bus/read")[0] == 200, "the lookup")
        self.assertEqual(storage(a, "read"), "cluster")
        value = {"topic": "t", "data": 1, "retain": True, "ttlMs": 3600000}
        a.request("POST", "/bus/own/events", value)
        self.assertEqual(storage(a, "own"), "durable")

    def test_the_publish_that_joins_a_bus_has_the_usual_principal(self):
        for machine in self.preferring("a"), self.preferring("b"):
            for _ in range(2):
                machine.request("POST", "/bus/jobs/events", {"topic": "t", "data": 1})
        events = machine.request("GET", "/bus/jobs/log?after=0")[1]["events"]
        nodes = [event["principal"].partition("@")[2] for event in events]
        self.assertEqual(nodes, ["a", "a", "b", "b"])

    def test_a_durable_bus_is_local_while_the_database_is_away(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        machine = Machine(
            self,
            "a",
            f"cluster='postgresql://postgres@127.0.0.1:{closed.getsockname()[1]}/postgres'\nstorage='cluster'\n",
        )
        self.assertIn(
            'bus "spool" is local to this machine',
            machine.shell("headway create spool --storage=durable 2>&1"),
        )
        self.assertEqual(
            (machine.shell("headway pub spool t 1"), storage(machine, "spool")), ("1\n", "durable")
        )
        self.assertIn('the new bus "spool" is local', machine.daemon.errors())
        machine.shell("headway create jobs --queue", 1)
        with headway.Client(f"http+unix:{machine.daemon.socket}") as client, self.assertLogs(
            "headway"
        ) as logs:
            client.create_bus("other", storage="durable")
        self.assertIn('bus "other" is local to this machine', logs.output[0])

    def test_a_hint_does_not_wait_for_a_frozen_leader(self):
        leader = self.preferring("a").join(whenFull="refuse")
        leader.call("PUT", "/groups/g", {}, 201)
        other = self.preferring("b").join()
        other.call("GET", "/groups/g")
        self.addCleanup(leader.daemon.process.send_signal, signal.SIGCONT)
        leader.daemon.process.send_signal(signal.SIGSTOP)
        self.assertEqual(other.shell("headway pub jobs t 1"), "1\n")
        # The list of groups would have come only from the next leader.
        self.assertEqual(other.call("GET")["leader"], "a")

    def test_a_request_for_a_durable_bus_joins_a_bus_that_exists(self):
        a, b = self.preferring("a"), self.preferring("b")
        a.call("PUT", "", {"whenFull": "refuse", "keepBytes": 512 << 20}, 201)
        for status in 201, 409:
            self.assertEqual(b.ask("PUT", "", DURABLE_QUEUE)[0], status)
        self.assertEqual(b.call("PUT", "", {"storage": "durable"})["storage"], "cluster")
        b.request("PUT", "/bus/own", DURABLE_QUEUE)
        self.assertEqual((storage(b, "own"), b.shell("headway pub own t 1")), ("durable", "1\n"))
        b.shell("headway set jobs --storage=durable")
        self.assertEqual(storage(b), "durable")

    def test_whoever_asks_for_a_bus_of_the_cluster_makes_the_machine_join(self):
        a, b = self.preferring("a"), self.preferring("b")
        a.shell(
            "headway create jobs --queue; headway group create jobs g; headway pub jobs t 1; headway pub news t 2; headway pub x t 3"
        )
        b.shell(f"headway token create worker --allow='work jobs' > {b.folder}/token")
        self.assertEqual(
            b.shell(
                f"headway --http=unix:{b.daemon.socket} --token-file={b.folder}/token work jobs g --until-empty -- "
                "sh -c 'cat >&2' 2>&1 | tail -1"
            ).strip(),
            "1",
        )
        self.assertIn('"data":2', b.shell("headway sub news --after=0 --count=1 --json"))
        wait_until(lambda: b.shell("headway info x 2>&1 || true").count("cluster"), "the bus")
        self.assertEqual([b.request("GET", "/bus/missing")[0] for _ in range(2)], [404, 404])

    def test_create_moves_no_bus_out_of_the_cluster(self):
        a, b = self.preferring("a").join(whenFull="refuse"), self.preferring("b")
        b.shell("headway create jobs --storage=durable --keep-bytes=8M --if-missing")
        self.assertEqual(
            (storage(a), storage(b), b.call("GET")["keepBytes"]), ("cluster", "cluster", 8 << 20)
        )

    def test_a_machine_joins_whatever_its_default_storage_is(self):
        a, b = self.machine("a"), self.machine("b")
        shared = "published", "read", "described", "plain", "durable", "queue"
        for bus in *shared, "local", "memory":
            a.shell(f"headway create {bus} --queue --storage=cluster; headway pub {bus} t 1")
        self.assertEqual(b.shell("headway pub published t 2"), "2\n")
        self.assertEqual(b.shell("headway sub read --after=0 --count=1 --data"), "1\n")
        self.assertIn("cluster", b.shell("headway info described"))
        b.shell(
            "headway create plain; headway create durable --storage=durable;"
            "headway create queue --queue; headway create local --storage=local;"
            "headway create memory --storage=memory; headway pub own t 1"
        )
        self.assertEqual([storage(b, bus) for bus in shared], ["cluster"] * len(shared))
        self.assertEqual(
            [storage(b, bus) for bus in ("local", "memory", "own")], ["durable", "memory", "memory"]
        )

    def test_a_bus_that_is_local_on_request_leaves_the_database_alone(self):
        self.machine("a").shell("headway create other --storage=memory; sleep 1")
        self.assertEqual(self.sql("SELECT to_regnamespace('headway')"), "")

    def test_a_worker_joins_a_bus_that_is_no_queue(self):
        a, b = self.preferring("a").join(), self.preferring("b")
        a.post({})
        self.assertIn("already exists", b.shell("headway create jobs --queue", 1))
        self.assertRegex(
            b.shell("headway work jobs g --until-empty -- cat 2>&1"),
            r"(?s)--storage=cluster --when-full=refuse.*1",
        )

    def test_a_queue_whose_size_was_changed_can_be_joined(self):
        self.machine("a").shell(
            "headway create jobs --queue --storage=cluster; headway set jobs --keep-bytes=1G"
        )
        b = self.machine("b")
        self.assertIn(
            "omit that option",
            b.shell("headway create jobs --queue --storage=cluster --keep-bytes=2G", 1),
        )
        self.assertEqual(
            json.loads(b.shell("headway create jobs --queue --storage=cluster --json"))[
                "keepBytes"
            ],
            1 << 30,
        )

    def test_a_queue_of_commands_stays_local(self):
        a = self.preferring("a")
        self.preferring("b").shell("headway create run")
        a.environment.update(XDG_STATE_HOME=f"{a.folder}/home", XDG_RUNTIME_DIR=a.folder)
        self.assertEqual(
            (a.shell("headway run --wait echo here"), storage(a, "run")), ("here\n", "durable")
        )
        a.shell("headway close run")

    def test_a_local_bus_with_the_name_of_a_cluster_bus_is_pointed_out(self):
        a, b = self.machine("a").join(), self.machine("b")
        b.shell("headway create other; headway create jobs --queue --storage=local")
        for n_starts in 1, 2:
            wait_until(
                lambda: "this bus is local, but the cluster has one"
                in b.shell("headway info jobs"),
                "the conflict",
            )
            self.assertEqual(b.daemon.errors().count("shares nothing"), n_starts)
            b.stop()
            b.start()
        self.assertNotIn(
            "conflict", a.shell("headway info jobs --json") + b.shell("headway info other")
        )

    def test_two_machines_with_one_name_are_pointed_out(self):
        a = self.machine("a").join()
        twin = Machine(
            self, "b", f"cluster='{self.servers.address()}'\n", flags=["--set=cluster-node=a"]
        ).join()
        for machine in a, twin:
            wait_until(
                lambda: "the same setting cluster-node" in machine.shell("headway info jobs"),
                "the conflict",
            )
            self.assertIn('is named "a" too', machine.daemon.errors())
        twin.stop()
        wait_until(lambda: "conflict" not in a.call("GET"), "the end of the conflict")
        c = self.machine("c").join()
        # The warning about the repeated key goes to a file in the same directory.
        with open(f"{c.folder}/conf", "a") as settings:
            settings.write("cluster-node='a'\n")
        wait_until(lambda: "conflict" in a.call("GET"), "the conflict")

    def test_a_machine_that_has_missed_the_removal_of_its_bus_does_not_revive_it(self):
        a, b = self.pair()
        b.stop()
        for _ in range(3):
            a.shell("headway close jobs")
            wait_until(lambda: a.ask("PUT", "", {"storage": "cluster"})[0] == 201, "the next bus")
        a.shell("headway close jobs")
        wait_until(
            lambda: self.sql(
                "UPDATE headway.bus SET touched = now() - interval '1 h'; SELECT FROM headway.look(false, ''); "
                "SELECT count(*), bool_and(is_swept) FROM headway.bus"
            )
            == "1|t",
            "the sweep",
        )
        b.start()
        wait_until(lambda: b.ask("GET")[0] == 404, "the end of the bus")
        self.assertEqual(self.sql("SELECT state FROM headway.bus"), "closed")
        self.assertEqual(a.join().post({})["lastId"], 5)


if __name__ == "__main__":
    main()
