# SPDX-License-Identifier: LGPL-2.1-or-later
"""Builds the npm tarball as `make packages` does, and installs it as a user does, but without a
network.
"""
import fcntl
import functools
import glob
import hashlib
import os
import shutil
import subprocess

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
SOURCE = f"{ROOT}/src/clients/node"
PACK = f"{ROOT}/scripts/packages.sh"


def run(*command, **options):
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, **options
    )
    if done.returncode:
        raise AssertionError(f'{" ".join(command)} failed:\n{done.stdout}{done.stderr}')


def install(tarballs, folder):
    with open(f"{folder}/package.json", "w", encoding="ascii") as file:
        file.write('{"private": true, "type": "module"}\n')
    run(
        "npm",
        "install",
        "--offline",
        "--no-audit",
        "--no-fund",
        "--no-update-notifier",
        f"--cache={folder}/npm-cache",
        *glob.glob(f"{glob.escape(tarballs)}/*.tgz"),
        cwd=folder,
    )


@functools.cache
def built(parent=None):
    """Returns a folder with the tarball of the package, an installation of it, and the .mjs files
    of the tests. It is in the build folder, so that test programs share this work until a source
    changes.
    """
    folder = os.path.abspath(os.path.join(parent or os.environ["G_TEST_BUILDDIR"], "node-package"))
    scripts = glob.glob(f"{glob.escape(HERE)}/*.mjs")
    digest = hashlib.sha256()
    for path in sorted(
        [
            PACK,
            __file__,
            *scripts,
            *glob.glob(f"{glob.escape(SOURCE)}/*.*"),
            *glob.glob(f"{glob.escape(SOURCE)}/src/*"),
        ]
    ):
        with open(path, "rb") as file:
            digest.update(file.read())
    stamp = f"{folder}/{digest.hexdigest()}"
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(stamp):
            shutil.rmtree(folder, ignore_errors=True)
            run(PACK, folder, "node")
            install(folder, folder)
            for script in scripts:
                shutil.copy(script, folder)
            open(stamp, "wb").close()
    return folder


class Driver:
    """The words of the command for test-scenarios.py.

    The package is built only when they are read.
    """

    def __iter__(self):
        return iter(["node", f"{built()}/driver.mjs"])
