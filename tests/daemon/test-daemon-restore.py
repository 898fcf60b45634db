#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headwayd --restore` and `headwayd --check-backup`."""

import collections
import contextlib
import gzip
import http.client
import os
import pathlib
import pwd
import re
import shutil
import signal
import sqlite3
import subprocess
import time
from collections.abc import Iterable
from typing import Any

from daemon_harness import HEADWAYD, PATIENCE, Case, ask, main
from support import needs

STATES = pathlib.Path(__file__).parent / "state"
PAGE = 4096


def query(path: pathlib.Path, sql: str) -> list[Any]:
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as database:
        return database.execute(sql).fetchall()


class RestoreCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.top = pathlib.Path(self.folder)
        self.state = self.top / "state"
        self.database = self.state / "headway.db"
        self.backup = self.top / "backup?#%41.db"

    def launch(self) -> None:
        self.daemon = self.run_daemon("--http-address=127.0.0.1:0")

    def headway(self, *words: str) -> str:
        command = [os.environ["HEADWAY"], f"--http=unix:{self.daemon.socket}", *words]
        return subprocess.check_output(command, text=True, timeout=PATIENCE).strip()

    def run_headwayd(
        self, *options: str, wrapper: Iterable[str] = (), stdin: bytes = b""
    ) -> tuple[int, str]:
        done = subprocess.run(
            [*wrapper, HEADWAYD, f"--state-dir={self.state}", *options],
            env={**os.environ, "LC_ALL": "C.UTF-8"},
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=PATIENCE,
            check=False,
        )
        return done.returncode, done.stdout.decode()

    def headwayd(self, *options: str, stdin: bytes = b"") -> str:
        status, text = self.run_headwayd(*options, stdin=stdin)
        self.assertEqual(status, 0, text)
        return text

    def restore(self, *options: str) -> str:
        return self.headwayd(f"--restore={self.backup}", *options)

    def files(self) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in self.state.iterdir()}

    def assert_unchanged(self, words: str, *options: str, status: int = 1) -> str:
        before = self.files()
        outcome, text = self.run_headwayd(*options)
        self.assertEqual(outcome, status, text)
        self.assertIn(words, text)
        self.assertTrue(self.files() == before, list(self.files()))
        return text

    def assert_bad_backup(self, words: str) -> None:
        for option in "--check-backup", "--restore":
            self.assert_unchanged(words, f"{option}={self.backup}")

    def prepare(self, number: int = signal.SIGTERM) -> None:
        """Leaves a backup with the event 1, and a database with the events 1 and 2."""
        self.launch()
        self.headway("create", "orders", "--queue")
        self.headway("pub", "orders", "sold", "1")
        self.headway("backup", str(self.backup))
        self.headway("pub", "orders", "sold", "2")
        self.epoch = self.read_epoch()
        self.daemon.stop(number)

    def get(self, path: str) -> Any:
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(connection, "GET", path)
        self.assertEqual(status, 200, answer)
        return answer

    def read_epoch(self) -> str:
        return str(self.get("/bus/orders")["epoch"])

    def read_events(self, bus: str = "orders") -> list[Any]:
        events = self.get(f"/bus/{bus}/log?after=0")["events"]
        return [event["data"] for event in events if event.get("topic") == "sold"]

    def assert_restored(self) -> None:
        began_us = time.time_ns() // 1000
        self.launch()
        self.assertEqual(self.read_events(), [1])
        self.assertNotEqual(self.read_epoch(), self.epoch)
        self.assertGreater(int(self.headway("pub", "orders", "later", "3")), began_us)


class Restoring(RestoreCase):
    def test_the_backup_returns_in_a_new_epoch(self) -> None:
        self.prepare()
        self.assertIn(f"kept as {self.database}.replaced.", self.restore())
        self.assertEqual(self.database.read_bytes(), self.backup.read_bytes())
        self.assertEqual(self.database.stat().st_mode & 0o777, 0o600)
        self.assert_restored()
        epoch = self.read_epoch()
        self.assert_clean(self.daemon)
        # This record would say that the start took the restore for damage.
        self.assertEqual(query(self.database, "SELECT 1 FROM records WHERE name GLOB '*loss'"), [])
        self.launch()
        self.assertEqual(self.read_epoch(), epoch)

    def test_it_fails_only_the_waits_that_were_under_way(self) -> None:
        self.launch()
        self.headway("group", "create", "orders", "g")
        self.headway("backup", str(self.backup))
        self.headway("pub", "orders", "sold", "1")
        baseline = self.get("/bus/orders/jobs?wait=0")["baseline"]
        self.assert_clean(self.daemon)
        self.restore()
        self.launch()
        self.assertEqual(
            [
                self.get(f"/bus/orders/jobs?wait=20{rest}")["verdict"]
                for rest in (f"&baseline={baseline}", "")
            ],
            ["replaced", "done"],
        )

    def test_a_backup_with_more_commits_than_the_database_starts_a_new_epoch_too(self) -> None:
        self.prepare()
        shutil.rmtree(self.state)
        self.launch()
        self.assert_clean(self.daemon)
        self.restore()
        self.assert_restored()

    def test_a_pipe_is_restored_into_a_new_directory(self) -> None:
        self.prepare()
        shutil.rmtree(self.state)
        self.assertNotIn("kept as", self.headwayd("--restore=-", stdin=self.backup.read_bytes()))
        self.assert_restored()

    def test_the_database_of_a_crash_is_kept_whole_and_can_return(self) -> None:
        self.prepare(signal.SIGKILL)
        self.assert_unchanged("headway.db-wal", f"--check-backup={self.database}")
        self.assert_unchanged("headway.db-wal", f"--restore={self.database}")
        self.restore()
        text = self.headwayd(f"--restore={self.database}.replaced")
        self.assertIn("Events of the durable bus orders: 2\n", text)
        self.assertIn("headway.db.replaced-2", text)
        self.launch()
        self.assertEqual(self.read_events(), [1, 2])

    def test_the_log_of_a_lost_database_is_not_applied_to_the_backup(self) -> None:
        self.prepare(signal.SIGKILL)
        self.database.unlink()
        self.restore()
        self.assert_restored()

    def test_a_backup_that_was_copied_beside_an_old_log_is_refused(self) -> None:
        self.prepare(signal.SIGKILL)
        shutil.copy(self.backup, self.database)
        status, text = self.run_headwayd("--no-dbus", f"--runtime-dir={self.top}/run")
        self.assertEqual(status, 1, text)
        self.assertIn("--restore", text)
        self.restore()
        self.assert_restored()

    def test_reading_a_backup_needs_no_files_beside_it(self) -> None:
        self.prepare()
        self.assertEqual(query(self.backup, "PRAGMA journal_mode"), [("delete",)])

    def test_a_wrong_input_is_refused_before_its_end(self) -> None:
        command = [HEADWAYD, f"--state-dir={self.state}", "--restore=-"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            os.write(process.stdin.fileno(), b"x" * PAGE)
            self.assertEqual(process.wait(PATIENCE), 1)
            self.assertIn(b"not a database", process.stderr.read())

    def test_a_running_headwayd_keeps_its_database(self) -> None:
        self.prepare()
        self.launch()
        status, text = self.run_headwayd(f"--restore={self.backup}")
        self.assertEqual(status, 1)
        self.assertIn("in use by another headwayd", text)
        self.assertRegex(
            self.headwayd(f"--check-backup={self.backup}"),
            r"\AThe backup is intact.*\n.* orders: 1\nNewest event: \d{4}-.*\nTokens: 0\n\Z",
        )
        self.assert_clean(self.daemon)
        self.launch()
        self.assertEqual((self.read_events(), self.read_epoch()), ([1, 2], self.epoch))

    @needs("root")
    def test_root_restores_a_file_that_the_owner_cannot_read(self) -> None:
        self.prepare()
        owner = pwd.getpwnam("nobody")
        self.top.chmod(0o755)
        self.backup.chmod(0o600)
        for path in self.state, *self.state.iterdir():
            os.chown(path, owner.pw_uid, owner.pw_gid)
        self.restore("--system", f"--runtime-dir={self.top}/unused")
        self.assertEqual(self.database.read_bytes(), self.backup.read_bytes())
        self.assertEqual({path.stat().st_uid for path in self.state.iterdir()}, {owner.pw_uid})
        self.assertFalse((self.top / "unused").exists())

    def test_wrong_options_are_refused(self) -> None:
        self.state.mkdir()
        for options in (
            ["--tokens=present"],
            ["--allow-damage"],
            ["--restore=a", "--tokens=both"],
            ["--restore=a", "--check-backup=a"],
            ["--restore=a", "--check-config"],
        ):
            self.assert_unchanged(options[-1].partition("=")[0], *options, status=2)


@needs("strace")
class Interruptions(RestoreCase):
    CALLS = "/^(f(data)?sync|(link|rename|unlink)(at2?)?|ftruncate(64)?)$"

    def trace(self, *options: str) -> tuple[int, str]:
        # LeakSanitizer cannot work in a traced process.
        leaks = f"--env=ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:detect_leaks=0"
        strace = ["strace", leaks, f"--output={self.top}/trace", f"--trace={self.CALLS}", *options]
        return self.run_headwayd(f"--restore={self.backup}", "--tokens=present", wrapper=strace)

    def interrupt_each_step(self, fault: str) -> None:
        self.prepare(signal.SIGKILL)
        crashed = self.files()
        self.assertEqual(self.trace()[0], 0)
        calls = re.findall(r"(?m)^\w+", (self.top / "trace").read_text())
        counts: collections.Counter[str] = collections.Counter()
        outcomes = set()
        for call in calls:
            counts[call] += 1
            with self.subTest(call=call, number=counts[call]):
                shutil.rmtree(self.state)
                self.state.mkdir()
                for name, content in crashed.items():
                    (self.state / name).write_bytes(content)
                # A lock without its stamp keeps the copied files from counting as restored.
                os.truncate(self.state / "lock", 8)
                status, text = self.trace(f"--inject={call}:{fault}:when={counts[call]}")
                self.launch()
                events, epoch = self.read_events(), self.read_epoch()
                self.daemon.close()
                outcomes.add((len(events), epoch == self.epoch))
                self.assertIn(events, ([1], [1, 2]))
                if status >= 0:
                    self.assertEqual(events == [1], status == 0 or "is in place" in text, text)
        self.assertEqual(outcomes, {(2, True), (2, False), (1, False)})

    def test_a_crash_at_any_step_leaves_one_state_whole(self) -> None:
        self.interrupt_each_step("signal=KILL")

    def test_the_status_after_a_disk_error_tells_which_state_is_in_place(self) -> None:
        self.interrupt_each_step("error=EIO")


class BadFiles(RestoreCase):
    def test_a_file_that_is_cut_short_is_refused(self) -> None:
        self.prepare()
        size = self.backup.stat().st_size
        for length in size - 1, size - PAGE, size * 6 // 10, 100:
            os.truncate(self.backup, length)
            self.assert_bad_backup(f"cut short: it has {length} of its {size} bytes")

    def test_damage_is_found_in_events_records_and_the_structure(self) -> None:
        self.prepare()
        whole = self.backup.read_bytes()
        [(index,)] = query(self.backup, "SELECT rootpage FROM sqlite_master WHERE name GLOB 'c*id'")
        for offset in (
            whole.index(b'"sold"'),
            whole.index(b"bus/orders") + 12,
            whole.rindex(b"bus/orders") + 12,
            index * PAGE - 1,
            (index - 1) * PAGE,
        ):
            with self.subTest(offset):
                flipped = bytes([whole[offset] ^ 4])
                self.backup.write_bytes(whole[:offset] + flipped + whole[offset + 1 :])
                self.assert_bad_backup("the file is damaged")

    def test_the_rest_of_a_backup_with_damaged_events_is_restored_on_request(self) -> None:
        self.prepare()
        self.launch()
        self.headway("create", "other", "--storage=durable")
        self.headway("pub", "other", "spoilt", "1")
        self.assert_clean(self.daemon)
        self.backup.write_bytes(self.database.read_bytes().replace(b'"spoilt"', b'"spoils"'))
        self.assert_bad_backup("--allow-damage")
        text = self.restore("--allow-damage")
        self.assertRegex(text, r"(?s)damaged events are lost.* orders: 2\n.* other: 0\n")
        self.launch()
        self.assertEqual(self.read_events(), [1, 2])
        self.assertEqual(self.get("/bus/other/log?after=0")["events"], [])

    def test_damage_is_found_in_staged_events(self) -> None:
        self.prepare(signal.SIGKILL)
        query(self.database, "UPDATE arrivals SET size = size + 1")
        shutil.copy(self.database, self.backup)
        self.assert_bad_backup("events have a wrong checksum")

    def test_other_files_are_called_what_they_are(self) -> None:
        self.prepare()
        self.backup.write_bytes(gzip.compress(self.backup.read_bytes()))
        self.assert_bad_backup("not a database")
        self.backup.write_bytes(b"")
        self.assert_bad_backup("empty")
        for number in 0, 5, 500:
            query(self.backup, f"PRAGMA user_version = {number}")
            self.assert_bad_backup("not a backup of Headway")
        shutil.copy(STATES / "format-3/rings.db", self.backup)
        self.assert_bad_backup("serial number")
        self.backup.unlink()
        self.assert_bad_backup("No such file")
        self.backup.mkdir()
        self.assert_unchanged("regular file", f"--check-backup={self.backup}")
        self.assert_unchanged("Is a directory", f"--restore={self.backup}")

    def test_a_start_does_not_take_another_file_for_a_newer_database(self) -> None:
        self.state.mkdir()
        self.database.write_bytes(b"text" * PAGE)
        self.launch()
        self.assertIn("not a database", self.daemon.errors())


class Formats(RestoreCase):
    def test_a_newer_backup_is_refused(self) -> None:
        self.prepare()
        query(self.backup, "PRAGMA user_version = 200")
        self.assert_bad_backup("newer version of Headway (format 200")

    def test_a_newer_database_is_replaced(self) -> None:
        self.prepare()
        query(self.database, "PRAGMA user_version = 200")
        self.restore()
        self.assert_restored()

    def test_older_backups_keep_their_format(self) -> None:
        self.launch()
        self.headway("token", "create", "new", "publish", "orders")
        self.assert_clean(self.daemon)
        present = self.database.read_bytes()
        layout = "SELECT sql, user_version FROM sqlite_master, pragma_user_version"
        for name in (
            "format-2-full/backup.db",
            "format-3/headway.db",
            "format-5/headway.db.gz",
            "release-0.10.0/headway.db.gz",
            "release-0.11.0/headway.db.gz",
        ):
            with self.subTest(name):
                content = (STATES / name).read_bytes()
                content = gzip.decompress(content) if name.endswith(".gz") else content
                self.backup.write_bytes(content)
                self.database.write_bytes(present)
                self.restore("--tokens=backup")
                self.assertTrue(self.database.read_bytes() == content)
                self.database.write_bytes(present)
                self.restore("--tokens=present")
                self.assertEqual(query(self.database, layout), query(self.backup, layout))
                self.assertIn("Tokens: 1\n", self.headwayd(f"--check-backup={self.database}"))


class Tokens(RestoreCase):
    def setUp(self) -> None:
        super().setUp()
        self.launch()
        self.headway("create", "orders", "--queue")
        self.tokens = {name: self.create(name) for name in ("same", "revoked", "renewed")}
        self.headway("backup", str(self.backup))
        self.headway("token", "revoke", "revoked")
        self.tokens["renewal"] = self.headway("token", "renew", "renewed")
        self.tokens["added"] = self.create("added")
        # The changes are then only in the write-ahead log.
        self.daemon.stop(signal.SIGKILL)

    def create(self, name: str) -> str:
        """Its rights make a long record, which the database keeps in other tables."""
        topics = [letter * 180 for letter in "abcde"]
        return self.headway("token", "create", name, "publish", "orders", "sold", *topics)

    def list_valid(self) -> set[str]:
        self.launch()
        valid = set()
        for name, token in self.tokens.items():
            connection = http.client.HTTPConnection(*self.daemon.tcp_address(), timeout=PATIENCE)
            with contextlib.closing(connection):
                body, header = {"topic": "sold", "data": 1}, f"Bearer {token}"
                if (
                    ask(connection, "POST", "/bus/orders/events", body, Authorization=header)[0]
                    < 300
                ):
                    valid.add(name)
        self.assertNotIn("damaged", self.daemon.errors())
        return valid

    def test_a_difference_is_listed_and_needs_a_choice(self) -> None:
        text = self.assert_unchanged("--tokens=present", f"--restore={self.backup}")
        self.assertEqual(
            text.splitlines()[1:-1],
            [
                "  renewed: different in the backup",
                "  revoked: only in the backup",
                "  added: only in the present database",
            ],
        )

    def test_the_present_tokens_stay(self) -> None:
        self.assertEqual(len(query(self.backup, "SELECT name FROM long_records")), 3)
        self.restore("--tokens=present")
        self.assertEqual(self.list_valid(), {"same", "renewal", "added"})
        self.headway("token", "revoke", "same")
        self.assert_clean(self.daemon)
        self.assertEqual(self.list_valid(), {"renewal", "added"})

    def test_the_tokens_of_the_backup_return(self) -> None:
        self.restore("--tokens=backup")
        self.assertEqual(self.list_valid(), {"same", "revoked", "renewed"})
        self.assert_clean(self.daemon)
        self.restore()

    def test_a_database_that_has_lost_the_changes_needs_a_choice_too(self) -> None:
        self.database.write_bytes(self.backup.read_bytes())
        os.unlink(f"{self.database}-wal")
        self.assert_unchanged("have revoked ones", f"--restore={self.backup}")
        self.database.unlink()
        self.assert_unchanged("have revoked ones", f"--restore={self.backup}")
        self.restore("--tokens=backup")

    def test_the_tokens_of_such_a_database_come_with_a_warning(self) -> None:
        self.database.write_bytes(self.backup.read_bytes())
        os.unlink(f"{self.database}-wal")
        query(self.database, "DELETE FROM long_records WHERE name LIKE '%same'")
        self.assert_unchanged("have revoked ones", f"--restore={self.backup}")
        self.assertIn("have revoked ones", self.restore("--tokens=present"))

    def test_tokens_that_cannot_be_read_need_a_choice_too(self) -> None:
        self.database.write_bytes(b"text" * PAGE)
        os.truncate(f"{self.database}-wal", 20)
        for options in [], ["--tokens=present"]:
            self.assert_unchanged("cannot read the tokens", f"--restore={self.backup}", *options)
        self.restore("--tokens=backup")
        self.assertEqual(self.list_valid(), {"same", "revoked", "renewed"})


if __name__ == "__main__":
    main()
