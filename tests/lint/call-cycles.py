#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""call-cycles.py SOURCE-ROOT: files under src/ do not call each other in a circle.

include-directions.py cannot see this, because one header may declare the functions of several
files.
"""
import re
import sys

import tap

# A new file may not join one of these, and one that has left must be removed here.
KNOWN = [
    "dbus/door.c dbus/promise.c",
    "engine/bus-groups.c engine/bus.c",
    "engine/handlers/dispatcher.c engine/handlers/pending.c",
    "engine/reading/catch-up.c engine/reading/fair.c engine/reading/subscription.c engine/reading/value-reset.c",
    "store/cleanup.c store/commits.c",
]


def read_calls(root):
    """Returns, for each file, the other files whose functions it names."""
    sources = {
        path.removeprefix("src/"): tap.without_comments(tap.read(root, path))
        for path in tap.files_under(root, "src")
        if path.endswith(".c")
    }
    homes = {
        name: path
        for path, code in sources.items()
        for name in re.findall(r"^(?!static)\S[^\n]*\n(hw_\w+) \(", code, re.MULTILINE)
    }
    return {
        path: {homes[name] for name in re.findall(r"\bhw_\w+", code) if name in homes} - {path}
        for path, code in sources.items()
    }


def find_cycles(calls):
    reach = {path: set(callees) for path, callees in calls.items()}
    for via in calls:
        for reached in reach.values():
            if via in reached:
                reached |= reach[via]
    return {
        " ".join(sorted(other for other in reached if path in reach[other]))
        for path, reached in reach.items()
        if path in reached
    }


def main(root):
    out = tap.Tap()
    cycles = find_cycles(read_calls(root))
    out.check("there is no new circle of calls", sorted(cycles - set(KNOWN)))
    out.check("each known circle is still there", sorted(set(KNOWN) - cycles))
    return out.finish()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
