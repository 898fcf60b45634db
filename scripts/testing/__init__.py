# SPDX-License-Identifier: LGPL-2.1-or-later
"""The parts of list-tests.py and run-tests.py."""
