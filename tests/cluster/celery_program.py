# SPDX-License-Identifier: LGPL-2.1-or-later
"""Celery's workers and callers as clients of a cluster."""
import os
import sys

from cluster_harness import HERE
from program import Program


def start_celery(case, address, secret, *words):
    """Runs Python with the application `shop`, whose broker is at @address."""
    settings = {"broker_url": "headway+http://%s:%d" % address, "result_backend": None}
    program = Program(
        [sys.executable, "-B", *words],
        {
            **os.environ,
            "PYTHONPATH": f"{HERE}/../celery:{HERE}/../../src/clients/python",
            "SETTINGS": repr(settings),
            "HEADWAY_TOKEN": secret,
        },
        cwd=case.folder,
    )
    case.addCleanup(program.stop)
    return program
