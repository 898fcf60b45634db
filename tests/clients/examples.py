# SPDX-License-Identifier: LGPL-2.1-or-later
"""Builds the programs of docs/examples with the commands in their first comment."""
import atexit
import functools
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "docs/examples"
# GCC 16 warns about the headers of Qt 6.4 unless they count as system headers.
STRICT = """
cc() { command cc -Wall -Werror "$@"; }
c++() { command c++ -Wall -Wextra -Werror "${@/#'-I/usr/include/'/-isystem/usr/include/}"; }
go() { command go "$@"; [[ $1 != build ]] || command go vet; }
export GOCACHE=$PWD/.cache GOPATH=$PWD/.go GOPROXY=off
"""


def new_folder():
    folder = tempfile.mkdtemp(prefix="headway-docs-")
    atexit.register(shutil.rmtree, folder)
    return pathlib.Path(folder)


def run_strictly(commands, folder):
    """Runs bash with compilers that fail on a warning."""
    data = str(ROOT / "data")
    environment = dict(os.environ, XML=data, INCLUDE=data)
    subprocess.run(["bash", "-ec", STRICT + commands], cwd=folder, env=environment, check=True)


@functools.cache
def build(name):
    """Returns the program for the source file @name."""
    source = pathlib.Path(shutil.copy(EXAMPLES / name, new_folder()))
    commands = re.findall(r"(?m)^(?: \*   |//\t)(.*)", source.read_text("utf-8"))
    run_strictly("\n".join(commands), source.parent)
    return source.with_suffix("")
