# SPDX-License-Identifier: LGPL-2.1-or-later
"""Finds out where headwayd is, how to get there and how to authenticate, from the arguments and the
environment.
"""
from __future__ import annotations

import contextlib
import errno
import ipaddress
import mmap
import os
import re
import socket
import ssl
import urllib.parse
import urllib.request

from ._protocol import NDJSON, Answer, is_error_of_headwayd, to_error
from ._types import Error

UNIX_SCHEME = "http+unix:"
CA_FILE_MAX = 16 << 20  # bytes


def default_address() -> str:
    """Returns HEADWAY_ADDRESS, or else the address of the user's own socket.

    Without XDG_RUNTIME_DIR, headwayd puts that socket in the cache directory, as GLib does.
    """
    folder = (
        os.environ.get("XDG_RUNTIME_DIR")
        or os.environ.get("XDG_CACHE_HOME")
        or os.path.expanduser("~/.cache")
    )
    return os.environ.get("HEADWAY_ADDRESS") or UNIX_SCHEME + os.path.abspath(
        os.path.join(folder, "headway/http.sock")
    )


def _list_sockets() -> list[str]:
    """Returns the socket paths to try if the environment does not locate headwayd, as under cron.

    The list is empty if the environment does locate it.
    """
    is_told = os.environ.get("HEADWAY_ADDRESS") or os.environ.get("XDG_RUNTIME_DIR")
    if is_told or os.name != "posix":
        return []
    first = default_address().removeprefix(UNIX_SCHEME)
    return [first, f"/run/user/{os.geteuid()}/headway/http.sock"]


def _is_listening(path: str) -> bool:
    """Tries to connect without blocking. EAGAIN means a listener whose backlog is full."""
    try:
        with socket.socket(socket.AF_UNIX) as probe:
            probe.setblocking(False)
            return probe.connect_ex(path) in (0, errno.EAGAIN)
    except OSError:
        return False


def _is_exempt(host: str, no_proxy: str) -> bool:
    """Returns whether `host` is reached without a proxy, because it is local or in `no_proxy`.

    The check of urllib is not enough. It compares only text, so it misses an IPv6 address without
    brackets, another spelling of an address, and a network. Unlike curl, it also treats a final dot
    as significant, and does not accept spaces between the entries.
    """
    entries = no_proxy.lower().replace(",", " ").split()
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        domains = tuple(f'.{entry.strip(".")}' for entry in entries)
        return host == "localhost" or f'.{host.rstrip(".")}'.endswith(domains)
    for entry in entries:
        with contextlib.suppress(ValueError):
            if address in ipaddress.ip_network(re.sub(r"^\[(.*)\]$", r"\1", entry), strict=False):
                return True
    return address.is_loopback


def _find_proxy(scheme: str, host: str, authority: str) -> str | None:
    proxies = urllib.request.getproxies()
    proxy = proxies.get(scheme) or proxies.get("all")
    if (
        not proxy
        or _is_exempt(host, proxies.get("no", ""))
        or urllib.request.proxy_bypass(authority)
    ):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def parse_token(token: str | bytes | None) -> str:
    """Returns the token, by default that in HEADWAY_TOKEN, or "" if there is none.

    It strips the byte order mark and the newline that a token from a file may have. The token is a
    secret, so the error messages do not show it.
    """
    if token is None:
        token = os.environ.get("HEADWAY_TOKEN", "")
    if isinstance(token, bytes):
        token = token.decode(errors="replace")
    if not isinstance(token, str):
        raise TypeError(
            f"token is a {type(token).__name__}; expected the token itself, as a string"
        )
    token = token.removeprefix("\ufeff").strip()
    if not re.fullmatch(r"[!-~]*", token):
        raise ValueError("invalid token; expected printable ASCII characters without spaces")
    return token


def _load_trust(ca_file: str | os.PathLike[str] | None) -> ssl.SSLContext:
    try:
        if ca_file and os.stat(ca_file).st_size > CA_FILE_MAX:
            raise OSError("it is larger than 16 MiB; check that it is the right file")
        trust = ssl.create_default_context(cafile=ca_file)
    except OSError as error:
        raise ValueError(f"cannot use the CA file {ca_file}: {error}") from error
    # With this flag, Python 3.13 refuses a CA certificate without a key usage, such as one from
    # `openssl req -x509`. curl, Node.js and libheadway accept such a certificate.
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return trust


def _is_from_headwayd(answer: Answer) -> bool:
    # An error in answer to HEAD has no body to inspect, so its content type has to do.
    is_head = not answer.body and answer.headers.get("content-length", "0") != "0"
    if answer.status < 300 or is_head:
        kind = answer.headers.get("content-type", "")
        own_kinds = "application/json", "text/event-stream", NDJSON
        return answer.status == 204 or kind.startswith(own_kinds)
    return is_error_of_headwayd(to_error(answer))


class Endpoint:
    """Where headwayd is and how to authenticate to it.

    Threads can share an Endpoint, because only `reached` and the choice of a socket ever change,
    and each only once.
    """

    def __init__(
        self, address: str | None, token: str | None, ca_file: str | os.PathLike[str] | None
    ) -> None:
        self.address = default_address() if address is None else address
        if not isinstance(self.address, str):
            raise TypeError(
                f"address is a {type(address).__name__}; expected a string such as http://HOST:PORT or http+unix:/PATH"
            )
        self.socket_path = (
            self.address.removeprefix(UNIX_SCHEME)
            if self.address.startswith(UNIX_SCHEME + "/")
            else None
        )
        try:
            base = "http://localhost" if self.socket_path else self.address.rstrip("/")
            url = urllib.parse.urlsplit(base)
            if (
                not re.fullmatch(r"https?://[^\s/?#@]+(/[^\s?#]*)?", base)
                or not base.isprintable()
                or not url.hostname
            ):
                raise ValueError
            self.host = url.hostname.encode("idna").decode()
            self.port = url.port if url.port is not None else 443 if url.scheme == "https" else 80
        except ValueError:
            shown = re.sub(r"//.*@", "//…@", self.address)
            raise ValueError(
                f"invalid address {shown!r}; expected http://HOST:PORT, https://HOST:PORT or http+unix:/PATH"
            ) from None

        authority = (f"[{self.host}]" if ":" in self.host else self.host) + (
            "" if url.port is None else f":{url.port}"
        )
        self.origin = f"{url.scheme}://{authority}"
        self.prefix = urllib.parse.quote(url.path, safe="/%:@!$&'()*+,;=")
        self.proxy = _find_proxy(url.scheme, self.host, authority)
        self.trust = _load_trust(ca_file) if url.scheme == "https" else None
        self.headers = {"Host": authority, "Content-Type": "application/json"}
        if token := parse_token(token):
            self.headers["Authorization"] = f"Bearer {token}"
        # One byte, which is 1 once headwayd has answered. It can be memory that processes share.
        self.reached: bytearray | mmap.mmap = bytearray(1)
        self.is_default = address is None and not os.environ.get("HEADWAY_ADDRESS")
        self.sockets = _list_sockets() if address is None else []
        # One byte, which can be shared too: the position in `sockets` of the first socket that has
        # accepted a connection, counted from 1. It is 0 until then.
        self.chosen: bytearray | mmap.mmap = bytearray(1)

    def locate(self) -> None:
        """Updates `address` and `socket_path` before a connection is made.

        The first socket that accepts a connection is kept for good, because the other socket would
        lead to another headwayd with other buses.
        """
        for position, path in enumerate(self.sockets, 1):
            if not self.chosen[0] and _is_listening(path):
                self.chosen[0] = self.chosen[0] or position
            if self.chosen[0] == position:
                self.address, self.socket_path = UNIX_SCHEME + path, path

    def shows_headwayd(self) -> bool:
        """Returns whether anything suggests that headwayd is installed.

        That is an address from the program, an earlier answer, or the runtime directory of headwayd.
        """
        if not self.is_default or self.reached[0]:
            return True
        paths = self.sockets or [self.address.removeprefix(UNIX_SCHEME)]
        return any(os.path.isdir(os.path.dirname(path)) for path in paths)

    def check(self, answer: Answer) -> Answer:
        """Raises an Error unless the answer is a success."""
        if not self.reached[0] and _is_from_headwayd(answer):
            self.reached[0] = 1
        if 200 <= answer.status < 300:
            return answer
        if answer.status == 404 and self.reached[0] and not _is_from_headwayd(answer):
            # headwayd has answered here before, so this 404 is a temporary failure of a proxy.
            # Traefik, for example, has no route while a container is replaced.
            error = to_error(Answer(503, answer.headers, b""))
            error.args = (f"a proxy has answered with 404 in place of headwayd at {self.address}",)
            raise error from to_error(answer)
        error = to_error(answer)
        if answer.status == 401 and "Authorization" not in self.headers:
            error.args = (
                f"{error}; no token was sent, because the argument token or HEADWAY_TOKEN is missing or empty",
            )
        raise error

    def explain(self, cause: BaseException | str, was_sent: bool) -> Error:
        """Returns the Error for a failed connection. `was_sent` marks it as in doubt."""
        text = str(cause) or (
            "timed out" if "Timeout" in type(cause).__name__ else type(cause).__name__
        )
        if "CERTIFICATE_VERIFY_FAILED" in text:
            # OpenSSL checks the name and the dates of a certificate only if it trusts the
            # authority, so the hint would not help with those errors.
            if not re.search("mismatch|has expired|not yet valid", text):
                text += "; for a private authority, pass ca_file or set SSL_CERT_FILE"
            return Error(f"cannot trust {self.address}: {text}", "untrusted")
        if self.sockets and not self.chosen[0]:
            text += f"; nothing answers at {self.sockets[-1]} either"
            text += '; to keep it running while you are logged out, run "loginctl enable-linger"'
        error = Error(
            f'{"no answer from" if was_sent else "cannot connect to"} headwayd at {self.address}: {text}',
            "unavailable",
        )
        error.in_doubt = was_sent
        return error
