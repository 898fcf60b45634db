#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Clients behind the nginx of the manual carry on when a machine fails."""
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from celery_program import start_celery
from cluster_harness import HERE, ClusterCase, Machine, main, read_text, wait_until
from leader_case import count
from program import Program
from support import IS_SANITIZED, long


@long(also_small=IS_SANITIZED)
class LoadBalancerTest(ClusterCase):
    def start_machines(self, rights):
        """Returns them, the port of nginx and a token."""
        secret, *lines = subprocess.check_output(
            [os.environ["HEADWAY"], "token", "generate", "web"], text=True
        ).splitlines()
        digest = next(line for line in lines if "sha256:" in line)
        settings = (
            f"cluster='{self.servers.address()}'\nhttp-host-names=['localhost']\n"
            f"[tokens]\n{digest}\n[access]\nweb = token:web {rights}\n"
        )
        machines = [
            Machine(self, name, settings, flags=["--http-address=127.0.0.1:0"]) for name in "ab"
        ]
        upstream = re.search(
            r"```nginx\n(.*?)```", read_text(HERE / "../../docs/cluster.md"), re.DOTALL
        )[1]
        away = re.search(r"(?s)```nginx\n(.*?)```", read_text(HERE / "../../docs/proxies.md"))[1]
        upstream = upstream.replace("include headway-away.conf;", away)
        for machine in machines * 2:  # each is a backup too
            upstream = re.sub(
                r"192\.0\.2\.\d+:8080", "%s:%d" % machine.daemon.tcp_address(), upstream, count=1
            )
        folders = "".join(
            f"{kind}_temp_path temp;"
            for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
        with open(f"{self.folder}/nginx.conf", "w", encoding="utf-8") as file:
            file.write(
                f"daemon off; master_process off; pid pid; error_log log; events {{}} http {{ access_log off; {folders}"
                f"{upstream.replace('listen 8000', f'listen 127.0.0.1:{port}')} }}"
            )
        self.addCleanup(
            self.enterContext(
                subprocess.Popen(
                    ["/usr/sbin/nginx", "-p", self.folder, "-c", "nginx.conf", "-e", "log"]
                )
            ).kill
        )
        return machines, port, secret

    def test_celery_carries_on_when_the_leader_is_killed(self):
        machines, port, secret = self.start_machines("manage,publish,subscribe celery*")
        (steps,) = re.findall(
            r"```sh\n(headway create celery .*?)```",
            read_text(HERE / "../../docs/reference/celery.md"),
            re.DOTALL,
        )
        for machine in machines:
            machine.shell(steps)
        worker = start_celery(
            self,
            ("localhost", port),
            secret,
            "-m",
            "celery",
            "-A",
            "shop",
            "worker",
            "--pool=threads",
            "-linfo",
        )
        worker.wait_error(r"ready\.$")
        client = start_celery(
            self,
            ("localhost", port),
            secret,
            "-uc",
            """
import os, shop
for number in range(10 ** 6):
    shop.note.delay(number)
    print(number)
    if os.path.exists('go'):
        break
assert shop.app.control.ping(limit=1, timeout=20)""",
        )
        client.patience = 60
        client.wait_lines(100)
        leader = machines[0].request("GET", "/bus/celery")[1]["leader"]
        machines["ab".index(leader)].daemon.stop(signal.SIGKILL)
        client.wait_lines(len(client.out) + 100)
        pathlib.Path(self.folder, "go").touch()
        self.assertEqual(client.wait_exit(), 0, client.err)
        wait_until(
            lambda: set(read_text(f"{self.folder}/runs").split()) == set(client.out), "all tasks"
        )
        self.assertNotRegex("\n".join(worker.err), "Connection to broker lost|has only")

    @long
    def test_a_worker_carries_on_when_a_machine_is_frozen(self):
        machines, port, secret = self.start_machines("publish,work jobs")
        for machine in machines:
            machine.join(whenFull="refuse").ask("PUT", "/groups/g", {})
        machines[0].call("POST", "/events", [{"topic": "t", "data": 1}] * 4000)
        script = f"import headway, time; headway.Client('http://localhost:{port}').work('jobs', 'g', lambda job: time.sleep(0.05))"
        worker = Program(
            [sys.executable, "-Bc", script],
            {
                **os.environ,
                "PYTHONPATH": f"{HERE}/../../src/clients/python",
                "HEADWAY_TOKEN": secret,
            },
        )
        self.addCleanup(worker.stop)
        wait_until(lambda: count(machines[1]).get("done", 0) > 10, "the first jobs")
        machines[0].daemon.kill(signal.SIGSTOP)
        self.addCleanup(machines[0].daemon.stop, signal.SIGKILL)
        time.sleep(45)
        before = count(machines[1])["done"]
        time.sleep(90)
        self.assertGreater(count(machines[1])["done"] - before, 90 / 0.05 / 2)

    def test_clients_carry_on_when_a_machine_is_killed(self):
        import headway

        machines, port, secret = self.start_machines("publish,work jobs")
        for machine in machines:
            machine.join(whenFull="refuse")
        machines[0].call("PUT", "/groups/g", {}, 201)
        client, seen = (
            self.enterContext(headway.Client(f"http://localhost:{port}", token=secret)),
            set(),
        )
        stop = threading.Event()
        worker = self.enterContext(ThreadPoolExecutor()).submit(
            client.work,
            "jobs",
            "g",
            lambda job: seen.add(job.data),
            concurrency=4,
            lease=2,
            stop=stop,
        )
        self.addCleanup(worker.result)
        self.addCleanup(stop.set)
        killer = threading.Timer(0.2, machines[0].daemon.stop, [signal.SIGKILL])
        killer.start()
        ids = []
        while killer.is_alive() or len(ids) < 300:
            ids.append(client.publish("jobs", "t", len(ids)))
        self.assertEqual(ids, list(range(1, len(ids) + 1)))
        wait_until(lambda: count(machines[1]) == {"done": len(ids)}, "all jobs")
        self.assertEqual(seen, set(range(len(ids))))


if __name__ == "__main__":
    main()
