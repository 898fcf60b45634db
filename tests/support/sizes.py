# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which cases of a file run in the suite `long`, and which in its usual suite."""

import os

IS_LONG = "HEADWAY_LONG" in os.environ  # cases have their full size, and wait for real timers
IS_SHORT = "HEADWAY_SHORT" in os.environ  # the costliest cases have their smallest size


def long(case=None, *, also_small=False):
    """Moves a case, or those of a class and its subclasses, to the suite `long`.

    With @also_small it stays in the usual suite too, and takes its size from IS_LONG. The mark of
    a method overrides that of its class.
    """

    def mark(target):
        target.is_in_this_suite = IS_LONG or also_small
        return target

    return mark if case is None else mark(case)


def by_name_only(case):
    """Leaves a case out of every suite. It still runs when it is named."""
    case.is_in_this_suite = False
    return case


def is_selected(case, default=not IS_LONG):
    """Whether this run includes a function or a class. @default applies if it has no mark."""
    return getattr(case, "is_in_this_suite", default)
