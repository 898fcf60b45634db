#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Administering a headwayd that has no D-Bus, and reaching it over HTTPS."""

import contextlib
import os
import pwd
import sqlite3
import subprocess
import sys
from unittest import mock

sys.dont_write_bytecode = True
from cli_case import Case, main  # noqa: E402
from support import needs


class Admin(Case):
    http = True
    flags = ("--no-dbus",)

    def over_tcp(self, token, *arguments, status=0):
        with mock.patch.dict(self.env, HEADWAY_TOKEN=token.strip()):
            return self.run_headway(f"--http={self.tcp_url}", *arguments, plain=True, status=status)

    def test_tokens(self):
        first = self.run_headway("token", "create", "app", "publish", "b", "--expires=1d")[0]
        self.over_tcp(first, "pub", "b", "t", "1")
        self.assertRegex(
            self.run_headway("token", "list")[0],
            r"\napp +\S+ +\d{4}-\d\d-\d\d \d\d:\d\d +publish b\n",
        )
        second = self.run_headway("token", "renew", "app")[0]
        self.over_tcp(first, "pub", "b", "t", "1", status=1)
        self.over_tcp(second, "pub", "b", "t", "1")
        self.run_headway("token", "revoke", "app")
        self.over_tcp(second, "pub", "b", "t", "1", status=1)

    def test_only_the_own_token_administers_over_tcp(self):
        own = self.run_headway("token")[0]
        named = self.over_tcp(own, "token", "create", "app", "manage", "*")[0]
        self.assertEqual(self.over_tcp(own, "token")[0], own)
        for arguments in (
            ["token"],
            ["token", "list"],
            ["open", "--print"],
            ["backup", f"{self.folder}/copy"],
        ):
            self.assertIn("NotAuthorized", self.over_tcp(named, *arguments, status=1)[1])
        self.assertFalse(os.path.exists(f"{self.folder}/copy"))

    def test_ticket_open_and_access(self):
        self.assertRegex(
            self.run_headway("ticket", "b", "t", "--origin=http://localhost")[0], r"\A\S{16,}\n\Z"
        )
        self.assertTrue(self.run_headway("open", "--print")[0].startswith(self.tcp_url))
        self.run_headway("access", "work", "b")
        stranger = "user:daemon" if os.getuid() == pwd.getpwnam("nobody").pw_uid else "user:nobody"
        self.run_headway("access", stranger, "publish", "b", status=1)

    def test_backup(self):
        self.run_headway("create", "b", "--storage=durable")
        self.run_headway("pub", "b", "t", "1")
        self.run_headway("backup", f"{self.folder}/copy")
        with contextlib.closing(sqlite3.connect(f"{self.folder}/copy")) as database:
            self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
        self.stop_daemon()
        stores = [
            os.path.join(folder, name)
            for folder, _, names in os.walk(f"{self.folder}/state")
            for name in names
        ]
        os.replace(
            f"{self.folder}/copy", next(path for path in stores if path.endswith("/headway.db"))
        )
        self.start_daemon()
        self.assertEqual(self.run_headway("log", "b", "--data")[0], "1\n")
        self.assertIn("may be missing", self.run_headway("log", "b", "--after=1", status=3)[1])

    @needs("openssl")
    def test_https(self):
        certificate, key = f"{self.folder}/tls.crt", f"{self.folder}/tls.key"
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:prime256v1",
                "-nodes",
                "-subj",
                "/CN=test",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-out",
                certificate,
                "-keyout",
                key,
            ],
            capture_output=True,
            check=True,
        )
        self.settings = f"tls-certificate={certificate}\ntls-key={key}\n"
        self.flags += ("--http-address=https://127.0.0.1:0",)
        self.restart_daemon()
        # LeakSanitizer of GCC 12 crashes on the thread-local storage of the TLS module that GIO
        # loads.
        self.env["ASAN_OPTIONS"] = self.env.get("ASAN_OPTIONS", "") + ":intercept_tls_get_addr=0"
        url = next(uri for uri in self.ready["http"] if uri.startswith("https:"))
        connection = [f"--http={url}", f"--token-file={self.ready['tokenFile']}"]
        self.assertIn(
            "certificate",
            self.run_headway(*connection, "pub", "b", "t", "0", plain=True, status=1)[1],
        )
        connection += ["--ca-file", certificate]
        self.run_headway(*connection, "pub", "b", "t", "1", plain=True)
        self.assertEqual(self.run_headway(*connection, "log", "b", "--data", plain=True)[0], "1\n")
        self.assertEqual(
            self.run_headway(
                *connection, "work", "b", "g", "--until-empty", "--", "cat", plain=True
            )[0],
            "1\n",
        )


if __name__ == "__main__":
    main()
