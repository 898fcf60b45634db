# SPDX-License-Identifier: LGPL-2.1-or-later
"""The programs of the previous release, which the first test that needs them builds from the history
of the repository.
"""
import contextlib
import fcntl
import os
import pathlib
import subprocess
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parent.parent
COMMITS = {"0.10.0": "b77a15c0", "0.11.0": "9307ce50"}
BUILD = """git -C "$1" archive "$2" | tar -x
meson setup build -Doptimization=0 -Ddebug=false -Dtests=false -Ddocs=disabled -Dintrospection=disabled
meson compile -C build programs
touch built
"""


def has_release(version):
    """A tarball has no history."""
    return (
        subprocess.run(
            ["git", "-C", ROOT, "cat-file", "-e", COMMITS[version]],
            capture_output=True,
            check=False,
        ).returncode
        == 0
    )


def extract_python_package(version, folder):
    """Returns the folder for PYTHONPATH."""
    archive = subprocess.run(
        ["git", "-C", ROOT, "archive", COMMITS[version], "src/clients/python"],
        capture_output=True,
        check=True,
    )
    subprocess.run(["tar", "-C", folder, "-x"], input=archive.stdout, check=True)
    return f"{folder}/src/clients/python"


def build_release(version):
    """Returns its source tree, whose folder `build` has the programs."""
    folder = ROOT / "build" / f"release-{version}"
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "built").exists():
            # The variables of a test would lead the compiler to the headers of this release.
            env = {
                name: value
                for name, value in os.environ.items()
                if name in ("CC", "PATH", "HOME", "SUDO_UID")
            }
            done = subprocess.run(
                ["bash", "-eo", "pipefail", "-c", BUILD, "bash", ROOT, COMMITS[version]],
                cwd=folder,
                env=env,
                capture_output=True,
                text=True,
                check=False,
            )
            assert done.returncode == 0, (done.stdout + done.stderr)[-4000:]
    return folder


@contextlib.contextmanager
def running_release(version):
    """Each headwayd that daemon_harness starts meanwhile is of that release."""
    build = build_release(version) / "build"
    with mock.patch("daemon_harness.HEADWAYD", str(build / "src/daemon/headwayd")), mock.patch.dict(
        os.environ, GSETTINGS_SCHEMA_DIR=str(build / "data")
    ):
        yield
