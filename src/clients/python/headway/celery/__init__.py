# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway as the broker and result backend of Celery. Importing this module registers the URL scheme `headway`.

    import headway.celery
    app = Celery('shop', broker='headway://', backend='headway://')
"""
# mypy: disable-error-code="import"
from celery import signals
from celery.app.backends import BACKEND_ALIASES
from kombu.transport import TRANSPORT_ALIASES

from ._backend import Backend
from ._transport import Transport

__all__ = ['Backend', 'Transport']

TRANSPORT_ALIASES['headway'] = 'headway.celery:Transport'
BACKEND_ALIASES['headway'] = 'headway.celery:Backend'


def _allow_talk_between_workers(**_: object) -> None:
    """Celery does this only on brokers that it knows. Without it, a new worker would run the tasks that were revoked before."""
    from celery.worker.consumer import Gossip, Mingle
    for step in Gossip, Mingle:
        step.compatible_transports = {*step.compatible_transports, Transport.driver_type}


signals.worker_init.connect(_allow_talk_between_workers)
