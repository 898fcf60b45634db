# SPDX-License-Identifier: LGPL-2.1-or-later
"""The seed of all random choices that decide what a test does.

scripts/run-tests.py sets HEADWAY_SEED. It is random only in `make check-long`, so any other run
makes the same choices as the one before. Names, ports and secrets that only have to be unique do
not take this seed, because programs that run side by side would then choose the same ones.
"""

import os

SEED = int(os.environ.get("HEADWAY_SEED", "1"))
