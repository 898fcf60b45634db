#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Two PostgreSQL servers on loopback, of which the first waits for the second.

As a program, this file prints the value for the setting `cluster`, and serves until Ctrl-C.
"""

from __future__ import annotations

import contextlib
import glob
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import uuid
import zlib
from typing import Any

# The variable HEADWAY_POSTGRESQL can name the folder with the programs of another version.
PROGRAMS = os.environ.get("HEADWAY_POSTGRESQL") or os.path.dirname(
    max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), key=lambda path: [int(part) for part in re.findall(r"\d+", path)],
        default=shutil.which("initdb") or ""))
PORTS = (5441, 5442)
# Each process has loopback addresses of its own, so that tests can run side by side.
NETWORK = f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}."
HOST = NETWORK + "9"
# PostgreSQL refuses to run as root.
AS_OWNER: dict[str, Any] = {"user": "postgres", "group": "postgres"} if os.geteuid() == 0 else {}
# The servers take shared memory from files in their folders, so that kill -9 leaves little behind.
SETTINGS = f"""
listen_addresses = '{HOST}'
unix_socket_directories = ''
synchronous_standby_names = '*'
dynamic_shared_memory_type = mmap
wal_keep_size = 256MB
wal_level = logical
wal_retrieve_retry_interval = 100ms
recovery_init_sync_method = syncfs
"""


def make_folder() -> str:
    folder = tempfile.mkdtemp(prefix="headway-cluster-")
    if AS_OWNER:
        shutil.chown(folder, **AS_OWNER)
    return folder


def run(program: str, *arguments: str, check: bool = True) -> str:
    return subprocess.run([os.path.join(PROGRAMS, program), *arguments], cwd="/", check=check, text=True,
                          env={}, stdout=subprocess.PIPE, **AS_OWNER).stdout.strip()


def initialize(folder: str) -> None:
    """Creates the data folder of a server.

    initdb takes a second of processor time, so the tests of a build folder copy one result of it.
    """
    options = "--no-sync", "--auth=trust", "--username=postgres", "--no-locale", "--encoding=UTF8"
    if "G_TEST_BUILDDIR" not in os.environ:
        run("initdb", *options, folder)
        return
    key = repr((PROGRAMS, os.stat(f"{PROGRAMS}/postgres").st_mtime_ns, options)).encode()
    archive = f"{os.environ['G_TEST_BUILDDIR']}/initdb-{zlib.crc32(key):08x}.tar"
    if os.path.exists(archive):
        os.mkdir(folder, 0o700)
        if AS_OWNER:
            shutil.chown(folder, **AS_OWNER)
        # The user of the server may be unable to enter the build folder.
        with open(archive, "rb") as file:
            subprocess.run(["tar", "--extract", "--file=-"], stdin=file, cwd=folder, check=True, **AS_OWNER)
        return
    run("initdb", *options, folder)
    unfinished = f"{archive}.{uuid.uuid4().hex}"
    subprocess.run(["tar", "--create", f"--file={unfinished}", "."], cwd=folder, check=True)
    os.rename(unfinished, archive)


class Server:
    def __init__(self, folder: str, port: int):
        self.folder = f"{folder}/{port}"
        self.port = port
        self.process: subprocess.Popen[bytes] | None = None

    def address(self, database: str = "postgres") -> str:
        return f"postgresql://postgres@{HOST}:{self.port}/{database}"

    def sql(self, text: str, database: str = "postgres") -> str:
        return run("psql", "-XAtqc", text, self.address(database))

    def start(self) -> None:
        with open(self.folder + ".log", "ab") as log:
            self.process = subprocess.Popen([f"{PROGRAMS}/postgres", "-D", self.folder, "-p", str(self.port)],
                                            cwd="/", stdout=log, stderr=log, **AS_OWNER)
        while self.read_pid_file()[7:] not in (["ready"], ["standby"]):
            if self.process.poll() is not None:
                with open(self.folder + ".log", encoding="utf-8") as log:
                    raise RuntimeError(log.read()[-2000:])
            time.sleep(0.01)

    def read_pid_file(self) -> list[str]:
        with contextlib.suppress(FileNotFoundError), open(f"{self.folder}/postmaster.pid", encoding="utf-8") as file:
            return [line.strip() for line in file]
        return []

    def signal_all(self, number: int) -> None:
        """Sends a signal to each process of the server, which starts no new one meanwhile."""
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)
        subprocess.run(["pkill", f"-{int(number)}", "--parent", str(self.process.pid)], check=False)
        self.process.send_signal(number)

    def kill(self) -> None:
        if self.process is None or self.process.poll() is not None:
            return
        self.signal_all(signal.SIGKILL)
        self.process.wait()
        subprocess.run(["ipcrm", "--shmem-id", self.read_pid_file()[6].split()[1]], check=False)
        os.unlink(f"{self.folder}/postmaster.pid")


class Servers:
    def __init__(self) -> None:
        self.folder = make_folder()
        self.first, self.second = (Server(self.folder, port) for port in PORTS)

    def __enter__(self) -> Servers:
        try:
            initialize(self.first.folder)
            with open(f"{self.first.folder}/postgresql.conf", "a", encoding="utf-8") as file:
                file.write(SETTINGS)
            self.first.start()
            self.add_second()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: Any) -> None:
        self.first.kill()
        self.second.kill()
        shutil.rmtree(self.folder)

    def address(self, database: str = "postgres", user: str = "postgres") -> str:
        return f"postgresql://{user}@{','.join(f'{HOST}:{port}' for port in sorted((self.first.port, self.second.port)))}/{database}"

    def add_second(self) -> None:
        shutil.rmtree(self.second.folder, ignore_errors=True)
        run("pg_basebackup", "--no-sync", "--no-manifest", "--checkpoint=fast", "--wal-method=fetch", "--write-recovery-conf",
            "-d", self.first.address(), "-D", self.second.folder)
        self.second.start()
        self.wait_for_both()

    def wait_for_both(self) -> None:
        deadline = time.monotonic() + 60
        while not self.first.sql("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming' AND sync_priority > 0 "
                                 "AND application_name = 'walreceiver'"):
            if time.monotonic() > deadline:
                raise TimeoutError("the second server does not follow the first")
            time.sleep(0.02)

    def promote(self) -> None:
        """Makes the second server the first one."""
        self.first, self.second = self.second, self.first
        self.first.sql("SELECT pg_promote()")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt), Servers() as servers:
        print(servers.address(), flush=True)
        signal.pause()
