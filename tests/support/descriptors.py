# SPDX-License-Identifier: LGPL-2.1-or-later
"""The open file descriptors of a running process."""

import contextlib
import os


def open_descriptors(pid):
    """Returns a set of pairs, each with the number of a descriptor and what it refers to.

    To look for a leak, wait until the set is a subset of an earlier one. It need not become equal,
    because the earlier one can have a descriptor that the process was about to close. The target
    reveals a leaked socket or pipe that has taken over the number of such a descriptor.

    The files of the store are left out, because a new headwayd creates them after it is ready.
    """
    found = set()
    for number in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            found.add((int(number), os.readlink(f"/proc/{pid}/fd/{number}")))
    return {pair for pair in found if not pair[1].endswith(("/headway.db", "/headway.db-wal"))}
