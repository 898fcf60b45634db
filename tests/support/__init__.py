# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the Python tests of all areas share. tests/README.md shows how to use it."""

from .descriptors import open_descriptors
from .message_bus import MessageBus
from .requirements import IS_SANITIZED, faketime_library, find_program, missing, needs, require
from .seeds import SEED
from .sizes import IS_LONG, IS_SHORT, long

__all__ = [
    "IS_LONG",
    "IS_SANITIZED",
    "IS_SHORT",
    "MessageBus",
    "SEED",
    "faketime_library",
    "find_program",
    "long",
    "missing",
    "needs",
    "open_descriptors",
    "require",
]
