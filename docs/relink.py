#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""relink.py FOLDER PAGE...: copies Markdown pages into FOLDER, with links for the installed manual.

A link in the source tree names its target in the source tree. Some targets are installed elsewhere.
"""
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
MANUAL = "/share/doc/headway"
# The first pattern that matches a path in the source tree gives the path below the prefix.
PLACES = {
    r"docs/(.*)": rf"{MANUAL}/\1",
    r"src/clients/(\w+)/README\.md": rf"{MANUAL}/reference/\1.md",
    r"(NEWS|SECURITY)\.md": rf"{MANUAL}/\1.md",
    r"data/(org\.headway\.Headway1\.\w+\.xml)": r"/share/dbus-1/interfaces/\1",
}
RELATIVE_LINK = re.compile(r"(?<=\]\()[\w./-]+(?=(?:#[\w-]+)?\))")


def installed_path(source: Path) -> Path:
    name = os.path.relpath(source.resolve(), ROOT)
    for pattern, place in PLACES.items():
        if match := re.fullmatch(pattern, name):
            return Path(match.expand(place))
    sys.exit(f"relink.py: the manual links to {name}, which is not installed")


def relink(page: Path) -> str:
    folder = installed_path(page).parent
    return RELATIVE_LINK.sub(
        lambda link: os.path.relpath(installed_path(page.parent / link[0]), folder),
        page.read_text("utf-8"),
    )


if __name__ == "__main__":
    for page in map(Path, sys.argv[2:]):
        Path(sys.argv[1], installed_path(page).name).write_text(relink(page), "utf-8")
