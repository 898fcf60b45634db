# SPDX-License-Identifier: LGPL-2.1-or-later
"""Client for Headway, an event bus and job queue.

`Client` blocks, and `AsyncClient` has the same methods for asyncio. Warnings go to the logger
`headway`.
"""
from ._client import AsyncClient, Client
from ._publishers import AsyncPublisher, Publisher
from ._types import Error, Event, History, Job, JobFailed, PermanentFailure, Postpone, Retry

__all__ = [
    "AsyncClient",
    "AsyncPublisher",
    "Client",
    "Error",
    "Event",
    "History",
    "Job",
    "JobFailed",
    "PermanentFailure",
    "Postpone",
    "Publisher",
    "Retry",
]
