#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Builds the Containerfile, and runs the image with the commands of docs/server.md.

No registry is needed, because both base images are a Debian 13 from mmdebstrap. The one for the
build has the compiler of this machine.

Needs root. The container has no network, so the test calls its port from inside its namespace.
"""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import unittest_tap
from support import needs

SOURCE = pathlib.Path(__file__).resolve().parents[2]

# The default limits of podman exceed the hard limits of some machines.
PODMAN = """
podman() {
    command=$1; shift
    case $command in
        build) set -- --network=host --layers=false --pull=never \\
            --build-arg=BUILD_BASE=localhost/compiler --build-arg=BASE=localhost/base "$@" ;;
        run) set -- --network=none "$@" ;;
    esac
    case $command in build | run) set -- --ulimit=nofile=4096:4096 --ulimit=nproc=4096:4096 "$@" ;; esac
    command podman --root="$FOLDER/root" --runroot="$FOLDER/run" --tmpdir="$FOLDER/tmp" --storage-driver=vfs --runtime=runc \\
        --cgroup-manager=cgroupfs --events-backend=none "$command" "$@"
}
"""
ADD_COMPILER = """
scripts/copy-compiler.sh "$FOLDER/compiler"
(cd "$FOLDER/compiler"; tar --append --file=../base.tar ./opt/gcc ./usr/local/bin/*)
podman import "$FOLDER/base.tar" localhost/compiler
"""


@needs("root", "mmdebstrap", "podman", "rsync", "runc")
class ImageTest(unittest.TestCase):
    def shell(self, script):
        done = subprocess.run(
            ["sh", "-ec", PODMAN + script],
            cwd=SOURCE,
            env={**os.environ, "FOLDER": self.folder},
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertEqual(
            done.returncode, 0, f"{script}\n{done.stdout[-2000:]}\n{done.stderr[-2000:]}"
        )
        return done.stdout.strip()

    def start(self, command):
        self.shell(command)
        self.shell(
            "for attempt in $(seq 100); do podman healthcheck run headway && exit; sleep 0.2; done; exit 1"
        )

    def test_jobs_outlast_their_container(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(self.shell, "podman rm --all --force")
        build, run, create = re.findall(
            r"(?m)^podman .*", (SOURCE / "docs/server.md").read_text(encoding="utf-8")
        )
        run = run.replace("-p 127.0.0.1:8787:8787 ", "")
        self.shell('mmdebstrap --quiet --variant=minbase trixie "$FOLDER/base.tar"')
        self.shell('podman import "$FOLDER/base.tar" localhost/base')
        self.shell(ADD_COMPILER)
        self.shell(build)
        self.start(run)
        self.shell(create)
        yearly = "--cron='0 0 1 1 *' --time-zone=US/Eastern --key=k"
        self.shell(f"podman exec headway headway pub calendar t 0 {yearly}")
        token = self.shell("podman exec headway headway token create web publish exports")
        pid = self.shell("podman inspect --format={{.State.Pid}} headway")
        self.assertEqual(os.stat(f"/proc/{pid}").st_uid, 1000)
        post = (
            f'nsenter --target={pid} --net curl -sS -H \'Authorization: Bearer {token}\' --json \'{{"topic":"t","data":7}}\' '
            "http://127.0.0.1:8787/bus/exports/events -H Host:"
        )
        self.assertEqual(self.shell(post + "headway:8787"), '{"id":1}')
        self.assertIn("host_refused", self.shell(post + "elsewhere:8787"))
        self.assertEqual(
            self.shell(
                "podman stop headway >&2; podman inspect --format={{.State.ExitCode}} headway"
            ),
            "0",
        )
        self.shell("podman rm headway")
        self.start(run)
        page = (SOURCE / "docs/backups.md").read_text(encoding="utf-8")
        save, restore = re.search(r"(?ms)^(\(umask 077; podman .*?\n)(.*?)^```", page).groups()
        self.start(f'cd "$FOLDER"; {save}podman exec headway headway pub exports t 8\n{restore}')
        self.assertEqual(
            self.shell("podman exec headway headway work exports g --until-empty -- cat"), "7"
        )
        # headwayd would create a removed socket again.
        self.shell(
            "podman exec --workdir=/run/headway headway sh -ec 'touch file; mv file http.sock'"
        )
        self.shell("! podman healthcheck run headway")


if __name__ == "__main__":
    unittest_tap.main()
