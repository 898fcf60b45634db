#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""python-dir.py PREFIX: prints the directory under which the build installs gi/overrides, for
that prefix and the Python that runs this script.

Distributions differ (dist-packages or site-packages, lib or lib64), so the interpreter is asked.
PyGObject looks for gi/overrides next to itself and in every directory of sys.path. If none of these
suits the prefix, the script prints the standard directory for it, and tells the user on standard
error how to make Python search there.
"""

from __future__ import annotations

import importlib.util
import pathlib
import site
import sys
import sysconfig


def find_directory(prefix: pathlib.Path) -> pathlib.Path | None:
    gi = importlib.util.find_spec("gi")
    next_to_gi = [pathlib.Path(gi.origin).parents[1]] if gi and gi.origin else []
    # Requiring lib or lib64 keeps the prefix /usr from matching a directory in /usr/local.
    for directory in next_to_gi + [
        *map(pathlib.Path, [*site.getsitepackages(), site.getusersitepackages()])
    ]:
        if directory.is_relative_to(prefix) and str(directory.relative_to(prefix)).startswith(
            "lib"
        ):
            return directory
    # The default prefix has to work without PYTHONPATH, but the Python of Arch and Alpine searches
    # nothing below it. So the directory of PyGObject is used, although it is outside the prefix.
    if prefix == pathlib.Path("/usr/local") and next_to_gi:
        return next_to_gi[0]
    return None


def main(prefix: str) -> None:
    directory = find_directory(pathlib.Path(prefix))
    if directory is None:
        directory = pathlib.Path(sysconfig.get_path("purelib", "posix_prefix", {"base": prefix}))
        print(
            f"Python searches no directory below {prefix}: add {directory} to PYTHONPATH, or set -Dpython_dir",
            file=sys.stderr,
        )
    print(directory)


if __name__ == "__main__":
    main(sys.argv[1])
