# SPDX-License-Identifier: LGPL-2.1-or-later
"""The commands of docs/cluster.md, with loopback addresses in the place of its servers.

Environment: HEADWAYD, HEADWAY: the programs.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys

sys.dont_write_bytecode = True
from cluster_harness import SCRIPT, Case, Machine, main, read_text, wait_until  # noqa: E402
from servers import AS_OWNER, NETWORK, PROGRAMS, make_folder, run  # noqa: E402

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")


class DocsTest(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.files = make_folder()
        cls.addClassCleanup(shutil.rmtree, cls.files)
        page = read_text(f"{SOURCE}/docs/cluster.md").replace("192.0.2.", NETWORK).replace("/etc/headway", cls.files)
        cls.queue, single, *cls.commands, first, second, moving = re.findall(r"^```sh\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
        cls.commands.append(moving)
        cls.single, cls.settings = re.findall(r"^\[headway\]\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
        cls.create_database = single
        sql = re.compile(r"^```sql\n(.*?)^```$", re.MULTILINE | re.DOTALL)
        cls.publishing = sql.findall(page)
        cls.statements = sql.findall(read_text(f"{SOURCE}/docs/reference/cluster.md"))
        for name, commands in ("first", first), ("second", second):
            cls.addClassCleanup(run, "pg_ctl", "stop", "--mode=immediate", "-D", f"{cls.files}/{name}", check=False)
            subprocess.run(["sh", "-ec", commands], cwd=cls.files, env={"PATH": f"{PROGRAMS}:/usr/bin"}, check=True,
                           stdout=subprocess.DEVNULL, **AS_OWNER)
        # This commit waits for the second server.
        cls.sql("CREATE USER clerk PASSWORD 'secret'")

    @classmethod
    def sql(cls, text: str, database: str = "postgres") -> None:
        run("psql", "-Xqc", text, f"host={NETWORK}1 user=headway dbname={database} passfile={cls.files}/pgpass")

    def refusal(self, settings: str) -> str:
        return Machine(self, "a", settings).shell("! headway create jobs --storage=cluster 2>&1")

    def assert_the_queue_works(self, a: Machine, b: Machine, address: str) -> None:
        create, work, publish = self.queue.splitlines()
        transaction, trigger, allow, refused = self.publishing
        a.shell(create)
        with open(f"{b.folder}/resize.sh", "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\ncat >> done\n")
        os.chmod(file.name, 0o755)
        worker = self.enterContext(subprocess.Popen(["sh", "-c", f"exec {work}"], cwd=b.folder, env=b.environment))
        self.addCleanup(worker.terminate)
        a.shell(publish)
        run("psql", "-Xqc", "CREATE TABLE uploads (id int, name text)", "-c", transaction, "-c", trigger, "-c", refused,
            "-c", allow.replace("shop", "pg_monitor"), "-c", "INSERT INTO uploads VALUES (18, 'owl.jpg')", "-v", "ON_ERROR_STOP=1", address)
        wait_until(lambda: '"done":3' in a.shell("headway group list photos --json"), "the jobs")
        self.assertEqual(sorted(re.findall(r"\w+\.jpg", read_text(f"{b.folder}/done"))), ["cat.jpg", "dog.jpg", "owl.jpg"])

    def test_the_commands_work(self) -> None:
        a, b = (Machine(self, name, self.settings) for name in "ab")
        outputs = [machine.shell(commands) for machine, commands in zip((a, b, a), self.commands, strict=True)]
        self.assertRegex(outputs[1], r'1 .* new .*\{"print": "report.pdf"\}')
        b.shell("headway create other --storage=cluster")
        b.stop()
        self.sql("".join(self.statements))
        b.start()
        self.assertGreater(int(b.shell("headway pub other t 1")), 10**15)
        self.assert_the_queue_works(a, b, f"host={NETWORK}1 user=headway dbname=postgres passfile={self.files}/pgpass")

    def test_the_commands_for_one_server_work(self) -> None:
        """The server is as initdb makes it, and has its socket in the folder of the test."""
        folder = f"{self.files}/single"
        run("initdb", "--no-sync", "--auth=trust", "--encoding=UTF8", "--no-locale", folder)
        self.addCleanup(run, "pg_ctl", "stop", "--mode=immediate", "-D", folder)
        run("pg_ctl", "start", "-D", folder, "-l", f"{folder}/log", "-o", f"-h '' -k {folder}")
        subprocess.run(["sh", "-ec", self.create_database], cwd="/", env={"PATH": f"{PROGRAMS}:/usr/bin", "PGHOST": folder},
                       check=True, **AS_OWNER)
        a, b = (Machine(self, name, self.single.replace(":///headway", f":///headway?host={folder}&user=headway")) for name in "ab")
        a.shell(self.commands[0])
        self.assertIn("report.pdf", b.shell(self.commands[1]))
        self.assert_the_queue_works(a, b, f"host={folder} user=headway dbname=headway")

    def test_an_administrator_makes_the_schema(self) -> None:
        with open(f"{self.files}/first/pg_hba.conf", "a", encoding="utf-8") as file:
            file.write("hostssl all clerk samenet scram-sha-256\n")
        self.sql("SELECT pg_reload_conf()")
        self.sql("ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;" + read_text(SCRIPT)
                 + "GRANT USAGE ON SCHEMA headway TO clerk; GRANT ALL ON ALL TABLES IN SCHEMA headway TO clerk;"
                 + "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA headway TO clerk", "template1")
        settings = self.settings.replace("headway@", "clerk:secret@").replace("/postgres?", "/template1?")
        self.assertEqual(Machine(self, "a", settings).join().post({})["lastId"], 1)

    def test_a_wrong_password_names_its_setting(self) -> None:
        self.assertRegex(self.refusal(self.settings.replace("headway@", "headway:wrong@")), r"\A.*setting cluster-password-file.*\n\Z")

    def test_an_unknown_authority_names_its_setting(self) -> None:
        subprocess.run("openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=other -keyout other.key -out other.crt".split(),
                       cwd=self.files, check=True, capture_output=True)
        self.assertRegex(self.refusal(self.settings.replace("database.crt", "other.crt")), r"\A.*sslrootcert in the setting cluster.*\n\Z")


if __name__ == "__main__":
    main()
