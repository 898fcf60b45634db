# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the lint programs share: the class Tap of tests/unittest_tap.py, and what they know about the tree."""
import os
import re
import sys

# Some of them also run without Meson, which would set the path.
sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from unittest_tap import Tap  # noqa: E402, F401

SKIPPED_FOLDERS = re.compile(r'^(build.*|_.*|\.git|node_modules|dist|__pycache__)$')


def files_under(root, *folders):
    """All files below these folders of @root, as paths relative to it, sorted."""
    found = []
    for folder in folders:
        for where, below, names in os.walk(os.path.join(root, folder)):
            below[:] = [name for name in below if not SKIPPED_FOLDERS.match(name)]
            found += [os.path.relpath(os.path.join(where, name), root) for name in names]
    return sorted(found)


def read(root, path):
    with open(os.path.join(root, path), encoding='utf-8') as file:
        return file.read()


def without_comments(source):
    """C source with comments, strings and characters blanked, line numbers kept."""

    def blank(match):
        text = match.group(0)
        if text[0] in '"\'':
            return text[0] + ' ' * (len(text) - 2) + text[0]
        return re.sub(r'[^\n]', ' ', text)

    return re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'', blank, source, flags=re.S)


def line_of(text, position):
    return text.count('\n', 0, position) + 1
