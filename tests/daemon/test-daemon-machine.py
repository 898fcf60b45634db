# SPDX-License-Identifier: LGPL-2.1-or-later
"""What an ordinary machine does to Headway: dconf, a second login, cleaners, cron and sudo."""

import contextlib
import glob
import os
import pathlib
import select
import shutil
import signal
import struct
import subprocess
import sys
import time

from daemon_harness import NAME, PATIENCE, Case, Headwayd, main, wait_until
from support import MessageBus, needs, open_descriptors

HEADWAY, HEADWAYD = (os.path.abspath(os.environ[name]) for name in ("HEADWAY", "HEADWAYD"))
DCONF = next(iter(glob.glob("/usr/lib/*/gio/modules/libdconfsettings.so")), "/libdconfsettings.so")
PROXIES = os.path.join(os.path.dirname(DCONF), "libgiognomeproxy.so")
TYPELIB = os.environ.get("GI_TYPELIB_PATH", "").split(":")[0] + "/Headway-1.typelib"
STOCK_SERVICE = pathlib.Path(__file__).parents[2] / f"data/dbus/{NAME}.session.service.in"
DRIVER = "org.freedesktop.DBus"
NOBODY = 65534
PUBLISH = "pub", "news", "t", "1"


class Machine(Case):
    """`env` is that of a login, in which the message bus can start headwayd."""

    def start_message_bus(self):
        self.home = pathlib.Path(self.folder)
        self.socket = self.home / "run/headway/http.sock"
        for name in "run", "services":
            (self.home / name).mkdir(mode=0o700)
        self.env = {key: value for key, value in os.environ.items() if "XDG_" not in key}
        self.env.pop("DISPLAY", None)
        self.env |= {
            "HOME": self.folder,
            "XDG_RUNTIME_DIR": f"{self.home}/run",
            "LC_ALL": "C.UTF-8",
        }
        rules = f"<servicedir>{self.home}/services</servicedir>"
        bus = MessageBus(self.folder, rules=rules, name="run/bus")
        self.env["DBUS_SESSION_BUS_ADDRESS"] = bus.address
        return bus

    def install_service(self, *words):
        """@words: variables, and then the command."""
        names = "HOME", "XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS"
        command = " ".join(
            ["/usr/bin/env", *(f"{name}={self.env[name]}" for name in names), *words]
        )
        service = f"[D-BUS Service]\nName={NAME}\nExec={command}\n"
        (self.home / f"services/{NAME}.service").write_text(service)
        self.ask_driver("ReloadConfig")

    def ask_driver(self, method, *arguments):
        return self.client().call("/", DRIVER, method, *arguments, destination=DRIVER)

    def serve(self, *options, wrapper=()):
        daemon = Headwayd()
        daemon.log, daemon.socket = f"{self.folder}/log", str(self.socket)
        daemon.launch([*wrapper, HEADWAYD, *options], self.env)
        self.addCleanup(daemon.close)
        return daemon.wait_ready()

    def attempt(self, *command):
        return subprocess.run(
            command, env=self.env, capture_output=True, text=True, timeout=PATIENCE, check=False
        )

    def headway(self, *words, status=0):
        """Returns all that it has printed."""
        done = self.attempt(HEADWAY, *words)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr


@needs(DCONF, PROXIES)
class DconfTest(Machine):
    def setUp(self):
        super().setUp()
        self.env["GSETTINGS_BACKEND"] = "dconf"

    def serve_remotely(self):
        """Returns the daemon, and the options for a host name that needs the proxy settings."""
        names = "--set=http-host-names=['server.localhost']"
        daemon = self.serve("--no-dbus", "--http-address=127.0.0.1:0", names, *self.folders())
        url = f"--http=http://server.localhost:{daemon.tcp_address()[1]}"
        return daemon, (url, f"--token-file={daemon.ready['tokenFile']}")

    def folders(self):
        return f"--state-dir={self.home}/state", f"--runtime-dir={self.socket.parent}"

    def end_message_bus(self, *processes):
        """Returns when each process has closed the connection that dconf has opened."""

        def list_pids():
            client = self.client()
            for name in client.call("/", DRIVER, "ListNames", destination=DRIVER)[0]:
                with contextlib.suppress(Exception):
                    method = "GetConnectionUnixProcessID"
                    yield client.call("/", DRIVER, method, "(s)", name, destination=DRIVER)[0]

        wait_until(lambda: {each.pid for each in processes} <= set(list_pids()), "dconf")
        self.message_bus.stop()
        # The signal would follow the end of the connection at once.
        time.sleep(0.3)

    def test_programs_without_d_bus_outlive_the_message_bus(self):
        daemon, remote = self.serve_remotely()
        self.headway(*remote, *PUBLISH)
        command = HEADWAY, *remote, "sub", "news", "--after=0", "--count=2", "--data"
        with subprocess.Popen(command, env=self.env, stdout=subprocess.PIPE) as reader:
            self.addCleanup(reader.kill)
            self.assertEqual(reader.stdout.readline(), b"1\n")
            self.end_message_bus(daemon, reader)
            self.headway(*remote, "pub", "news", "t", "2")
            self.assertEqual(reader.stdout.readline(), b"2\n")

    def test_headwayd_asks_for_a_restart_when_its_message_bus_ends(self):
        self.env["NOTIFY_SOCKET"] = f"{self.home}/nobody"
        for _ in range(8):
            daemon = self.serve()
            self.message_bus.stop()
            self.assertEqual(daemon.wait(), os.EX_TEMPFAIL, daemon.errors())
            os.unlink(self.message_bus.socket)
            self.message_bus = MessageBus(self.folder)
            self.addCleanup(self.message_bus.stop)
            self.env["DBUS_SESSION_BUS_ADDRESS"] = self.message_bus.address

    def test_a_settings_file_needs_no_connection_for_dconf(self):
        before = self.ask_driver("ListNames")[0]
        daemon = self.serve("--no-dbus", f"--config={self.config('')}")
        self.headway(f"--http=unix:{daemon.socket}", *PUBLISH)
        self.assertEqual(len(self.ask_driver("ListNames")[0]), len(before) + 1)

    def test_an_account_without_a_home_hears_of_dconf_at_most_once(self):
        self.env |= {"HOME": "/proc/none", "G_DEBUG": ""}
        del self.env["XDG_RUNTIME_DIR"], self.env["DBUS_SESSION_BUS_ADDRESS"]
        daemon, remote = self.serve_remotely()
        for said in self.headway(*remote, *PUBLISH), daemon.errors():
            self.assertEqual(said.count("dconf will not"), 1, said)
            self.assertNotIn("CRITICAL", said)


class SecondInstanceTest(Machine):
    def check_second(self):
        self.install_service(HEADWAYD)
        self.assertEqual(self.headway(*PUBLISH), "1\n")
        began = time.monotonic()
        self.assertRegex(self.headway("--session", "buses", status=1), "already running.*_ADDRESS")
        # It would wait for 13 s.
        self.assertLess(time.monotonic() - began, 12)

    def stop_activated(self):
        (pid,) = self.ask_driver("GetConnectionUnixProcessID", "(s)", NAME)
        exited = os.pidfd_open(pid)
        os.kill(pid, signal.SIGKILL)
        select.select([exited], [], [], PATIENCE)
        os.close(exited)

    def test_one_without_d_bus_is_found(self):
        self.serve("--no-dbus")
        self.check_second()

    def test_one_in_another_session_is_found(self):
        other = MessageBus(self.folder, name="other")
        self.addCleanup(other.stop)
        self.serve(f"--bus-address={other.address}")
        self.check_second()

    def test_it_is_found_by_any_address_of_the_login_and_without_a_message_bus(self):
        self.serve("--no-dbus")
        (self.home / "a link").symlink_to("run")
        escaped = f"unix:guid={'0' * 32},path={self.home}/a%20link/bus;tcp:host=localhost"
        for address in escaped, "disabled:", "autolaunch:", "":
            self.env["DBUS_SESSION_BUS_ADDRESS"] = address
            self.headway(*PUBLISH)

    def publish_as_a_test(self):
        """Has a runtime directory of its own, and the message bus of the login. Returns the id."""
        folder = f"/run/user/{os.getuid()}"
        script = f"""mount -t tmpfs none /run; mkdir -p {folder}; ln -s {self.home}/run/bus {folder}
                     export XDG_RUNTIME_DIR={self.home}/own
                     DBUS_SESSION_BUS_ADDRESS=unix:path={folder}/bus "$0" pub news t 1"""
        unshare = "unshare", "--map-current-user", "--keep-caps", "--mount"
        done = self.attempt(*unshare, "sh", "-ec", script, HEADWAY)
        self.assertEqual(done.returncode, 0, done.stderr)
        return int(done.stdout)

    @needs("user namespace")
    def test_only_that_of_a_test_is_preferred_to_the_running_one_of_the_login(self):
        self.serve()
        self.headway(*PUBLISH)
        (self.home / "own").mkdir()
        del self.env["XDG_RUNTIME_DIR"]
        self.serve("--no-dbus", f"--state-dir={self.home}/cron")
        self.assertEqual(self.publish_as_a_test(), 2)
        self.env["XDG_RUNTIME_DIR"] = f"{self.home}/own"
        self.serve("--no-dbus", f"--state-dir={self.home}/own/state")
        self.assertEqual(self.publish_as_a_test(), 1)

    def test_one_with_folders_of_its_own_is_not_taken_for_that_of_the_login(self):
        runtime_dir = self.env.pop("XDG_RUNTIME_DIR")
        self.serve("--no-dbus", f"--state-dir={self.home}/scratch")
        self.env["XDG_RUNTIME_DIR"] = runtime_dir
        self.serve("--no-dbus", f"--http-socket={self.socket.parent}/test.sock")
        self.socket.touch()
        self.assertIn("not running on this message bus", self.headway(*PUBLISH, status=1))

    @needs("preloading", TYPELIB)
    def test_libheadway_gives_the_reason_and_its_readers_outlast_the_other_one(self):
        other = self.serve("--no-dbus")
        self.install_service(HEADWAYD)
        start = "import gi; gi.require_version('Headway', '1'); from gi.repository import Headway\n"
        call = "Headway.Client(retry_ms=0).publish('news', 't', 2)"
        done = self.attempt(sys.executable, "-c", start + call)
        self.assertRegex(done.stderr, "Error: .*already running.*HEADWAY_ADDRESS")
        read = "Headway.Subscription(client=Headway.Client(), bus='news', position='0').next(None)"
        command = "timeout", str(PATIENCE), sys.executable, "-c", start + read
        with subprocess.Popen(command, env=self.env, stderr=subprocess.PIPE, text=True) as child:
            said = next((line for line in child.stderr if "HEADWAY_ADDRESS" in line), "")
            other.stop()
            self.addCleanup(self.stop_activated)
            self.headway(*PUBLISH)
        self.assertIn("already running", said)
        self.assertEqual(child.returncode, 0)

    def test_one_on_this_message_bus_is_called_there_by_any_address(self):
        self.serve(f"--bus-address=unix:path={self.message_bus.socket}")
        self.headway("run", "--wait", "true")
        (address,) = self.home.glob(".local/state/headway/run/*/*/worker.address")
        self.assertEqual(address.read_text(), self.message_bus.address)

    def test_every_failed_start_tells_the_waiting_calls_why(self):
        (self.home / "file").touch()
        (self.home / "state/lock").mkdir(parents=True)
        for option, reason in (
            ("--set=max-buses=0", "max-buses=0"),
            (f"--state-dir={self.home}/state", "state directory"),
            (f"--runtime-dir={self.home}/file", "--runtime-dir"),
            ("--unknown", "--unknown"),
        ):
            self.install_service(HEADWAYD, option)
            self.assertRegex(self.headway("buses", status=1), f"failed to start.*{reason}")

    def test_those_of_a_system_bus_get_no_details(self):
        address = f"DBUS_SYSTEM_BUS_ADDRESS={self.message_bus.address}"
        self.install_service(address, HEADWAYD, "--system", "--secret")
        said = self.headway("buses", status=1)
        self.assertIn("the journal has the reason", said)
        self.assertNotIn("secret", said)


@needs("dbus-run-session")
class PrivateSessionTest(Machine):
    """The user's headwayd has a durable bus, which a test on its own message bus tries to close."""

    def setUp(self):
        super().setUp()
        self.serve()
        self.headway("create", "orders", "--storage=durable")
        self.headway("pub", "orders", "paid", "17")
        self.env["XDG_DATA_DIRS"] = f"{self.home}/share"

    def tearDown(self):
        self.assertEqual(self.headway("log", "orders", "--data"), "17\n")

    def install_stock_service(self, options=""):
        text = STOCK_SERVICE.read_text().replace("@libexecdir@", os.path.dirname(HEADWAYD))
        path = self.home / f"share/dbus-1/services/{NAME}.service"
        path.parent.mkdir(parents=True)
        path.write_text(text.replace("--session", f"--session {options}"))

    def in_session(self, script):
        return self.attempt("dbus-run-session", "--", "sh", "-ec", script, HEADWAY)

    def test_with_the_stock_service_the_error_names_the_variable(self):
        self.install_stock_service()
        done = self.in_session('"$0" close orders')
        self.assertEqual((done.returncode, "HEADWAY_ADDRESS" in done.stderr), (1, True), done)
        done = self.in_session(f'HEADWAY_ADDRESS=http+unix:{self.socket} "$0" log orders --data')
        self.assertEqual(done.stdout, "17\n", done)

    def test_a_service_with_its_own_folders_gets_the_commands(self):
        self.install_stock_service(f"--state-dir={self.home}/own --runtime-dir={self.home}/own-run")
        done = self.in_session('"$0" pub orders test 1; "$0" close orders')
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (0, "1"), done)
        wait_until(lambda: not (self.home / "own-run/http.sock").exists(), "the end of headwayd")

    def test_under_gtestdbus_and_after_its_end_the_command_fails(self):
        script = f"""import os, subprocess, sys
from gi.repository import Gio
bus = Gio.TestDBus.new(0)
bus.up()
env = os.environ | {{"DBUS_SESSION_BUS_ADDRESS": bus.get_bus_address()}}
for step in bus.stop, lambda: None:
    print(subprocess.call([{HEADWAY!r}, "close", "orders"], env=env))
    step()
"""
        self.assertEqual(self.attempt(sys.executable, "-c", script).stdout, "1\n1\n")


class FilesTest(Machine):
    def test_a_removed_socket_and_token_come_back(self):
        daemon = self.serve("--no-dbus", "--http-address=127.0.0.1:0")
        token = pathlib.Path(daemon.ready["tokenFile"])
        remote = f"--http=http://127.0.0.1:{daemon.tcp_address()[1]}"
        before = open_descriptors(daemon.pid)
        for number in 1, 2:
            shutil.copy(token, self.home / "old")
            (self.home / "run").rename(self.home / "gone")
            shutil.rmtree(self.home / "gone")
            wait_until(lambda: self.socket.exists() and token.exists(), "the files")
            self.assertEqual(self.headway(*PUBLISH), f"{number}\n")
            self.headway(remote, f"--token-file={token}", "buses")
            self.headway(remote, f"--token-file={self.home}/old", "buses", status=1)
        wait_until(lambda: len(open_descriptors(daemon.pid)) <= len(before), "the closing")
        self.assertNotIn("WARNING", daemon.errors())
        self.assert_clean(daemon)
        self.assertFalse(self.socket.exists())

    def test_a_removed_token_ends_even_if_no_new_one_can_be_stored(self):
        daemon = self.serve("--no-dbus", "--http-address=127.0.0.1:0")
        old = shutil.copy(daemon.ready["tokenFile"], self.home)
        (self.home / "run").rename(self.home / "gone")
        (self.home / "run").touch()
        wait_until(lambda: "need a named token" in daemon.errors(), "the warning")
        remote = f"--http=http://127.0.0.1:{daemon.tcp_address()[1]}"
        self.assertIn("token", self.headway(remote, f"--token-file={old}", "buses", status=1))

    def test_a_token_file_that_is_a_link_is_not_replaced(self):
        (self.home / "run/headway").mkdir(mode=0o700)
        (self.home / "secret").write_text("0123456789abcdef" * 2)
        (self.home / "secret").chmod(0o600)
        (self.home / "run/headway/token").symlink_to(self.home / "secret")
        self.serve("--no-dbus", "--http-address=127.0.0.1:0")
        (self.home / "secret").unlink()
        # The socket comes back in a tick that also looks for the token.
        self.socket.unlink()
        wait_until(self.socket.exists, "the socket")
        self.headway("buses")
        self.assertTrue((self.home / "run/headway/token").is_symlink())

    @needs("root", "mount namespace")
    def test_a_first_start_on_a_full_disk_serves_buses_in_memory(self):
        (self.home / "full").mkdir()
        script = 'mount -t tmpfs -o size=64k none "$0"; head -c 1M /dev/zero > "$0/fill"; exec "$@"'
        wrapper = "unshare", "--mount", "sh", "-c", script, f"{self.home}/full"
        del self.env["G_DEBUG"]
        for folder in "run", "full":
            daemon = self.serve(
                f"--state-dir={self.home}/full/state",
                f"--runtime-dir={self.home}/{folder}/headway",
                wrapper=wrapper,
            )
            self.headway(*PUBLISH)
            self.assertIn("ticket-key is not stored", daemon.errors())
            self.assertEqual(daemon.errors().count("need a named token"), folder == "full")
            daemon.stop()

    @needs("root", "openssl")
    def test_the_check_of_a_system_instance_reads_as_its_user(self):
        # LeakSanitizer cannot inspect a process that has changed only its effective user.
        self.env["ASAN_OPTIONS"] = "detect_leaks=0"
        self.home.chmod(0o755)
        for name in "state", "access.d", "draft":
            (self.home / name).mkdir(mode=0o700 if name == "draft" else 0o755)
        os.chown(self.home / "state", NOBODY, NOBODY)
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -out cert -keyout key"
        subprocess.run(request.split(), cwd=self.home, capture_output=True, check=True)
        for name in "access.d/a.conf", "password":
            (self.home / name).write_text("[access]\n")
        config = self.config(
            f"http-addresses=https://127.0.0.1:0\ntls-certificate={self.home}/cert\n"
            f"tls-key={self.home}/key\ncluster-password-file={self.home}/password\n"
        )
        draft = shutil.copy(config, self.home / "draft")

        def check(path):
            folders = f"--state-dir={self.home}/state", f"--runtime-dir={self.home}/new"
            return self.attempt(
                HEADWAYD, "--system", "--check-config", f"--config={path}", *folders
            )

        self.assertIn(f"{self.home}/key", check(draft).stderr)
        (self.home / "key").chmod(0o644)
        for name in "key", "password", "access.d", "access.d/a.conf":
            (self.home / name).chmod(0o700)
            done = check(config)
            self.assertEqual((done.returncode, name in done.stderr), (1, True), done)
            (self.home / name).chmod(0o755)
        self.assertEqual((check(config).returncode, check(draft).returncode), (0, 0))
        # The access control list u::rw-,u:nobody:r--,g::---,m::r--,o::--- in the kernel's format.
        entries = (1, 6, -1), (2, 4, NOBODY), (4, 0, -1), (16, 4, -1), (32, 0, -1)
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        os.setxattr(self.home / "key", "system.posix_acl_access", acl)
        self.assertEqual(check(config).returncode, 0)
        self.assertEqual([*self.home.glob("new"), *self.home.glob("state/*")], [])


class CommandTest(Machine):
    def test_options_are_utf_8_without_a_locale(self):
        self.serve()
        self.env["LC_ALL"] = "C"
        self.headway("token", "create", "site", "--allow=subscribe news grüße")
        self.assertIn("grüße", self.headway("token", "list"))

    def test_without_headwayd_no_folder_is_created(self):
        (self.home / "empty").mkdir()
        self.env |= {"HOME": f"{self.home}/empty", "SUDO_USER": "alice"}
        del self.env["XDG_RUNTIME_DIR"], self.env["DBUS_SESSION_BUS_ADDRESS"]
        if os.path.exists(f"/run/user/{os.getuid()}"):
            self.env["XDG_RUNTIME_DIR"] = f"{self.home}/run"
        for words in (
            PUBLISH,
            ("run", "true"),
            ("jobs",),
            ("open",),
            ("token",),
            ("work", "q", "g", "--until-empty", "--", "true"),
        ):
            said = self.headway(*words, status=1)
            self.assertEqual(list((self.home / "empty").iterdir()), [], words)
            self.assertEqual("sudo -u alice" in said, os.getuid() == 0, said)

    @needs("root", "setpriv")
    def test_run_warns_if_its_worker_lacks_a_group(self):
        self.serve()
        hold = f"until [ -e {self.home}/go ]; do sleep 0.05; done"
        self.assertNotIn("group", self.headway("run", "sh", "-c", hold))
        done = self.attempt("setpriv", "--groups=4711", HEADWAY, "run", "true")
        (self.home / "go").touch()
        self.headway("wait", "run")
        self.assertIn("without the group 4711", done.stderr)


@needs("root", "setpriv", "mount namespace")
class CallersTest(Machine):
    def as_nobody(self, *groups):
        return "setpriv", f"--reuid={NOBODY}", *groups, "--clear-groups"

    def post(self, *wrapper):
        """Returns the status of a publish over the Unix socket."""
        program = (
            "import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); "
            r"s.send(b'POST /bus/b/topics/t HTTP/1.1\r\nHost: localhost\r\n"
            r"Content-Length: 1\r\n\r\n1'); print(s.recv(12)[9:].decode())"
        )
        done = self.attempt(*wrapper, sys.executable, "-Sc", program, self.socket)
        return done.stdout.strip() or done.stderr

    @needs("bwrap")
    def test_a_changed_group_is_no_sandbox_but_a_sandbox_cannot_hide(self):
        shutil.copy(HEADWAYD, self.home)
        shutil.copy(f"{self.env['GSETTINGS_SCHEMA_DIR']}/gschemas.compiled", self.home)
        subprocess.run(["chown", "-R", str(NOBODY), self.home], check=True)
        self.env["GSETTINGS_SCHEMA_DIR"] = self.folder
        copy = "sh", "-c", f'shift; exec {self.home}/headwayd "$@"', "-"
        self.serve("--no-dbus", wrapper=(*self.as_nobody(f"--regid={NOBODY}"), *copy))
        hidden = self.as_nobody("--regid=4711")
        self.assertEqual(self.post(*hidden), "200")
        folders = [path for path in ("/usr", "/lib", "/lib64", self.folder) if os.path.exists(path)]
        sandbox = ["--dir", os.path.dirname(self.folder)]
        sandbox += [word for path in folders for word in ("--bind", path, path)]
        self.assertEqual(self.post("bwrap", "--cap-add", "ALL", *sandbox, *hidden), "403")

    def test_a_rule_matches_a_group_of_1200_members(self):
        self.home.chmod(0o755)
        members = ",".join(f"student{number:07}" for number in range(1200))
        (self.home / "group").write_text(f"students:x:4000:{members}\nlab:x:4001:\n")
        self.socket = self.home / "system/http.sock"
        for group, number in ("students", 4000), ("lab", 4001):
            config = self.config(f"[access]\nrule = group:{group} publish b\n")
            daemon = self.serve(
                *("--system", "--no-dbus", f"--config={config}"),
                *(f"--state-dir={self.home}/state", f"--runtime-dir={self.socket.parent}"),
                wrapper=(
                    "unshare",
                    "--mount",
                    "sh",
                    "-c",
                    'mount --bind "$0" /etc/group; exec "$@"',
                )
                + (f"{self.home}/group",),
            )
            self.assertEqual(self.post(*self.as_nobody(f"--regid={number}")), "200")
            self.assertEqual(self.post(*self.as_nobody("--regid=4002")), "403")
            self.assert_clean(daemon)


if __name__ == "__main__":
    main()
