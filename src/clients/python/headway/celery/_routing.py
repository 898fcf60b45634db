# SPDX-License-Identifier: LGPL-2.1-or-later
"""Emulates the exchanges and bindings of AMQP, which headwayd does not have.

A queue is *transient* if it is exclusive, is deleted with its consumer, or carries Celery's commands
or events. Any other queue is *lasting*. The publisher decides which lasting queues get a message,
from the bindings that it knows. It does not need to know the transient queues, because each of them
subscribes to its exchanges on the control bus.
"""
from __future__ import annotations

import collections
import re
from typing import Any

from .._types import Error
from ._names import is_routed, to_broadcast_pattern
from ._private import list_apps
from ._urls import find_broker_options

Binding = tuple[str, str]  # a routing key or pattern, and a queue


def is_for_control(queue: str) -> bool:
    """Returns whether `queue` is one of Celery's queues for commands, their replies or events.

    With control_queue_durable or event_queue_durable, only the name tells them from task queues.
    Task queues may begin with a custom event_queue_prefix too, so that counts only before a UUID.
    """
    if queue.endswith(".pidbox") or queue.startswith("celeryev."):
        return True
    match = re.fullmatch(r"(.+)\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", queue)
    return match is not None and any(
        app.configured and app.conf.event_queue_prefix == match[1] for app in list_apps()
    )


class Routes:
    """The exchanges, queues and bindings that one connection knows."""

    def __init__(self, bus: str) -> None:
        self.bus = bus
        self.kinds: dict[str, str] = {}  # the type of each exchange
        self.bindings: dict[str, set[Binding]] = collections.defaultdict(set)  # by exchange
        self.is_transient: dict[str, bool] = {}  # by queue
        self.has_settings = False

    def _add_settings(self) -> None:
        """Adds the bindings from the task_queues of every application that uses this bus.

        A publisher declares at most one of its task_queues, and kombu does not tell a transport
        about the application.
        """
        for app in list_apps():
            if (
                app.configured
                and str(app.conf.broker_write_url).startswith("headway")
                and (find_broker_options(app.conf).get("bus") or "celery") == self.bus
            ):
                for queue in list(app.amqp.queues.values()):
                    self.is_transient.setdefault(queue.name, queue.auto_delete or queue.exclusive)
                    for binding in (queue, *queue.bindings):
                        if binding.exchange and binding.exchange.name:
                            self.kinds.setdefault(binding.exchange.name, binding.exchange.type)
                            self.bindings[binding.exchange.name].add(
                                (binding.routing_key or "", queue.name)
                            )
        self.has_settings = True

    def find(self, exchange: str, key: str, is_task: bool) -> tuple[list[str], bool]:
        """Returns the lasting queues that get a message, and whether it is also broadcast."""
        if not exchange:
            is_transient = self.is_transient.get(key, not is_task)
            return [] if is_transient else [key], is_transient
        if not self.has_settings:
            self._add_settings()
        kind = self.kinds.get(exchange, "direct")
        queues = {
            queue
            for binding, queue in self.bindings.get(exchange, ())
            if is_routed(kind, binding, key)
        }
        if is_task and not queues:
            raise Error(
                f'no queue is bound to the exchange "{exchange}" with the routing key "{key}", '
                "so the task would be lost; "
                "add its queue to task_queues of the publisher",
                "not_found",
            )
        lasting = sorted(queue for queue in queues if not self.is_transient.get(queue))
        return lasting, not is_task or len(lasting) < len(queues)

    def remove(self, queue: str) -> None:
        self.is_transient.pop(queue, None)
        for bindings in self.bindings.values():
            bindings -= {binding for binding in bindings if binding[1] == queue}


class Filter:
    """Selects the broadcasts for a transient queue.

    headwayd makes a rough selection by `patterns`, and calling the filter makes the exact one.
    """

    def __init__(self, routes: Routes, queue: str) -> None:
        self.bindings = [
            (exchange, routes.kinds.get(exchange, "direct"), key)
            for exchange, bindings in routes.bindings.items()
            for key, name in bindings
            if name == queue
        ]
        self.bindings.append(("", "direct", queue))
        self.patterns = sorted({to_broadcast_pattern(*binding) for binding in self.bindings})

    def __call__(self, data: Any) -> bool:
        try:
            info = data["properties"]["delivery_info"]
            return any(
                exchange == info["exchange"] and is_routed(kind, key, info["routing_key"])
                for exchange, kind, key in self.bindings
            )
        except (LookupError, TypeError):
            return False
