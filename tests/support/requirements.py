# SPDX-License-Identifier: LGPL-2.1-or-later
"""Skips the tests that this machine cannot run.

A requirement is the name of a program, an absolute path, "module:NAME" for a Python module,
"release:VERSION" for a release in the history of the repository, or a key of CONDITIONS.

If a package can meet the requirement, the reason for the skip ends with "is missing".
`make check` counts such a skip as a failure on the tested systems.
"""

import functools
import glob
import importlib.util
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

IS_SANITIZED = "HEADWAY_SANITIZED" in os.environ
CLIENTS = pathlib.Path(__file__).parents[1] / "clients"


def find_program(name):
    """Servers are in /usr/sbin, which only root has in its PATH."""
    return shutil.which(name) or shutil.which(name, path="/usr/sbin")


def faketime_library():
    name = "faketime/libfaketimeMT.so.1"
    return next(iter(glob.glob(f"/usr/lib/*/{name}") + glob.glob(f"/usr/lib*/{name}")), None)


def unless(is_met, reason):
    return "" if is_met else reason


def check_namespace(kind, *options):
    if reason := missing("unshare", "mount"):
        return reason
    command = ["unshare", *options, "--mount", "mount", "-t", "tmpfs", "none", "/run"]
    status = subprocess.run(command, capture_output=True).returncode
    return unless(status == 0, f"no {kind} namespace can be created")


def check_faketime():
    return missing("preloading") or unless(faketime_library(), "libfaketime is missing")


def check_node():
    script = CLIENTS.parents[1] / "scripts/require-node.sh"
    status = subprocess.run([script], capture_output=True).returncode
    return unless(status == 0, "Node.js 26 or later with npm is missing")


def check_npm_packages():
    if reason := missing("node"):
        return reason
    installed, wanted = CLIENTS / "node_modules/.headway-lock", CLIENTS / "package-lock.json"
    is_current = installed.exists() and installed.read_bytes() == wanted.read_bytes()
    return unless(is_current, "a package of scripts/install-npm.sh is missing")


def check_vala_bindings():
    path = pathlib.Path(os.environ["LIBRARY_DIR"], "headway-1.vapi")
    return unless(path.exists(), "the Vala binding is missing")


CONDITIONS = {
    "libfaketime": check_faketime,
    "mount namespace": lambda: check_namespace("mount"),
    "node": check_node,
    "npm packages": check_npm_packages,
    # The library of a sanitizer must be loaded first.
    "preloading": lambda: unless(not IS_SANITIZED, "only with a build that has no sanitizer"),
    "root": lambda: unless(os.geteuid() == 0, "only root can run it"),
    "user namespace": lambda: check_namespace("user", "--map-root-user"),
    "vala bindings": check_vala_bindings,
}


@functools.cache
def check(requirement):
    kind, _, name = requirement.partition(":")
    if requirement in CONDITIONS:
        return CONDITIONS[requirement]()
    if kind == "module":
        # Python takes a folder such as tests/celery for a package without an origin.
        spec = importlib.util.find_spec(name)
        return unless(spec and spec.origin, f"the Python module {name} is missing")
    if kind == "release":
        # That module is slow to import, and few programs need it.
        from releases import has_release

        return missing("git") or unless(has_release(name), "the sources have no git history")
    find = os.path.exists if os.path.isabs(requirement) else find_program
    return unless(find(requirement), f"{requirement} is missing")


def missing(*requirements):
    """Returns why the first of them is not met, or "" if all are."""
    return next(filter(None, map(check, requirements)), "")


def needs(*requirements):
    """Skips a case, or those of a class and its subclasses, unless all requirements are met."""
    reason = missing(*requirements)
    return unittest.skipIf(reason, reason)


def require(*requirements):
    """Skips the whole program. Call it before an import that would fail."""
    if reason := missing(*requirements):
        print(f"1..0 # SKIP {reason}")
        sys.exit(0)
