# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads the options for the order of tasks, and warns of Redis settings that have no effect."""
from __future__ import annotations

import bisect
from typing import Any, Mapping

from .._types import warn_once

PRIORITY_MAX = 9
REDIS_STEPS = 0, 3, 6, 9

_OWN_OPTIONS = "bus", "token_file", "ca_file"
_CONNECTIONS = "Headway manages its connections itself, and gives up on a request after 10 s"
_ONE_URL = "Headway takes one URL; put a load balancer before the machines of a cluster"
_TLS = "use a URL with headway+https://, and the transport option ca_file"
_LEASES = "workers extend their leases, and the tasks of a killed one return within 30 s"
_TOKEN = "use the transport option token_file, or HEADWAY_TOKEN"

_IGNORED_OPTIONS = {
    "global_keyprefix": (
        'to keep applications apart, give each its own "bus" in broker_transport_options'
    ),
    "queue_order_strategy": "queues take turns, and the priority of a task counts within its queue",
    **dict.fromkeys(["visibility_timeout", "ack_emulation", "unacked_restore_limit"], _LEASES),
    **dict.fromkeys(["master_name", "sentinel_kwargs", "min_other_sentinels"], _ONE_URL),
    **dict.fromkeys(
        [
            "max_connections",
            "socket_timeout",
            "socket_connect_timeout",
            "socket_keepalive",
            "socket_keepalive_options",
            "health_check_interval",
            "retry_on_timeout",
        ],
        _CONNECTIONS,
    ),
    "credential_provider": _TOKEN,
}
_IGNORED_RESULT_OPTIONS = {
    **_IGNORED_OPTIONS,
    **dict.fromkeys(_OWN_OPTIONS, "the backend reads it from broker_transport_options"),
    "retry_policy": "a worker retries until headwayd is back, and any other process for 30 s",
}
_IGNORED_SETTINGS = {
    **dict.fromkeys(["broker_use_ssl", "redis_backend_use_ssl"], _TLS),
    **dict.fromkeys(["redis_username", "redis_password"], _TOKEN),
    **dict.fromkeys(
        ["redis_host", "redis_port", "redis_db"],
        'the URL names the headwayd, and the transport option "bus" the application',
    ),
    **dict.fromkeys(
        [
            "redis_max_connections",
            "redis_socket_connect_timeout",
            "redis_socket_keepalive",
            "redis_retry_on_timeout",
            "redis_backend_health_check_interval",
            "redis_socket_timeout",
        ],
        _CONNECTIONS,
    ),
}
# These values get no warning: they are the defaults, so the application need not have set them.
_WITHOUT_EFFECT = {"queue_order_strategy": "round_robin", "redis_socket_timeout": 120}


def _warn(values: Any, advice: Mapping[str, str], place: str) -> None:
    for name, text in advice.items():
        if (value := values.get(name)) and value != _WITHOUT_EFFECT.get(name):
            warn_once(f"{name}{place} has no effect on Headway: {text}")


def warn_of_broker_settings(options: Mapping[str, Any], ssl: object) -> None:
    _warn(options, _IGNORED_OPTIONS, " in broker_transport_options")
    _warn({"broker_use_ssl": ssl}, _IGNORED_SETTINGS, "")


def warn_of_backend_settings(conf: Any) -> None:
    _warn(
        conf.get("result_backend_transport_options") or {},
        _IGNORED_RESULT_OPTIONS,
        " in result_backend_transport_options",
    )
    _warn(
        conf,
        {name: text for name, text in _IGNORED_SETTINGS.items() if name.startswith("redis")},
        "",
    )


class Ordering:
    """The options that decide which task starts next."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        self.fair_by: str | None = options.get("fair_by", "tenant")
        if self.fair_by is not None and not isinstance(self.fair_by, str):
            raise ValueError(f"fair_by is {self.fair_by!r}; expected the name of a header, or None")
        self.direction = str(options.get("priority_direction") or "redis").lower()
        if self.direction not in ("redis", "rabbitmq"):
            raise ValueError(
                f'priority_direction is {options["priority_direction"]!r}; '
                'expected "redis" or "rabbitmq"'
            )
        default = REDIS_STEPS if self.direction == "redis" else range(PRIORITY_MAX + 1)
        try:
            self.steps = sorted(int(step) for step in options.get("priority_steps") or default)
        except (TypeError, ValueError):
            warn_once(
                f'priority_steps is {options["priority_steps"]!r} and is ignored; '
                "expected a list of numbers from 0 to 9"
            )
            self.steps = list(default)

    def to_job_priority(self, priority: Any) -> int:
        """Converts the priority of a Celery task to the priority of a Headway job.

        As on Redis, a value that is no number counts as 0, and one below all steps as the last
        step.
        """
        try:
            number = max(int(priority), 0)
        except (TypeError, ValueError):
            number = 0
        if number > PRIORITY_MAX and self.direction == "rabbitmq":
            warn_once(f"a priority above {PRIORITY_MAX} counts as {PRIORITY_MAX}")
        step = min(
            max(self.steps[bisect.bisect(self.steps, min(number, PRIORITY_MAX)) - 1], 0),
            PRIORITY_MAX,
        )
        return -step if self.direction == "redis" else step
