# SPDX-License-Identifier: LGPL-2.1-or-later
"""The requests that a worker sends to its group: their path, their encoding and their limits."""
from __future__ import annotations

import os
import socket
import uuid
from typing import Any

from ._endpoint import Endpoint
from ._http import Connection
from ._protocol import Request, bus_path
from ._types import Duration, Error, Json, encode, to_ms

TAKE_MAX = 1024  # the most jobs that one take asks for
EXTEND_MAX = 256  # the most jobs that fit into one extension with their progress
TIMEOUT = 10  # seconds until a request that does not wait for jobs is repeated
TICK = 0.05  # seconds between two checks of a condition that has to be polled

# Pairs of a receipt and the job's result or progress as JSON, which is b"" if the job has none.
Values = list[tuple[str, bytes]]


def with_values(members: Json, name: str, values: Values) -> bytes:
    """Encodes `members` with the further member `name`, which maps receipts to encoded values."""
    pairs = b",".join(encode(receipt) + b":" + value for receipt, value in values if value)
    return (
        b'%s,"%s":{%s}}' % (encode(members)[:-1], name.encode(), pairs)
        if pairs
        else encode(members)
    )


def with_receipts(members: Json, name: str, values: Values) -> bytes:
    return with_values({**members, "receipts": [receipt for receipt, _ in values]}, name, values)


def may_refuse_value(error: Error, values: Values) -> bool:
    """Returns whether headwayd may have refused the request because of one of the `values`.

    headwayd has limits that the client does not check, such as the depth of nesting.
    """
    return error.status in (400, 413) and any(value for _, value in values)


class Group:
    """The address of a group and the identity of one worker in it.

    It never changes, so threads can share it.
    """

    def __init__(self, endpoint: Endpoint, bus: str, name: str, lease: Duration) -> None:
        self.endpoint, self.bus, self.name, self.path = endpoint, bus, name, bus_path(bus, name)
        worker = f'{socket.gethostname().encode("ascii", "replace").decode()[:64]}:{os.getpid()}:{uuid.uuid4().hex[:6]}'
        self.lease_ms = to_ms("lease", lease)
        # The members that name this worker and its lease in each take and each extension.
        self.identity: Json = {"worker": worker, "leaseMs": self.lease_ms}
        self.period = min(1, self.lease_ms / 4000) or 1  # seconds between two extensions

    def post(
        self, connection: Connection, action: str, body: bytes, timeout: float = TIMEOUT
    ) -> Any:
        return connection.send(
            Request("POST", f"{self.path}/{action}", body, timeout=timeout)
        ).json()
