# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a web application asks of headwayd: many durable buses, HTTPS, and scheduled events."""
import contextlib
import json
import selectors
import socket
import subprocess
import time

from contenders import NCHAN_CONFIG, PATIENCE, Failed, Headway, Nchan, free_port, program
from durable import Durable

CONNECTIONS = 64
SCHEDULED = 2000


def create_certificate(folder):
    """Returns the paths of a self-signed certificate and its key."""
    paths = f"{folder}/certificate.pem", f"{folder}/key.pem"
    subprocess.run(
        [
            program("openssl"),
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-subj",
            "/CN=localhost",
            "-out",
            paths[0],
            "-keyout",
            paths[1],
        ],
        capture_output=True,
        check=True,
    )
    return paths


class HeadwayTls(Headway):
    """Subscribers use HTTPS. The publisher uses plain HTTP, as a back end on the same machine
    would.
    """

    addresses = ("127.0.0.1:0", "https://127.0.0.1:0")

    def start(self):
        self.config["tls-certificate"], self.config["tls-key"] = create_certificate(self.folder)
        super().start()

    def fan_arguments(self):
        uri = next(uri for uri in self.ready["http"] if uri.startswith("https://"))
        return [*super().fan_arguments(), "--tls-port=" + uri.rstrip("/").rpartition(":")[2]]


class NchanTls(Nchan):
    def start(self):
        self.tls_port = free_port()
        certificate, key = create_certificate(self.folder)
        listen = f"listen 127.0.0.1:{self.tls_port} ssl backlog=4096; ssl_certificate {certificate}; ssl_certificate_key {key};"
        self.config = NCHAN_CONFIG.replace(
            "server {{", "server {{ ssl_protocols TLSv1.3; " + listen
        )
        super().start()

    def fan_arguments(self):
        return [*super().fan_arguments(), f"--tls-port={self.tls_port}"]


def create_buses(scale):
    """5000 durable buses, one request at a time on each of 64 connections."""
    names = list(range(max(scale.count(5000), CONNECTIONS)))
    body = '{"storage":"durable"}'
    with Durable() as server, selectors.DefaultSelector() as selector, contextlib.ExitStack() as stack:

        def send(connection):
            connection.sendall(
                f"PUT /bus/b{names.pop()} HTTP/1.1\r\nHost: 127.0.0.1:{server.port}\r\n"
                f"Authorization: Bearer {server.token}\r\nContent-Type: application/json\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
            )

        began = time.monotonic()
        for _ in range(CONNECTIONS):
            connection = stack.enter_context(
                socket.create_connection(("127.0.0.1", server.port), PATIENCE)
            )
            selector.register(connection, selectors.EVENT_READ)
            send(connection)
        while selector.get_map():
            ready = selector.select(PATIENCE)
            if not ready:
                raise Failed(f"no response, with {len(names)} buses left")
            for key, _ in ready:
                if not (response := key.fileobj.recv(4096)).startswith(b"HTTP/1.1 201 "):
                    raise Failed(f"a bus was not created: {response!r}")
                if names:
                    send(key.fileobj)
                else:
                    selector.unregister(key.fileobj)
        return {"seconds": time.monotonic() - began}


def scheduled(scale):
    """How late the events of a durable bus reach an SSE subscriber.

    They are spread over the length of a run.
    """
    count, late = scale.count(SCHEDULED), []
    with Durable() as server, server.open_replay() as stream, stream.makefile("rb") as lines:
        first = time.time() * 1000 + 1000 + count  # each scheduled line waits for its own commit
        times = [int(first + 1000 * scale.seconds * n / count) for n in range(count)]
        server.publish_lines(
            (f'{{"topic":"due","data":{at},"at":{at}}}\n'.encode() for at in times), "/bus"
        )
        if time.time() * 1000 > first:
            raise Failed("scheduling took until after the first event was due")
        stream.settimeout(PATIENCE)
        for line in lines:
            if line.startswith(b"data: ") and (event := json.loads(line[6:])).get("topic") == "due":
                late.append(time.time() * 1000 - event["data"])
                if len(late) == count:
                    break
    late.sort()
    if len(late) < count or late[0] < 0:
        raise Failed(
            f"{len(late)} of {count} events arrived, the earliest {late[:1]} ms after its time"
        )
    return {"p50_ms": late[count // 2], "p99_ms": late[count * 99 // 100], "latest_ms": late[-1]}
