# SPDX-License-Identifier: LGPL-2.1-or-later
"""The three buses of an application: where they are, and how they and their groups come to exist."""
from __future__ import annotations

import functools
import pathlib
import re
import shlex
import time
from typing import Any, Mapping, TypeVar

from .._calls import put_bus
from .._endpoint import Endpoint, default_address, parse_token
from .._pool import Pool
from .._protocol import Call, bus_path, carry_out, check_name, fetch, is_temporary, with_retries
from .._types import Error, Json, log
from ._names import to_group, to_task_pattern

T = TypeVar('T')

TIMEOUT = 10  # seconds for one request
QUEUE_MIB, RESULTS_MIB = 512, 128
ATTEMPTS = 20

# A publisher that sends many tasks at once looks for the group again after this many seconds, or after this multiple of
# the time that the last look took, which is longer in a cluster.
TRUST_MIN, TRUST_MAX, TRUST_FACTOR = 0.02, 5, 20


class Buses:
    """Threads share it, and it works after fork()."""

    def __init__(self, endpoint: Endpoint, name: str) -> None:
        self.endpoint, self.pool = endpoint, Pool(endpoint)
        self.tasks, self.control, self.results = (check_name('bus', f'{name}{suffix}') for suffix in ('', '.control', '.results'))
        self.trusted_until: dict[str, float] = {}  # by queue, in monotonic time
        self.has_control = False
        self.is_queue: bool | None = None  # the task bus at the last look

    def call(self, call: Call[T], retry_for: float = 0) -> T:
        return carry_out(with_retries(call, retry_for), self.pool.send)

    def fetch(self, method: str, target: str, body: Any = None, retry_for: float = 0) -> Any:
        return self.call(fetch(method, target, body, timeout=TIMEOUT), retry_for)

    def find(self, target: str, retry_for: float = 0) -> Json | None:
        """Returns None if the bus or group does not exist."""
        try:
            found: Json = self.fetch('GET', target, None, retry_for)
        except Error as error:
            if error.code not in ('session_not_found', 'no_such_group'):
                raise
            return None
        return found

    def _create(self, bus: str, options: Json, mebibytes: int, flags: str, retry_for: float = 0, method: str = 'PUT') -> None:
        """Falls back to the default size. A bus that somebody else has just created is good too."""
        for size in {'keepBytes': mebibytes << 20}, dict[str, int]():
            try:
                self.call(put_bus(bus, {'storage': 'persistent', **options, **size}, method, timeout=TIMEOUT), retry_for)
                if not size:
                    log.warning('bus "%s" has only the default size, because %d MiB could not be reserved; an administrator can run: '
                                'headway set %s --keep-bytes=%dM', bus, mebibytes, bus, mebibytes)
                return
            except Error as error:
                if error.code == 'bus_exists':
                    return
                if error.code == 'not_authorized' and not size:
                    error.args = (f'{error}; create it with: headway create {shlex.quote(bus)} {flags} --keep-bytes={mebibytes}M',)
                if is_temporary(error) or not size:
                    raise

    def create_results(self, keep_seconds: int, retry_for: float) -> None:
        self._create(self.results, {'keepSeconds': keep_seconds}, RESULTS_MIB, f'--storage=durable --keep-seconds={keep_seconds}',
                     retry_for)

    def find_control_position(self) -> str:
        """Returns the position after the last broadcast. Without permission to create the bus, the first publish does so."""
        try:
            bus = self.find(bus_path(self.control)) or self.fetch('PUT', bus_path(self.control), {'storage': 'memory'})
        except Error as error:
            if error.code not in ('not_authorized', 'bus_exists'):
                raise
            bus = self.find(bus_path(self.control))
        self.has_control = True
        return f'{bus["lastEventId"]}@{bus["epoch"][:8]}' if bus else '0'

    def find_group(self, queue: str) -> Json | None:
        return self.find(bus_path(self.tasks, to_group(queue)))

    def _check_tasks(self, bus: Json | None) -> None:
        is_queue = bus is None or bus.get('whenFull') == 'refuse'
        if bus is not None and not is_queue and self.is_queue is not False:
            log.warning('bus "%s" can drop tasks; to keep them all, run: headway set %s --storage=%s --when-full=refuse',
                        self.tasks, self.tasks, 'cluster' if bus['storage'] == 'cluster' else 'durable')
        self.is_queue = is_queue

    def _ensure_tasks(self) -> None:
        """A publish just after the bus was deleted creates it again, in memory."""
        bus = self.find(bus_path(self.tasks))
        if bus is None or (self.is_queue and bus['storage'] == 'memory'):
            self._create(self.tasks, {'whenFull': 'refuse'}, QUEUE_MIB, '--queue', method='PUT' if bus is None else 'PATCH')
            bus = None
        self._check_tasks(bus)

    def _create_group(self, queue: str) -> Json:
        """It starts now, or a group that was deleted would repeat all tasks that the bus still has."""
        group, pattern = to_group(queue), to_task_pattern(queue)
        try:
            self._ensure_tasks()
            options = {'topics': [pattern], 'by': 'topic', 'from': 'now', 'attempts': ATTEMPTS, 'retryMs': 1}
            created: Json = self.fetch('PUT', bus_path(self.tasks, group), options)
        except Error as error:
            if error.code == 'not_authorized':
                command = shlex.join(['headway', 'group', 'create', self.tasks, group, pattern, '--by=topic', '--from=now',
                                      f'--attempts={ATTEMPTS}', '--retry-delay=1ms'])
                error.args = (f'queue "{queue}" has no group: {error}; create the group with: {command}',)
            raise
        return created

    def ensure_group(self, queue: str) -> Json:
        """Returns its description."""
        began = time.monotonic()
        group = self.find_group(queue) or self._create_group(queue)
        pattern = to_task_pattern(queue)
        if not {'*', pattern} & set(group['topics'] or ['*']) or 'message' not in (group['types'] or ['message']):
            raise Error(f'group "{group["name"]}" of bus "{self.tasks}" would not get the tasks of queue "{queue}", which have the '
                        f'topics {pattern}; delete the group, or choose another bus in broker_transport_options', 'group_exists')
        self.trusted_until[queue] = began + min(max(TRUST_FACTOR * (time.monotonic() - began), TRUST_MIN), TRUST_MAX)
        if self.is_queue is None:
            self._check_tasks(self.find(bus_path(self.tasks)))
        return group

    def verify_group(self, queue: str) -> None:
        """Like ensure_group(), before each publish. A cluster without a leader cannot tell, but still accepts tasks."""
        if time.monotonic() < self.trusted_until.get(queue, 0):
            return
        try:
            self.ensure_group(queue)
        except Error as error:
            if error.status != 503 or queue not in self.trusted_until:
                raise
            self.trusted_until[queue] = time.monotonic() + TRUST_MAX


@functools.lru_cache(maxsize=32)
def _share(address: str, token: str, ca_file: str | None, name: str) -> Buses:
    return Buses(Endpoint(address, token, ca_file), name)


def find_buses(url: str | None, options: Mapping[str, Any]) -> Buses:
    """`url` is what Celery and kombu leave of "headway+http://HOST:PORT". All their objects share the connections."""
    if not url or re.fullmatch(r'(headway://)?(localhost)?/*', url):
        url = default_address()
    elif url.startswith('headway://'):
        raise ValueError('the URL headway:// takes no host; write headway+http://HOST:PORT or headway+https://HOST:PORT')
    if 'token' in options:
        raise ValueError('"celery inspect stats" would show the option token; use token_file or HEADWAY_TOKEN')
    token = None
    if options.get('token_file') is not None:
        try:
            token = pathlib.Path(options['token_file']).expanduser().read_bytes()
        except OSError as error:
            raise ValueError(f'cannot read the token_file: {error}') from None
    return _share(url, parse_token(token), options.get('ca_file'), options.get('bus') or 'celery')
