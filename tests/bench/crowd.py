# SPDX-License-Identifier: LGPL-2.1-or-later
"""The processor time of a server that has just started, until a crowd of pages is back.

Each page reads a topic of its own and one that all share.
"""
import contextlib
import http.client
import json
import re
import socket
import struct

from contenders import NCHAN_CONFIG, PATIENCE, Contender, Failed, Nchan
from defaults import DefaultHeadway, processor_seconds
from timed import Numbers, Scale

PAGES = 16_000
AT_ONCE = 500  # fits every listen queue, so that no page waits for TCP to repeat itself
# Tickets may use 13/16 of the connections and descriptors, and those of one token less than half.
LIMITS = {"http-max-connections": 2 * PAGES, "max-subscribers": 2 * PAGES}
TOKENS = 4
ORIGIN = "https://example.org"
GREETING = "welcome-back"


class CrowdedNchan(Nchan):
    cores = DefaultHeadway.cores
    config = NCHAN_CONFIG.replace("connections 12000", "connections 19000").replace(
        "eventsource; nchan_channel_id t;", "eventsource; nchan_channel_id user.$arg_user t;"
    )


def open_page(server: Contender, path: str, headers: str = "") -> socket.socket:
    page = socket.create_connection(("127.0.0.1", server.port), PATIENCE)
    page.sendall(
        f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{server.port}\r\nOrigin: {ORIGIN}\r\n"
        f"Accept: text/event-stream\r\n{headers}\r\n".encode()
    )
    return page


def read_until(page: socket.socket, pattern: str) -> re.Match[str]:
    text = ""
    while not (found := re.search(pattern, text, re.S)):
        if not (more := page.recv(4096)):
            raise Failed(f"a stream ended with {text[-300:]!r}")
        text += more.decode()
    return found


def greet(server: Contender) -> None:
    if isinstance(server, DefaultHeadway):
        server.command("pub", "bench", "t", f'"{GREETING}"')
        return
    with contextlib.closing(connect(server)) as link:
        link.request("POST", "/pub", GREETING)
        link.getresponse().read()


def connect(server: Contender) -> http.client.HTTPConnection:
    return http.client.HTTPConnection("127.0.0.1", server.port, timeout=PATIENCE)


def reconnect(server: Contender, pids: list[int], paths: list[str], headers: str = "") -> Numbers:
    with contextlib.ExitStack() as stack:
        pages: list[socket.socket] = []
        before = processor_seconds(pids)
        for first in range(0, len(paths), AT_ONCE):
            for path in paths[first : first + AT_ONCE]:
                pages.append(stack.enter_context(open_page(server, path, headers)))
            for page in pages[first:]:
                if (answer := read_until(page, r"HTTP/1.1 (\d+).*\r\n\r\n(.+)"))[1] != "200":
                    raise Failed(f"a page was refused with {answer[1]}: {answer[2]}")
        used = processor_seconds(pids) - before
        greet(server)
        for page in pages:
            read_until(page, GREETING)
        # A reset leaves no ports in TIME_WAIT, of which the next run would be short.
        for page in pages:
            page.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    return {"cpu_us": used * 1e6 / len(paths)}


def make_ticket(link: http.client.HTTPConnection, token: str, user: int) -> str:
    wish = {"bus": "bench", "origin": ORIGIN, "topics": [f"user.{user}", "t"], "expires": "1h"}
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    link.request("POST", "/tickets", json.dumps(wish), headers)
    if "ticket" not in (answer := json.load(link.getresponse())):
        raise Failed(f"POST /tickets: {answer}")
    return str(answer["ticket"])


def of_headway(scale: Scale) -> Numbers:
    with DefaultHeadway("durable", LIMITS) as server:
        tokens = [
            server.command("token", "create", f"site{n}", "subscribe", "bench")
            for n in range(TOKENS)
        ]
        with contextlib.closing(connect(server)) as link:
            paths = [
                "/bus/bench/events?ticket=" + make_ticket(link, tokens[user % TOKENS], user)
                for user in range(scale.count(PAGES))
            ]
        with open_page(server, paths[0]) as page:
            position = read_until(page, r"\nid: ?(\S+)\n")[1]
        server.restart()
        return reconnect(server, [server.daemon.pid], paths, f"Last-Event-ID: {position}\r\n")


def of_nchan(scale: Scale) -> Numbers:
    with CrowdedNchan() as server:
        return reconnect(server, server.pids, [f"/sub?user={n}" for n in range(scale.count(PAGES))])
