#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""python-dir.py PREFIX: prints the directory in which this Python's PyGObject finds gi/overrides for that prefix.

Distributions differ (dist-packages or site-packages, lib or lib64), so the interpreter is asked. PyGObject looks for
gi/overrides next to itself and in every directory of sys.path.
"""

import importlib.util
import pathlib
import site
import sys
import sysconfig


def find_directory(prefix: pathlib.Path) -> pathlib.Path:
    gi = importlib.util.find_spec('gi')
    candidates = [pathlib.Path(gi.origin).parents[1]] if gi and gi.origin else []
    candidates += map(pathlib.Path, [*site.getsitepackages(), site.getusersitepackages()])
    for directory in candidates:
        if directory.is_relative_to(prefix) and directory.relative_to(prefix).parts[0].startswith('lib'):
            return directory
    # No directory below this prefix is searched, so the user has to add the standard one to PYTHONPATH.
    return pathlib.Path(sysconfig.get_path('purelib', 'posix_prefix', {'base': str(prefix)}))


if __name__ == '__main__':
    print(find_directory(pathlib.Path(sys.argv[1])))
