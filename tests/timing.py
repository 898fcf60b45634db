# SPDX-License-Identifier: LGPL-2.1-or-later
"""How a test deals with real time without depending on the load of the machine.

With HEADWAY_TIMING, which the benchmark `timing` sets, it holds the programs to their times.
"""
import os
import traceback
import unittest

IS_TIMED = "HEADWAY_TIMING" in os.environ
# The soak tests of the suite `long` have their full length only with it.
SOAK = 10 if os.environ.get("HEADWAY_SOAK") == "1" else 1


def limit(seconds, guard=None):
    """An upper bound: @seconds in the benchmark, and otherwise only a guard against hanging."""
    return seconds if IS_TIMED else guard or seconds + 20


def report_repetition(failure):
    """scripts/run-tests.py looks for this line, and names the running case in its summary."""
    print(f"# again with longer times, after: {failure}", flush=True)


def stretched(case):
    """For a case that must act before a timer of the program runs out.

    It multiplies that time by its last argument,
    which is 1 at first and grows if the case fails. A fault of the program fails with every factor.
    An intermittent fault may not, so each repetition is reported.
    """

    def run(*arguments):
        for factor in () if IS_TIMED else (1, 4):
            try:
                return case(*arguments, factor)
            except Exception:
                report_repetition(traceback.format_exc().splitlines()[-1][:200])
            if arguments and isinstance(arguments[0], unittest.TestCase):
                arguments[0].doCleanups()
                arguments[0].setUp()
        return case(*arguments, 1 if IS_TIMED else 10)

    run.__name__, run.__doc__ = case.__name__, case.__doc__
    return run
