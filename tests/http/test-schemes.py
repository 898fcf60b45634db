# SPDX-License-Identifier: LGPL-2.1-or-later
"""HTTP and HTTPS give the same answer to unusual but valid requests."""

import gzip
import re
import socket
import sys

from http_case import PATIENCE, Server, identity, main, test

TOPIC = "/bus/b/topics/t"


def request(line, *headers, body=None, host="Host: localhost:PORT"):
    lines = [line if " HTTP/" in line else line + " HTTP/1.1", *filter(None, (host, *headers))]
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + (body or b"")


def post(*headers, target=TOPIC, body=b"hi"):
    return request(f"POST {target}", *headers, f"Content-Length: {len(body)}", body=body)


def chunked(body, coding="chunked"):
    return request(f"POST {TOPIC}", f"Transfer-Encoding: {coding}", body=body)


# The status, and the request.
REQUESTS = [
    *(
        (200, post(target=target))
        for target in (
            f"SCHEME://localhost:PORT{TOPIC}",
            f"HTTP://localhost:PORT{TOPIC}",
            f"https://localhost:PORT{TOPIC}?raw=1",
            f"{TOPIC}/",
            f"{TOPIC}?",
            f"{TOPIC}%2Fu%25",
            f"{TOPIC};v=1,2:@!$&'()=",
            f"{TOPIC}/é",
            f"{TOPIC}?raw=1&a[]=|^{{}}&b=/../?&c=%",
            f"{TOPIC}?raw=1&url=https://a.example/%2e%2e%2f",
        )
    ),
    *(
        (200, post(header))
        for header in (
            "X-Empty:",
            "X-Tab:\ta\t",
            "X-Text: é",
            "X-Long: " + "x" * 15000,
            "\r\n".join(["X: 1"] * 1000),
            "Content-Type:",
            'Content-Type: multipart/form-data; boundary="a;b"',
            "Content-Type: text/plain\r\nContent-Type: text/plain",
            "Range: bytes=0-0",
            "Content-Range: bytes 0-1/2",
            "If-None-Match: *",
            "Accept-Encoding: gzip, br;q=0",
            "Cookie: a; =b",
            "TE: trailers\r\nConnection: TE",
            "Connection: keep-alive",
            "Connection: Close",
            "Content-Disposition: x; filename*=",
            "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk",
            "Expect: 100-continue",
            "Expect: 100-Continue",
        )
    ),
    (200, post("Content-Encoding: gzip", body=gzip.compress(b"hi"))),
    (200, post("Expect: 100-continue", body=b"")),
    (200, b"\r\n" + post()),
    (200, post().replace(b"\r\n", b"\n")),
    (200, post().replace(b"Content-Length: 2", b"content-length:002 ")),
    (200, post().replace(b"localhost", b"LOCALHOST")),
    (200, request(f"POST {TOPIC}")),
    (200, request(f"POST {TOPIC} HTTP/1.0", "Content-Length: 2", body=b"hi", host=None)),
    (
        200,
        request(
            f"POST {TOPIC} HTTP/1.0",
            "Connection: keep-alive",
            "Expect: 100-continue",
            "Content-Length: 2",
            body=b"hi",
        ),
    ),
    *(
        (200, chunked(body))
        for body in (
            b"0\r\n\r\n",
            b"1\r\nh\r\n001\r\ni\r\n000\r\n\r\n",
            b'2;a=b;c="d;e"\r\nhi\r\n0;f\r\n\r\n',
            b"2 ;a\r\nhi\r\n0\r\n\r\n",
            b"A\r\n0123456789\r\n0\r\nX: 1\r\n\r\n",
            b"2\r\nhi\r\n0\r\nX: 1\r\nY: 2\r\n\r\n",
            b"2\r\nhi\r\n0\r\nX: %s\r\n\r\n" % (b"x" * 9000),
            b"2\r\nhi\r\n0\r\n%s\r\n" % (b"X: 1\r\n" * 2000),
            b"2;%s\r\nhi\r\n0\r\n\r\n" % (b"x" * 90),
        )
    ),
    (200, chunked(b"2\r\nhi\r\n0\r\n\r\n", "Chunked")),
    *(
        (200, request(f"{method} {path}", *headers))
        for method in ("GET", "HEAD")
        for path in (TOPIC, "/bus/b/values", "/page/page.css")
        for headers in ((), ("Range: bytes=0-0",), ("Connection: Upgrade", "Upgrade: websocket"))
    ),
    *(
        (200, request("GET /health", host="Host:" + host))
        for host in ("", " a_b", " [::1]:80", " a.example.", " a%41", " a:", " a!b")
    ),
    (200, request("GET /health", "Content-Length: 2", body=b"hi")),
    (
        204,
        request(
            f"OPTIONS {TOPIC}",
            "Origin: SCHEME://localhost:PORT",
            "Access-Control-Request-Method: POST",
        ),
    ),
    (400, request("OPTIONS *")),
    (400, request("CONNECT localhost:PORT")),
    (400, request("GET /bus/a/../b")),
    (403, request("GET https://other.example/bus")),
    (403, request("GET /bus", host="Host:")),
    (404, request("HEAD /nothing")),
    (404, request("GET /bus/b/a\\b")),
    *(
        (405, request(f"{method} {TOPIC}"))
        for method in ("OPTIONS", "TRACE", "CONNECT", "M-SEARCH", "post")
    ),
]


def exchange(uri, data):
    """All that the server sends for `data` and for a request that follows it, without times, ids
    and the order of headers.
    """
    scheme, _, port = uri.split(":")
    peer = socket.create_connection(("127.0.0.1", int(port)), PATIENCE)
    peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if scheme == "https":
        peer = identity()[1].wrap_socket(peer, server_hostname="events.example")
    with peer, peer.makefile("rb") as reader:
        data += request("GET /bus/b/log?last=1", "Connection: close")
        peer.sendall(data.replace(b"SCHEME", scheme.encode()).replace(b"PORT", port.encode()))
        text = re.sub(rb'Date: .*\n|"serverTimestamp":\d+|@\w{8}', b"", reader.read())
    text = re.sub(rb"https?://localhost:\d+", b"", text)
    return re.sub(
        rb"(?m)(^[\w-]+: .*\n)+", lambda fields: b"".join(sorted(fields[0].splitlines(True))), text
    )


@test
def both_schemes_give_the_same_answers():
    with Server() as plain, Server(
        "--tls", identity()[0].name, "--address", "https://127.0.0.1:0", tcp=None
    ) as secure:
        faults = []
        for status, data in REQUESTS:
            answers = [
                exchange(next(uri for uri in server.uris if uri.startswith("http")), data)
                for server in (plain, secure)
            ]
            if (
                answers[0] != answers[1]
                or re.search(rb"HTTP/1.\d ([2-5]\d\d)", answers[0])[1] != b"%d" % status
            ):
                faults.append(f"{data[:200]}\n  {answers[0][:500]}\n  {answers[1][:500]}")
        assert not faults, "\n".join(faults)


def stream_requests(path):
    yield from (
        request(f"GET {target}")
        for target in (
            path,
            f"{path}/",
            f"{path}?",
            f"{path}#a",
            f"HTTP://localhost:PORT{path}",
            f"https://localhost:PORT{path}",
            path.replace("/b/", "/%62/"),
            f"{path}?{'topic=é&topic=[|^{}]%25' if path.startswith('/bus') else 'a=%&b=%zz&c=é&d=/../&e=%00'}",
        )
    )
    yield from (
        request(f"GET {path}", header)
        for header in (
            "Range: bytes=0-0",
            "Expect: 100-continue",
            "Content-Length: 5",
            "Transfer-Encoding: chunked",
            "X-Text: é\rb",
            "no colon",
            ": empty",
            "X-Long: " + "x" * 15000,
            "Connection: Upgrade\r\nUpgrade: websocket",
            "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c",
        )
    )
    yield request(f"GET {path}").replace(b"\r\n", b"\n")
    yield request(f"GET {path} HTTP/1.0", host=None)
    yield request(f"HEAD {path}")


@test
def soup_server_gives_a_stream_to_every_unusual_subscriber():
    with Server() as server:
        server.create("b")
        port = next(uri for uri in server.uris if uri.startswith("http:")).split(":")[2]
        unix = next(
            uri for uri in server.uris if uri.startswith("http+unix:") or uri.startswith("unix:")
        ).partition(":")[2]
        for path in "/bus/b/events", "/session/b/events":
            hosts = [
                request(f"GET {path}", host=f"Host:{host}")
                for host in (
                    "",
                    " /run/http.sock",
                    " localhost:None",
                    " %2Frun%2Fhttp.sock",
                    " a?b",
                    " [::a",
                    " a b",
                    " :",
                )
            ]
            for data in *stream_requests(path), *hosts:
                with socket.socket(
                    socket.AF_UNIX if data in hosts else socket.AF_INET
                ) as peer, peer.makefile("rb") as reader:
                    peer.settimeout(PATIENCE)
                    peer.connect(unix if data in hosts else ("127.0.0.1", int(port)))
                    peer.sendall(data.replace(b"PORT", port.encode()))
                    head = b"".join(iter(reader.readline, b"\r\n"))
                is_chunked = b"HTTP/1.0" not in data
                assert (
                    head.startswith(b"HTTP/1.%d 200 OK" % is_chunked)
                    and b"text/event-stream" in head
                ), (data[:99], head)
                assert (b"Transfer-Encoding: chunked" in head, b"Content-Length" in head) == (
                    is_chunked,
                    False,
                ), head


if __name__ == "__main__":
    sys.exit(main())
