# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway as the broker and result backend of Celery.

Importing this module registers the URL scheme `headway`.

    import headway.celery
    app = Celery('shop', broker='headway://', backend='headway://')

An application that cannot add the import uses the broker URL `headway.celery.transport://`, which
makes kombu import this module.
"""
# mypy: disable-error-code="import"
from celery.app.backends import BACKEND_ALIASES
from kombu.transport import TRANSPORT_ALIASES

from . import _startup
from ._backend import Backend
from ._transport import Transport

__all__ = ["Backend", "Transport"]

# kombu accepts the path of a class as a URL scheme, but converts it to lower case, so the class
# also needs a lower-case name.
transport = Transport

TRANSPORT_ALIASES["headway"] = "headway.celery:Transport"
BACKEND_ALIASES["headway"] = "headway.celery:Backend"
_startup.connect()
