# SPDX-License-Identifier: LGPL-2.1-or-later
"""The settings and the worker that several scenarios share."""
import dataclasses


@dataclasses.dataclass
class Setup:
    words: tuple
    settings: dict
    is_quick: bool = False  # `make check-all` has time for it
    query: str = ""  # of the URL of the broker, on Headway


SETUPS = {
    "stock": Setup(("-c3",), {}, is_quick=True),
    # What guides recommend for long tasks, with one process, so that the order of tasks shows.
    "tuned": Setup(
        ("-c1", "-Qcelery,reports", "-E"),
        {
            "task_acks_late": True,
            "task_reject_on_worker_lost": True,
            "worker_prefetch_multiplier": 1,
            "task_track_started": True,
            "result_extended": True,
            "timezone": "Asia/Tokyo",
            "task_routes": {"application.report": {"queue": "reports"}},
            "accept_content": ["json", "pickle", "msgpack", "yaml"],
            "result_serializer": "pickle",
            "task_compression": "gzip",
            "result_chord_retry_interval": 0.1,
            "task_send_sent_event": True,
        },
        is_quick=True,
    ),
    "forgetful": Setup(("-c2",), {"task_ignore_result": True, "result_expires": 2}),
    "steps": Setup(
        ("-c1",),
        {
            "task_acks_late": True,
            "worker_prefetch_multiplier": 1,
            "task_default_priority": 5,
            "task_inherit_parent_priority": True,
            "broker_transport_options": {"priority_steps": list(range(10))},
        },
    ),
    "inheriting": Setup(("-c2",), {"task_inherit_parent_priority": True}),
    "serial": Setup(("-c1",), {}, query="?fair_by=none&bus=shop"),
    "local-time": Setup(
        ("-c1",), {"enable_utc": False, "timezone": "America/Los_Angeles", "task_protocol": 1}
    ),
    "rpc": Setup(("-c2",), {"result_backend": "rpc://"}),
    "gevent": Setup(("--pool=gevent", "-c100"), {}),
    "eventlet": Setup(("--pool=eventlet", "-c100"), {}),
    "beat": Setup(
        ("-c1", "--beat"),
        {
            "beat_schedule": {
                "tick": {"task": "application.note", "schedule": 0.5, "args": ["tick"]}
            }
        },
    ),
    "disturbed": Setup(("-c2",), {}),
    "shared-redis": Setup(
        ("-c2",),
        {
            "task_acks_late": True,
            "broker_transport_options": {"visibility_timeout": 1, "global_keyprefix": "shop:"},
        },
    ),
}
