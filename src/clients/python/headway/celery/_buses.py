# SPDX-License-Identifier: LGPL-2.1-or-later
"""Sends the requests of a Celery application, and creates its buses and groups on demand.

An application named NAME has five buses: NAME for tasks, NAME.control for broadcasts, NAME.results,
NAME.chords and NAME.revoked.
"""
from __future__ import annotations

import contextlib
import dataclasses
import functools
import mmap
import os
import pathlib
import re
import shlex
import time
from typing import Any, Iterable, Iterator, Mapping, TypeVar

from .. import _calls
from .._endpoint import UNIX_SCHEME, Endpoint, default_address, parse_token
from .._keeper import Keeper
from .._pool import Pool
from .._protocol import (
    Answer,
    Call,
    Request,
    bus_path,
    carry_out,
    check_name,
    fetch,
    is_temporary,
    with_query,
    with_retries,
)
from .._types import Error, Json, log, warn_once
from ._names import to_group, to_task_pattern
from ._outages import worker_life
from ._urls import explain_database, merge_options, split_url

T = TypeVar("T")

TOKEN_FILE_MAX = 1 << 20  # bytes
SYSTEM_SOCKET = "/run/headway/http.sock"
# the error codes for a missing bus or group
MISSING = "closed", "session_not_found", "no_such_group"
TIMEOUT = 10  # seconds for one request
RETRY_FOR = 30  # seconds for which a request is retried outside a worker, as in Client
QUEUE_MIB, RESULTS_MIB, RESULTS_MIN_MIB, CHORDS_MIB = 512, 384, 128, 128
CROWDED_MIB = 1536  # half of what the default store can reserve
DEFAULT_BUS_MIB = 32  # a bus of this size reserves no room in the store
REVOKED_SECONDS = 366 * 24 * 3600
ATTEMPTS = 20
GROUPS_MAX = 256
PATTERNS_MAX, PATTERN_BYTES_MAX = 64, 4000  # in one URL

# A publisher that sends many tasks at once caches the description of their group. The cache is
# valid for TRUST_FACTOR times as long as the lookup took, which is longer in a cluster, but at
# least TRUST_MIN and at most TRUST_MAX seconds.
TRUST_MIN, TRUST_MAX, TRUST_FACTOR = 0.02, 5, 20


def in_batches(patterns: Iterable[str]) -> Iterator[list[str]]:
    """Splits topic patterns into lists that each fit into the URL of one request."""
    batch, size = list[str](), 0
    for pattern in patterns:
        cost = len(with_query("", {"topic": pattern}))
        if len(batch) == PATTERNS_MAX or size + cost > PATTERN_BYTES_MAX:
            yield batch
            batch, size = [], 0
        batch.append(pattern)
        size += cost
    if batch:
        yield batch


@dataclasses.dataclass(frozen=True)
class _Plan:
    """How a bus is created."""

    options: Json
    flags: tuple[str, ...]  # the same options, as flags of `headway create`
    mebibytes: tuple[int, ...]  # the sizes to try before the default one


@dataclasses.dataclass(frozen=True)
class _Look:
    """A cache entry for a bus or group. `description` is None if that is missing or unusable."""

    description: Json | None
    valid_until: float  # monotonic


def _plan_history(keep_seconds: int, *mebibytes: int) -> _Plan:
    return _Plan(
        {"keepSeconds": keep_seconds},
        ("--storage=durable", *([f"--keep-seconds={keep_seconds}"] if keep_seconds else [])),
        mebibytes,
    )


@functools.lru_cache(maxsize=256)
def _share_byte(_purpose: str, _address: str) -> mmap.mmap:
    """Returns a byte of shared memory for `reached` or `chosen` of an Endpoint.

    All parts of an application get the same byte, so that they count as one client. So do the
    processes of a pool, which Celery forks before it connects.
    """
    return mmap.mmap(-1, 1)


class Buses:
    """Makes the requests of one application, and creates its buses and groups on demand.

    An instance can be shared by threads, and keeps working after fork().
    """

    def __init__(self, address: str | None, token: str, ca_file: str | None, name: str) -> None:
        """Uses the headwayd at `address`, or the user's own if that is None."""
        self.endpoint, self.is_users = Endpoint(address, token, ca_file), address is None
        self.endpoint.reached = _share_byte("reached", self.endpoint.address)
        self.endpoint.chosen = _share_byte("chosen", self.endpoint.address)
        self.pool = Pool(self.endpoint)
        self.settings = lambda: (self.endpoint.address, token, ca_file)
        self.tasks, self.control, self.results, self.chords, self.revoked = (
            check_name("bus", f"{name}{suffix}")
            for suffix in ("", ".control", ".results", ".chords", ".revoked")
        )
        self.groups: dict[str, _Look] = {}  # by queue
        self.looks: dict[str, _Look] = {}  # by bus
        self.has_control = False
        self.is_queue: bool | None = None  # whether the task bus was a queue when last checked
        # Set only in a worker whose tasks can block the threads that extend leases.
        self.keeper: Keeper | None = None

    # Requests

    def _send_once(self, request: Request) -> Answer:
        try:
            return self.pool.send(request)
        except Error as error:
            if (
                self.is_users
                and error.status is None
                and not error.in_doubt
                and os.path.exists(SYSTEM_SOCKET)
            ):
                error.args = (
                    f"{error}; headway:// is the headwayd of your user, "
                    "and headway://system the system instance, which runs",
                )
            # A final number as in Redis's "/0" may be a proxy's path prefix or the name of a
            # socket. Such an address is therefore tried, and the hint is added only if it fails.
            is_unreachable = error.status is None and not self.endpoint.reached[0]
            if is_unreachable or (error.status == 404 and error.code not in MISSING):
                error.args = (f"{error}{explain_database(self.endpoint.address)}",)
            raise

    def send(self, request: Request) -> Answer:
        if request.is_long_poll or not worker_life.is_patient():
            return self._send_once(request)
        return worker_life.outlast(lambda: self._send_once(request))

    def call(self, call: Call[T], retry_for: float = 0) -> T:
        return carry_out(
            with_retries(call, 0 if retry_for and worker_life.is_patient() else retry_for),
            self.send,
        )

    def fetch(self, method: str, target: str, body: Any = None, retry_for: float = 0) -> Any:
        return self.call(fetch(method, target, body, timeout=TIMEOUT), retry_for)

    def find(self, target: str, retry_for: float = 0) -> Json | None:
        """Returns the answer to a GET request, or None if the bus or group does not exist."""
        try:
            found: Json = self.fetch("GET", target, None, retry_for)
        except Error as error:
            if error.code not in ("session_not_found", "no_such_group"):
                raise
            return None
        return found

    def read_page(self, bus: str, retry_for: float = 0, **parameters: Any) -> Json | None:
        return self.find(with_query(f"{bus_path(bus)}/log", parameters), retry_for)

    def read_pages(
        self, bus: str, topics: list[str], after: str | None = None, **selection: Any
    ) -> Iterator[Json]:
        while page := self.read_page(bus, RETRY_FOR, topic=topics, after=after, **selection):
            yield page
            if not page["more"]:
                break
            after = page["next"]

    def publish(self, bus: str, topic: str, data: Any, type: str | None = None) -> None:
        self.call(_calls.publish(bus, topic, data, type=type), RETRY_FOR)

    def publish_all(self, bus: str, events: list[tuple[str, Any]]) -> None:
        self.call(_calls.publish_many(bus, events), RETRY_FOR)

    def check_version(self) -> None:
        version = self.fetch("GET", "/capabilities")["server"]["version"]
        if tuple(map(int, re.findall("[0-9]+", version))) < (0, 10):
            raise Error(
                f"headwayd {version} is too old for this package, which needs 0.10 or later; "
                "upgrade and restart headwayd",
                "not_supported",
            )

    def find_size_limit(self) -> int:
        return int(self.fetch("GET", "/capabilities", None, RETRY_FOR)["limits"]["eventMaxBytes"])

    def explain_size(self, what: str, size: int, error: Error) -> str:
        """Returns the error message for a publish that was refused with the status 413.

        The cause need not be event-max-bytes: a proxy, a rate limit or a small queue gives the same
        status.
        """
        limit = self.find_size_limit()
        cause = (
            f"the limit is {limit} bytes (event-max-bytes), which is a setting of headwayd"
            if size > limit
            else error
        )
        return (
            f"the {what} is too large for Headway, with {size} bytes even when compressed; {cause}"
        )

    def to_command(self, *words: str) -> str:
        return shlex.join(
            [
                "headway",
                *(["--system"] if self.endpoint.socket_path == SYSTEM_SOCKET else []),
                *words,
            ]
        )

    # Buses

    def _create(self, bus: str, plan: _Plan, retry_for: float = 0) -> None:
        """Creates a bus with the first size of `plan` that headwayd grants.

        It is not an error if another process has just created the bus.
        """
        size_flags = [f"--keep-bytes={size}M" for size in plan.mebibytes[:1]]
        for size in *plan.mebibytes, None:
            options: Json = {"storage": "persistent", **plan.options}
            options.update({} if size is None else {"keepBytes": size << 20})
            try:
                self.fetch("PUT", bus_path(bus), options, retry_for)
                if size is None and plan.mebibytes:
                    log.warning(
                        'bus "%s" has the default keep-bytes, because %d MiB could not be reserved; '
                        "an administrator can run: %s",
                        bus,
                        plan.mebibytes[-1],
                        self.to_command("set", bus, *size_flags),
                    )
                return
            except Error as error:
                if error.code == "bus_exists":
                    return
                if error.code == "not_authorized" and size is None:
                    error.args = (
                        f"{error}; create it with: "
                        f'{self.to_command("create", bus, *plan.flags, *size_flags)}',
                    )
                if is_temporary(error) or size is None:
                    raise

    def _limit_sizes(self, bus: str, mebibytes: int) -> list[int]:
        """Returns [mebibytes], or an empty list if much of the store is already reserved.

        Large reservations for results and chords could otherwise leave no room for the queues of
        further applications.
        """
        with contextlib.suppress(Error):
            sizes = [
                each["keepBytes"] >> 20
                for each in self.fetch("GET", "/bus")
                if each["storage"] == "durable"
            ]
            if sum(size for size in sizes if size > DEFAULT_BUS_MIB) >= CROWDED_MIB:
                warn_once(
                    f'bus "{bus}" gets less than {mebibytes} MiB, '
                    "to leave room for other applications; an administrator can run: "
                    f'{self.to_command("set", bus, f"--keep-bytes={mebibytes}M")}'
                )
                return []
        return [mebibytes]

    def create_results(self, keep_seconds: int, retry_for: float) -> None:
        self._create(
            self.results,
            _plan_history(
                keep_seconds, *self._limit_sizes(self.results, RESULTS_MIB), RESULTS_MIN_MIB
            ),
            retry_for,
        )

    @contextlib.contextmanager
    def using_optional(self, bus: str) -> Iterator[None]:
        """Turns a permanent error of the chord bus or the revocation bus into a warning.

        The rest of the block is skipped. These two buses are optional: Celery works without them,
        with weaker guarantees.
        """
        try:
            yield
        except Error as error:
            if is_temporary(error):
                raise
            self.looks[bus] = _Look(None, time.monotonic() + TRUST_MAX)
            effect = (
                "a chord depends on the stored results of its tasks, and hangs if one has expired"
                if bus == self.chords
                else "a delayed task that was revoked runs if all workers restart before it is due"
            )
            warn_once(f'without bus "{bus}", {effect}: {error}')

    def has_cluster(self) -> bool:
        return "cluster" in self.fetch("GET", "/capabilities")["features"]

    def is_in_cluster(self, optional_bus: str, retry_for: float = 0) -> bool | None:
        """Returns whether an optional bus has to be a cluster bus, or None if that is unknown.

        The chord bus needs the same kind of storage as the results bus, and the revocation bus the
        same as the task bus. A caller that only revokes may have no permission on the task bus, so
        the control bus is tried next.
        """
        for bus in [self.results] if optional_bus == self.chords else [self.tasks, self.control]:
            try:
                if (description := self.describe(bus, retry_for)) is not None:
                    return bool(description["storage"] == "cluster")
            except Error as error:
                if is_temporary(error):
                    raise
        return None

    def _create_optional(self, bus: str) -> None:
        plan = (
            _plan_history(0, *self._limit_sizes(bus, CHORDS_MIB))
            if bus == self.chords
            else _plan_history(REVOKED_SECONDS)
        )
        if self.is_in_cluster(bus, RETRY_FOR):
            plan = _Plan(
                {**plan.options, "storage": "cluster"},
                ("--storage=cluster", *plan.flags[1:]),
                plan.mebibytes,
            )
        self._create(bus, plan, RETRY_FOR)

    def ensure_optional(self, bus: str, is_fresh: bool = False) -> Json | None:
        """Returns the description of the chord bus or revocation bus, or None if it is unusable.

        A missing bus is created here, because a publish would create it only in memory. With
        `is_fresh`, the cache is used only if it says that the bus is unusable.
        """
        look = self.looks.get(bus)
        if (
            look is None
            or time.monotonic() >= look.valid_until
            or (is_fresh and look.description is not None)
        ):
            with self.using_optional(bus):
                if (description := self.find(bus_path(bus), RETRY_FOR)) is None:
                    self._create_optional(bus)
                    description = self.fetch("GET", bus_path(bus), None, RETRY_FOR)
                self.looks[bus] = _Look(description, time.monotonic() + TRUST_MAX)
        return self.looks[bus].description

    def find_control_position(self) -> str:
        """Returns the position after the last broadcast, and creates the control bus if need be.

        If this caller may not create the bus, the first publish creates it.
        """
        try:
            bus = self.find(bus_path(self.control)) or self.fetch(
                "PUT", bus_path(self.control), {"storage": "memory"}
            )
        except Error as error:
            if error.code not in ("not_authorized", "bus_exists"):
                raise
            bus = self.find(bus_path(self.control))
        self.has_control = True
        return _calls.to_position(bus) if bus else "0"

    def describe(self, bus: str, retry_for: float = 0) -> Json | None:
        if (look := self.looks.get(bus)) is None or time.monotonic() >= look.valid_until:
            look = self.looks[bus] = _Look(
                self.find(bus_path(bus), retry_for), time.monotonic() + TRUST_MIN
            )
        return look.description

    def _check_tasks(self, bus: Json | None) -> None:
        """Warns once if the task bus can drop tasks. A `bus` of None counts as a queue."""
        is_queue = bus is None or bus.get("whenFull") == "refuse"
        if bus is not None and not is_queue and self.is_queue is not False:
            storage = "cluster" if bus["storage"] == "cluster" else "durable"
            log.warning(
                'bus "%s" can drop tasks; to keep them all, run: %s',
                self.tasks,
                self.to_command("set", self.tasks, f"--storage={storage}", "--when-full=refuse"),
            )
        self.is_queue = is_queue

    def _ensure_tasks(self) -> None:
        """Creates the task bus if it is missing."""
        bus = self.find(bus_path(self.tasks))
        if bus is None:
            self._create(self.tasks, _Plan({"whenFull": "refuse"}, ("--queue",), (QUEUE_MIB,)))
        self._check_tasks(bus)

    # Groups

    def find_group(self, queue: str) -> Json | None:
        return self.find(bus_path(self.tasks, to_group(queue)))

    def _create_group(self, queue: str) -> Json:
        """Creates the group of `queue`, and returns its description.

        The group starts with the next event. Otherwise a group that replaces a deleted one would
        repeat all tasks that the bus still has.
        """
        group, pattern = to_group(queue), to_task_pattern(queue)
        try:
            self._ensure_tasks()
            options = {
                "topics": [pattern],
                "by": "topic",
                "from": "now",
                "attempts": ATTEMPTS,
                "retryMs": 1,
            }
            created: Json = self.fetch("PUT", bus_path(self.tasks, group), options)
        except Error as error:
            if error.code == "not_authorized":
                command = self.to_command(
                    "group",
                    "create",
                    self.tasks,
                    group,
                    pattern,
                    "--by=topic",
                    "--from=now",
                    f"--attempts={ATTEMPTS}",
                    "--retry-delay=1ms",
                )
                error.args = (
                    f'queue "{queue}" has no group: {error}; create the group with: {command}',
                )
            elif error.code == "quota_exceeded" and not is_temporary(error):
                advice = (
                    'lower the keep-bytes of other buses with "headway set"'
                    if "keep-bytes" in str(error)
                    else "use fewer queues, or delete the groups of unused ones"
                )
                error.args = (f'queue "{queue}" cannot get a group: {error}; {advice}',)
            raise
        return created

    def ensure_group(self, queue: str) -> Json:
        """Returns the description of the group of `queue`, which is created if it is missing."""
        began = time.monotonic()
        group = self.find_group(queue) or self._create_group(queue)
        pattern = to_task_pattern(queue)
        if not {"*", pattern} & set(group["topics"] or ["*"]) or "message" not in (
            group["types"] or ["message"]
        ):
            raise Error(
                f'group "{group["name"]}" of bus "{self.tasks}" would not get the tasks of queue '
                f'"{queue}", which have the '
                f"topics {pattern}; delete the group, "
                "or choose another bus in broker_transport_options",
                "group_exists",
            )
        self.groups[queue] = _Look(
            group, began + min(max(TRUST_FACTOR * (time.monotonic() - began), TRUST_MIN), TRUST_MAX)
        )
        if self.is_queue is None:
            self._check_tasks(self.find(bus_path(self.tasks)))
        return group

    def verify_group(self, queue: str) -> Json:
        """Like ensure_group(), but briefly cached, because it is called before each publish.

        A cluster without a leader cannot describe the group but still accepts tasks, so the last
        description is used then.
        """
        look = self.groups.get(queue)
        try:
            if look is None or time.monotonic() >= look.valid_until:
                return self.ensure_group(queue)
        except Error as error:
            if error.status != 503 or look is None:
                raise
            self.groups[queue] = _Look(look.description, time.monotonic() + TRUST_MAX)
        assert look.description is not None
        return look.description


@functools.lru_cache(maxsize=32)
def _share(address: str, is_users: bool, token: str, ca_file: str | None, name: str) -> Buses:
    return Buses(None if is_users else address, token, ca_file, name)


def find_buses(url: str | None, options: Mapping[str, Any]) -> Buses:
    """Returns the Buses for a URL and the transport options.

    `url` may lack the prefix "headway+", which Celery and kombu remove. Callers with the same
    settings get the same instance, and so share its connections.
    """
    url, options = split_url(url)[0], merge_options(url, options)
    named = re.fullmatch(r"headway(?:\.celery\.\w+)?://(.*?)/*|(localhost)?/*", url)
    host = named and (named[1] or "localhost")
    if host not in (None, "localhost", "system"):
        raise ValueError(
            'the URL headway:// takes no host but "system"; '
            f"write headway+http://HOST:PORT or headway+https://HOST:PORT{explain_database(url)}"
        )
    address = (
        default_address()
        if host == "localhost"
        else UNIX_SCHEME + SYSTEM_SOCKET
        if host == "system"
        else url
    )
    if "token" in options:
        raise ValueError(
            '"celery inspect stats" would show the option token; use token_file or HEADWAY_TOKEN'
        )
    token = None
    if options.get("token_file") is not None:
        try:
            with pathlib.Path(options["token_file"]).expanduser().open("rb") as file:
                token = file.read(TOKEN_FILE_MAX + 1)
            if len(token) > TOKEN_FILE_MAX:
                raise OSError(f"{file.name} is larger than 1 MiB; check that it is the right file")
        except OSError as error:
            raise ValueError(f"cannot read the token_file: {error}") from None
    ca_file = None if options.get("ca_file") is None else os.fspath(options["ca_file"])
    return _share(
        address,
        host == "localhost" and not os.environ.get("HEADWAY_ADDRESS"),
        parse_token(token),
        ca_file,
        options.get("bus") or "celery",
    )
