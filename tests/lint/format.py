#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""format.py SOURCE-ROOT [FILE...]: every C file, or each of these, has the form that clang-format 22 gives it (`make format`)."""
import re
import shutil
import subprocess
import sys

import tap


def formatter():
    for name in ('clang-format-22', 'clang-format'):
        program = shutil.which(name)
        if program:
            version = subprocess.run([program, '--version'], capture_output=True, text=True).stdout
            if 'version 22.' in version:
                return program
    return None


def problems(root, program, chosen):
    paths = [path for path in tap.files_under(root, 'src', 'tests') if path.endswith(('.c', '.h'))]
    if not paths:
        return ['no C file under src']
    if chosen:
        paths = [path for path in paths if path in chosen]
        if not paths:
            return []
    done = subprocess.run([program, '--dry-run', '--Werror', '--style=file', *paths],
                          cwd=root, capture_output=True, text=True)
    if done.returncode == 0:
        return []
    return re.findall(r'^\S+:\d+:\d+: error: .*$', done.stderr, re.M) or [done.stderr]


def main(root, chosen):
    program = formatter()
    if program is None:
        reason = 'only with clang-format 22' if shutil.which('clang-format') else 'clang-format is missing'
        print(f'1..0 # SKIP {reason}')
        return 0
    out = tap.Tap()
    out.check('C files have the form of .clang-format', problems(root, program, chosen))
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1], sys.argv[2:]))
