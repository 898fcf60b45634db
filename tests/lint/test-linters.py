#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-linters.py: each linter rejects a bad new file, and the exempt list cannot grow."""
import json
import os
import subprocess
import sys
import tempfile

import linters
import tap

# (tool, path, a bad version, what the tool must name, a good version)
CASES = [
    (
        "clang-tidy",
        "src/null.c",
        "int f (void) { int *p = 0; return *p; }\n",
        "clang-analyzer-core.NullDereference",
        "int f (void) { return 0; }\n",
    ),
    (
        "clang-tidy",
        "tests/if.c",
        "int f (int a) {\n  if (a);\n    a++;\n  return a;\n}\n",
        "bugprone-suspicious-semicolon",
        "int f (int a) { return a; }\n",
    ),
    (
        "clang-tidy",
        "src/number.h",
        "#include <stdlib.h>\nstatic inline int f (char *s) { return atoi (s); }\n",
        "cert-err34-c",
        "int f (char *s);\n",
    ),
    ("black", "tests/tight.py", "a=1\n", "+a = 1", "a = 1\n"),
    ("prettier", "src/tight.ts", "let a=1\n", "src/tight.ts", "let a = 1;\n"),
    ("flake8", "tests/unused.py", "import os\n", "F401", "print(1)\n"),
    (
        "mypy",
        "scripts/untyped.py",
        "def f(a):\n    return a\n",
        "no-untyped-def",
        "def f(a: int) -> int:\n    return a\n",
    ),
    ("shellcheck", "scripts/unquoted", "#!/bin/sh\nls $1\n", "SC2086", '#!/bin/sh\nls "$1"\n'),
    ("eslint", "data/typo.js", "documnet.close();\n", "no-undef", "document?.close();\n"),
]


def write(root, path, text):
    os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
    with open(os.path.join(root, path), "w", encoding="utf-8") as file:
        file.write(text)


def expect(root, tool, complaint):
    """Runs the program as `make check-all` does.

    It must fail and print @complaint, or pass if that is None.
    """
    done = subprocess.run(
        [
            sys.executable,
            linters.__file__,
            "--root",
            root,
            "--build",
            f"{root}/build",
            "--tool",
            tool,
        ],
        capture_output=True,
        text=True,
    )
    passed = (
        done.returncode == 0
        if complaint is None
        else done.returncode == 1 and complaint in done.stdout
    )
    return [] if passed else [f"exit status {done.returncode}", done.stdout + done.stderr]


def commit(root):
    identity = [
        "-c",
        "user.name=test",
        "-c",
        "user.email=test@localhost",
        "-c",
        "commit.gpgsign=false",
    ]
    for command in (
        ["init", "-q"],
        ["add", linters.EXEMPT],
        [*identity, "commit", "-qm", "exempt"],
    ):
        subprocess.run(["git", "-C", root, *command], check=True, capture_output=True)


def check_tools(out, root):
    write(
        root,
        "build/compile_commands.json",
        json.dumps([{"directory": root, "file": "a.c", "command": "cc -c a.c"}]),
    )
    for tool, path, bad, complaint, good in CASES:
        if reason := linters.reason_to_skip(tool):
            out.skip(f"{tool} rejects a new file with {complaint}", reason)
            continue
        write(root, path, bad)
        write(root, linters.EXEMPT, "")
        out.check(f"{tool} rejects a new file with {complaint}", expect(root, tool, complaint))
        write(root, linters.EXEMPT, f"{path}\n")
        out.check(f"{tool} ignores {path} when it is exempt", expect(root, tool, None))
        write(root, path, good)
        write(root, linters.EXEMPT, "")
        out.check(f"{tool} accepts {path} once it is fixed", expect(root, tool, None))
        os.remove(os.path.join(root, path))


def check_list(out, root):
    for name in "abc":
        write(root, f"{name}.sh", "ls $1\n")
    write(root, linters.EXEMPT, "a.sh\nb.sh\n")
    commit(root)
    write(root, linters.EXEMPT, "a.sh\nb.sh\nc.sh\n")
    out.check("a new entry is rejected", expect(root, "flake8", "c.sh was added"))
    commit(root)
    out.check(
        "a new entry is rejected after its commit too", expect(root, "flake8", "c.sh was added")
    )
    write(root, linters.EXEMPT, "a.sh\n")
    out.check("an entry may be removed", expect(root, "flake8", None))
    os.remove(os.path.join(root, "a.sh"))
    out.check(
        "an entry without a file is rejected", expect(root, "flake8", "a.sh no longer exists")
    )


def main():
    out = tap.Tap()
    with tempfile.TemporaryDirectory() as root:
        check_tools(out, root)
        check_list(out, root)
    return out.finish()


if __name__ == "__main__":
    sys.exit(main())
