# SPDX-License-Identifier: LGPL-2.1-or-later
"""Connections to headwayd, on httpx.

Each Connection is an httpx transport that one caller uses at a time. The pool of httpx is not shared, because older
versions of it are not safe for threads, and because a worker must be able to interrupt one particular request.
"""
from __future__ import annotations

import asyncio
import contextlib
import functools
import ipaddress
import os
import re
import socket
import ssl
import time
import urllib.request
from typing import Any, AsyncIterator, Callable, Generic, Iterator, TypeVar

import httpx

from ._protocol import Answer, Call, Request, to_error
from ._types import Error

T = TypeVar('T')

UNIX_SCHEME = 'http+unix:'
IDLE_MAX = 25  # seconds; headwayd closes an idle connection after 30
CONNECT_TIMEOUT = 10
POOL_MAX = 64

_parse_url = functools.lru_cache(256)(httpx.URL)


def default_address() -> str:
    """Without XDG_RUNTIME_DIR, headwayd falls back to the cache directory, as GLib does."""
    folder = os.environ.get('XDG_RUNTIME_DIR') or os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache')
    return os.environ.get('HEADWAY_ADDRESS') or UNIX_SCHEME + os.path.abspath(os.path.join(folder, 'headway/http.sock'))


def _find_proxy(url: httpx.URL) -> httpx.Proxy | None:
    with contextlib.suppress(ValueError):
        if url.host == 'localhost' or ipaddress.ip_address(url.host).is_loopback:
            return None
    proxies = urllib.request.getproxies()
    proxy = proxies.get(url.scheme) or proxies.get('all')
    if not proxy or urllib.request.proxy_bypass(url.netloc.decode()):
        return None
    return httpx.Proxy(proxy if '://' in proxy else f'http://{proxy}')


class Endpoint:
    """Where headwayd is and how to authenticate to it. It never changes, so threads can share it."""

    def __init__(self, address: str | None, token: str | None, ca_file: str | os.PathLike[str] | None) -> None:
        self.address = default_address() if address is None else address
        path = self.address.removeprefix(UNIX_SCHEME) if self.address.startswith(UNIX_SCHEME + '/') else None
        self.base = 'http://localhost' if path else self.address.rstrip('/')
        url = None
        if re.fullmatch(r'https?://[^\s/?#@]+(/[^\s?#]*)?', self.base):
            with contextlib.suppress(httpx.InvalidURL, ValueError):
                url = httpx.URL(self.base)
        if url is None or not url.host or (url.port or 0) > 65535:
            shown = re.sub(r'//.*@', '//…@', self.address)
            raise ValueError(f'invalid address {shown!r}; expected http://HOST:PORT, https://HOST:PORT or http+unix:/PATH')

        self.headers = {'Content-Type': 'application/json'}
        if token := (os.environ.get('HEADWAY_TOKEN', '') if token is None else token).strip():
            if not re.fullmatch(r'[!-~]+', token):
                raise ValueError('invalid token; expected printable ASCII characters without spaces')
            self.headers['Authorization'] = f'Bearer {token}'

        try:
            # Without a context, httpx would load all certificate authorities for each connection, even a plain one.
            trust = ssl.create_default_context(cafile=ca_file) if url.scheme == 'https' else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        except OSError as error:
            raise ValueError(f'cannot use the CA file {ca_file}: {error}') from error
        self.options: dict[str, Any] = {'verify': trust, 'uds': path, 'proxy': _find_proxy(url),
                                        'limits': httpx.Limits(max_connections=1, keepalive_expiry=IDLE_MAX)}

    def build(self, request: Request, **extensions: Any) -> httpx.Request:
        timeouts = {'connect': min(request.timeout, CONNECT_TIMEOUT), 'read': request.timeout, 'write': request.timeout}
        return httpx.Request(request.method, _parse_url(self.base + request.target), content=request.body,
                             headers={**self.headers, **request.headers}, extensions={'timeout': timeouts, **extensions})

    @contextlib.contextmanager
    def translating(self) -> Iterator[None]:
        try:
            yield
        except (httpx.RequestError, ssl.SSLError) as cause:
            text = str(cause) or type(cause).__name__
            if 'CERTIFICATE_VERIFY_FAILED' in text:
                raise Error(f'cannot trust {self.address}: {text}; for a private authority, pass ca_file or set SSL_CERT_FILE',
                            'untrusted') from cause
            was_sent = not isinstance(cause, (httpx.ConnectError, httpx.ConnectTimeout, httpx.ProxyError))
            error = Error(f'{"no answer from" if was_sent else "cannot connect to"} headwayd at {self.address}: {text}', 'unavailable')
            error.in_doubt = was_sent
            raise error from cause


def _check(response: httpx.Response, body: bytes) -> Answer:
    answer = Answer(response.status_code, response.headers, body)
    if not response.is_success:
        raise to_error(answer)
    return answer


class Connection:
    """It connects when it is used, and again after it was lost."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.endpoint = endpoint
        self.transport = httpx.HTTPTransport(**endpoint.options)
        self.socket: socket.socket | None = None

    def _trace(self, step: str, info: dict[str, Any]) -> None:
        if step.endswith(('.connect_tcp.complete', '.connect_unix_socket.complete', '.start_tls.complete')):
            self.socket = opened = info['return_value'].get_extra_info('socket')
            # Older versions leave Nagle's algorithm on, which holds back the body of each request for 40 ms.
            if opened.family != socket.AF_UNIX:
                with contextlib.suppress(OSError):
                    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    @contextlib.contextmanager
    def open(self, request: Request) -> Iterator[httpx.Response]:
        with self.endpoint.translating():
            response = self.transport.handle_request(self.endpoint.build(request, trace=self._trace))
            try:
                if not response.is_success:
                    _check(response, response.read())
                yield response
            finally:
                response.close()

    def send(self, request: Request) -> Answer:
        with self.open(request) as response:
            return _check(response, response.read())

    def run(self, call: Call[T]) -> T:
        try:
            step = next(call)
            while True:
                if not isinstance(step, Request):
                    time.sleep(step)
                    step = next(call)
                    continue
                try:
                    answer = self.send(step)
                except Error as error:
                    step = call.throw(error)
                else:
                    step = call.send(answer)
        except StopIteration as end:
            result: T = end.value
            return result

    def shut_down(self, how: int) -> None:
        """Interrupts the request of another thread."""
        if self.socket is not None:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self.socket, how)  # the method of a TLS socket would also stop decrypting


class AsyncConnection:
    """Like Connection, for asyncio."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.endpoint = endpoint
        self.transport = httpx.AsyncHTTPTransport(**endpoint.options)

    @contextlib.asynccontextmanager
    async def open(self, request: Request) -> AsyncIterator[httpx.Response]:
        with self.endpoint.translating():
            try:
                response = await self.transport.handle_async_request(self.endpoint.build(request))
            except Exception as error:
                # Older versions let the errors of their network library through if a TLS handshake is cut off.
                if type(error).__module__.startswith('anyio'):
                    raise httpx.ReadError(type(error).__name__) from error
                raise
            try:
                if not response.is_success:
                    _check(response, await response.aread())
                yield response
            finally:
                await response.aclose()

    async def send(self, request: Request) -> Answer:
        async with self.open(request) as response:
            return _check(response, await response.aread())

    async def run(self, call: Call[T]) -> T:
        try:
            step = next(call)
            while True:
                if not isinstance(step, Request):
                    await asyncio.sleep(step)
                    step = next(call)
                    continue
                try:
                    answer = await self.send(step)
                except Error as error:
                    step = call.throw(error)
                else:
                    step = call.send(answer)
        except StopIteration as end:
            result: T = end.value
            return result


class Pool(Generic[T]):
    """Idle connections. They belong to one process or event loop, and any other starts without them.

    It has no lock, which fork() could leave locked. Each operation on a list is atomic.
    """

    def __init__(self, find_owner: Callable[[], object]) -> None:
        self.find_owner = find_owner
        self.state: tuple[object, list[T]] = (None, [])

    def _idle(self) -> list[T]:
        state, owner = self.state, self.find_owner()
        if state[0] != owner:
            state = self.state = (owner, [])
        return state[1]

    def take(self) -> T | None:
        try:
            return self._idle().pop()
        except IndexError:
            return None

    def keep(self, connection: T) -> bool:
        idle = self._idle()
        if has_room := len(idle) < POOL_MAX:
            idle.append(connection)
        return has_room
