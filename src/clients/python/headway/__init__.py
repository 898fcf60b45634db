# SPDX-License-Identifier: LGPL-2.1-or-later
"""Client for Headway, an event bus and job queue.

`Client` blocks, and `AsyncClient` has the same methods for asyncio. Warnings go to the logger
`headway`.
"""
from ._client import AsyncClient, Client
from ._types import Error, Event, Job, JobFailed, PermanentFailure, Postpone, Retry

__all__ = [
    "AsyncClient",
    "Client",
    "Error",
    "Event",
    "Job",
    "JobFailed",
    "PermanentFailure",
    "Postpone",
    "Retry",
]
