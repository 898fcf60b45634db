# SPDX-License-Identifier: LGPL-2.1-or-later
"""What headwayd may use beyond memory-max-bytes. docs/limits.md states the same figures."""

KIB = 1024
MIB = 1024 * KIB

# Beyond what it has after its start: 16 MiB that it has freed and not yet returned to the kernel,
# and room to build the largest frame, of 7 MiB, before it is counted.
WORKING_MEMORY = 32 * MIB

# The fixed amount for each of these.
FIXED = {
    "HTTP stream": 24 * KIB,
    "HTTP request": 64 * KIB,
    "D-Bus connection": 16 * KIB,
    # A subscription, handler, monitor or waiting call.
    "D-Bus object": 8 * KIB,
    "publisher socket": 128 * KIB,
    "bus": 6 * KIB,
}

# The part of each fixed pool that one account can fill.
POOLS = {
    "request bodies": 16 * MIB,
    "unread HTTP answers": 64 * MIB,
    "queued calls": 64 * MIB,
}
