# SPDX-License-Identifier: LGPL-2.1-or-later
"""How the Python package reads answers and keeps its connections, in blocking calls and on asyncio.

HEADWAY_PYTHON names another interpreter with httpx for the cases that run a program.
"""
import asyncio
import contextlib
import gzip
import os
import select
import socket
import sys
import threading
import time
import unittest.mock
import zlib

import rig
from rig import PATIENCE, wait_for
from support import long, needs
from support.requirements import find_program

import headway

OK = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
PLAIN = OK + b"Content-Length: 3\r\nX-Empty:\r\n\r\n[1]"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n2;a=b\r\n[1\r\n1\r\n]\r\n0\r\n"
LOST = "unavailable", None, None
GZIP, DEFLATE = gzip.compress(b"[1]"), zlib.compress(b"[1]")
COMPRESSED = OK + b"Content-Encoding: %s\r\nContent-Length: %d\r\n\r\n%s"
COMPRESSED_CHUNK = OK + b"Content-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n"
# an answer, the outcome of the call, and whether the connection can take another call
ANSWERS = [
    (PLAIN, [1], True),
    (PLAIN.replace(b"\r", b""), [1], True),
    (CHUNKED + b"\r\n", [1], True),
    (CHUNKED + b"X-Trailer: 1\r\n\r\n", [1], True),
    (OK + b"Transfer-Encoding: chunked\r\n\r\n7\r\n[\r\n\r\n1]\r\n0\r\n\r\n", [1], True),
    (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nLink: <a>\r\n\r\n" + PLAIN, [1], True),
    (b"HTTP/1.1 204 No Content\r\n\r\n", None, True),
    (b"HTTP/1.1 503 Away\r\nRETRY-AFTER: 7\r\nContent-Length: 0\r\n\r\n", (None, 503, 7), True),
    (OK + b"Connection: Close\r\nContent-Length: 3\r\n\r\n[1]", [1], False),
    (b"HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\n[1]", b"[1]", False),
    (OK + b"Content-Length: 3, 3\r\n\r\n[1]", [1], True),
    (COMPRESSED % (b"GZIP", len(GZIP), GZIP), [1], True),
    (COMPRESSED % (b"deflate", len(DEFLATE), DEFLATE), [1], True),
    (COMPRESSED % (b"deflate", len(DEFLATE) - 6, DEFLATE[2:-4]), [1], True),
    (COMPRESSED % (b"identity, gzip", len(GZIP), GZIP), [1], True),
    (COMPRESSED % (b"identity", 3, b"[1]"), [1], True),
    (COMPRESSED % (b"gzip", 0, b""), None, True),
    (COMPRESSED_CHUNK % (len(GZIP), GZIP) + b"0\r\n\r\n", [1], True),
    (COMPRESSED % (b"gzip", 3, b"[1]"), [1], True),
    (PLAIN.replace(b": 3", b": %020d" % 3), [1], True),
    (CHUNKED.replace(b"2;", b"%016x;" % 2) + b"\r\n", [1], True),
    (OK + b"Content-Length: 3, 2\r\n\r\n[1]", LOST, False),
    (OK + b"Content-Length: -3\r\n\r\n[1]", LOST, False),
    (b"SSH-2.0-x\r\n", LOST, False),
]


class Server:
    """Calls `answer` with the connection for each request, and closes it if that returns False."""

    def __init__(self, test, answer, family=socket.AF_INET):
        where = ("127.0.0.1", 0) if family == socket.AF_INET else f"{test.folder}/server"
        self.listener = test.enterContext(socket.create_server(where, family=family))
        test.addCleanup(rig.shut_down, [self.listener])
        name = self.listener.getsockname()
        self.address = f"http+unix:{name}" if name == where else f"http://127.0.0.1:{name[1]}"
        self.answer, self.connections = answer, []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.connections.append(self.listener.accept()[0])
                threading.Thread(target=self.serve, args=self.connections[-1:], daemon=True).start()

    def serve(self, connection):
        with connection, contextlib.suppress(OSError):
            while connection.recv(1000) and self.answer(connection) is not False:
                pass


class Blocking(rig.Case):
    kind = headway.Client

    def finish(self, result):
        return result

    def connect(self, address, **options):
        client = self.kind(address, **{"token": "", "retry_for": 0, "timeout": PATIENCE, **options})
        self.addCleanup(lambda: self.finish(client.close()))
        return client

    def ask(self, client, method="GET", *body):
        try:
            return self.finish(client.request(method, "/health", *body))
        except headway.Error as error:
            return error.code, error.status, error.retry_after

    def test_every_form_of_an_answer_is_read_whole_and_byte_by_byte(self):
        module = headway._http if self.kind is headway.Client else headway._async_http
        for text, outcome, is_kept in ANSWERS:
            for size in 1, 65536:
                with self.subTest(text, size=size):
                    server = Server(self, lambda connection: connection.sendall(text))
                    client = self.connect(server.address)
                    with unittest.mock.patch.object(module, "READ_BYTES", size):
                        self.assertEqual([self.ask(client), self.ask(client)], [outcome] * 2)
                    self.assertEqual(len(server.connections), 1 if is_kept else 2)

    def test_an_answer_that_is_cut_off_anywhere_is_lost(self):
        server = Server(self, lambda connection: connection.sendall(text[:size]) or False)
        client = self.connect(server.address)
        for text in PLAIN, CHUNKED + b"\r\n":
            for size in range(len(text)):
                self.assertEqual(self.ask(client), LOST, text[:size])

    def test_a_body_can_end_with_the_connection(self):
        server = Server(self, lambda connection: connection.sendall(OK + b"\r\n[1]") or False)
        self.assertEqual(self.ask(self.connect(server.address)), [1])

    def test_the_answer_to_head_has_no_body(self):
        server = Server(self, lambda connection: connection.sendall(PLAIN[:-3]))
        client = self.connect(server.address)
        self.assertEqual([self.ask(client, "HEAD") for _ in range(2)], [None] * 2)
        self.assertEqual(len(server.connections), 1)

    def test_a_second_answer_is_not_left_to_the_next_call(self):
        server = Server(self, lambda connection: connection.sendall(PLAIN + PLAIN[:-3] + b"[2]"))
        client = self.connect(server.address)
        self.assertEqual([self.ask(client), self.ask(client)], [[1], [1]])

    def test_an_endless_head_is_refused(self):
        server = Server(self, lambda connection: connection.sendall(OK + b"X: y\r\n" * 200_000))
        with self.assertRaisesRegex(headway.Error, "not valid HTTP"):
            self.finish(self.connect(server.address).request("GET", "/health"))

    def test_damaged_compressed_json_is_an_error(self):
        text = COMPRESSED % (b"gzip", len(GZIP) - 9, GZIP[:-9])
        server = Server(self, lambda connection: connection.sendall(text))
        with self.assertRaises(headway.Error):
            self.finish(self.connect(server.address).request("GET", "/health"))

    def test_a_malformed_chunk_is_refused_before_the_timeout(self):
        server = Server(self, lambda connection: connection.sendall(text))
        for good, bad in (b"2;a=b", b"two"), (b"\r\n1\r\n", b"\r\none\r\n"), (b"2;a=b", b"1"):
            text = CHUNKED.replace(good, bad) + b"\r\n"
            with self.subTest(text), self.assertRaisesRegex(headway.Error, "not valid HTTP"):
                self.finish(self.connect(server.address).request("GET", "/health"))

    def test_an_answer_before_the_end_of_the_request_is_read(self):
        early = b"HTTP/1.1 413 Large\r\nContent-Length: 0\r\n\r\n"
        for family in socket.AF_INET, socket.AF_UNIX:
            server = Server(self, lambda connection: connection.sendall(early) or False, family)
            outcome = self.ask(self.connect(server.address), "POST", "x" * 20_000_000)
            self.assertEqual(outcome, (None, 413, None))

    def test_a_408_on_an_idle_connection_is_not_taken_for_an_answer(self):
        server = Server(self, lambda connection: connection.sendall(PLAIN), socket.AF_UNIX)
        client = self.connect(server.address)
        self.assertEqual(self.ask(client), [1])
        server.connections[0].sendall(b"HTTP/1.1 408 Timeout\r\nContent-Length: 0\r\n\r\n")
        self.assertEqual((self.ask(client, "POST"), len(server.connections)), ([1], 2))

    def test_an_answer_after_the_timeout_is_not_left_to_the_next_call(self):
        server = Server(self, lambda connection: None, socket.AF_UNIX)
        client = self.connect(server.address, timeout=0.2)
        with self.assertRaisesRegex(headway.Error, "timed out") as caught:
            self.finish(client.request("POST", "/health"))
        self.assertTrue(caught.exception.in_doubt)
        wait_for(lambda: [c.fileno() for c in server.connections] == [-1], "the close")

    def check_behind(self, configuration, *command):
        self.start_daemon()
        front = f"{self.folder}/front"
        token = self.daemon.token("proxy", "publish,subscribe b")
        configuration = configuration.replace("TOKEN", token)
        with open(f"{self.folder}/conf", "w") as file:
            file.write(configuration.replace("FRONT", front).replace("BACK", self.daemon.socket))
        self.launch(command)
        client = self.connect(f"http+unix:{front}", retry_for=PATIENCE)
        texts = [str(number) * 100_000 for number in range(5)]
        for number, text in enumerate(texts, 1):
            self.assertEqual(self.finish(client.publish("b", "t", text)), number)
        self.assertEqual([event.data for event in self.finish(client.history("b"))], texts)
        with self.assertRaises(headway.Error) as caught:
            self.finish(client.publish("b", "t", "x" * 20_000_000))
        self.assertEqual(caught.exception.status, 413)
        self.assertIsNone(self.finish(client.request("HEAD", "/bus/b")))
        self.assertEqual(self.finish(client.publish("b", "t")), 6)

    @needs("nginx")
    def test_behind_nginx(self):
        """`sub_filter` makes nginx send its answers in chunks."""
        paths = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
        self.check_behind(
            "daemon off; master_process off; pid pid; events {} http { access_log off;"
            + "".join(f"{name}_temp_path {name};" for name in paths)
            + """server { listen unix:FRONT; location / {
                proxy_pass http://unix:BACK:; proxy_set_header Authorization "Bearer TOKEN";
                sub_filter absent absent; sub_filter_types *; }}}""",
            *(find_program("nginx"), "-p", self.folder, "-c", "conf", "-e", "stderr"),
        )

    @long
    @needs("caddy")
    def test_behind_caddy(self):
        self.check_behind(
            "{\nadmin off\nauto_https off\n}\nhttp:// {\nbind unix/FRONT\n"
            'reverse_proxy unix/BACK {\nheader_up Authorization "Bearer TOKEN"\n}\n}',
            *("caddy", "run", "--adapter", "caddyfile", "--config", "conf"),
        )


class Asyncio(Blocking):
    kind = headway.AsyncClient

    def setUp(self):
        super().setUp()
        self.finish = self.enterContext(asyncio.Runner()).run

    def test_a_call_that_is_cancelled_at_any_step_ends_and_leaves_no_answer(self):
        async def cancel_after(steps, client):
            call = asyncio.create_task(client.request("GET", "/health"))
            for _ in range(steps):
                await asyncio.sleep(0)
            if call.cancel():
                with self.assertRaises(asyncio.CancelledError):
                    await call
            return await client.request("GET", "/capabilities")

        self.start_daemon(*rig.tls_arguments(self.folder))
        token = self.daemon.token("t", "subscribe *")
        for address in f"http+unix:{self.daemon.socket}", self.daemon.addresses["https"]:
            for steps in range(25):
                client = self.connect(address, token=token, ca_file=f"{self.folder}/cert.pem")
                for _ in "a new connection", "an idle one":
                    self.assertIn("server", self.finish(cancel_after(steps, client)))

    def test_tls_does_not_take_a_turn_of_the_event_loop_for_each_record(self):
        """Counts only the waits for a socket that is ready, since the others depend on headwayd."""

        async def wait(opened, to_write, request):
            watched = ([], [opened], []) if to_write else ([opened], [], [])
            needless.append(any(select.select(*watched, 0)))
            await real_wait(opened, to_write, request)
            time.sleep(0.005)  # the work of other tasks

        self.start_daemon(*rig.tls_arguments(self.folder))
        self.daemon.call("PUT", "/bus/b", {"storage": "durable"})
        client = self.connect(
            self.daemon.addresses["https"],
            token=self.daemon.token("t", "publish,subscribe *"),
            ca_file=f"{self.folder}/cert.pem",
        )
        text, real_wait = "x" * 900_000, headway._async_http._wait
        self.enterContext(unittest.mock.patch("headway._async_http._wait", wait))
        for call in lambda: client.publish("b", "t", text), lambda: client.history("b"):
            needless = []
            result = self.finish(call())
            self.assertLess(sum(needless), 25)  # the text fills 55 records
        self.assertGreaterEqual(len(needless), 3, "other tasks must still get turns")
        self.assertEqual([event.data for event in result], [text])

    def test_an_address_that_does_not_answer_or_refuses_leads_to_the_next(self):
        server = Server(self, lambda connection: connection.sendall(PLAIN))
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        # With its queue full, a listener ignores further attempts.
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))
        self.enterContext(socket.create_connection(silent.getsockname()))
        found = [
            (socket.AF_INET, socket.SOCK_STREAM, 0, "", each.getsockname())
            for each in (silent, refusing, server.listener)
        ]
        self.enterContext(unittest.mock.patch("socket.getaddrinfo", return_value=found))
        self.assertEqual([self.ask(self.connect("http://localhost")) for _ in range(2)], [[1]] * 2)


class IdleConnections(rig.Case):
    def run_program(self, text):
        self.start_daemon()
        self.start_proxy()
        start = "import asyncio, gc, os, headway\nclient = headway.AsyncClient(retry_for=0)\n"
        for address in f"http+unix:{self.daemon.socket}", self.proxy.address:
            python = os.environ.get("HEADWAY_PYTHON", sys.executable)
            program = self.launch([python, "-c", start + text], HEADWAY_ADDRESS=address)
            self.assertEqual((program.wait_exit(), program.err), (0, []))

    def test_a_forked_child_leaves_that_of_its_parent_alone(self):
        self.run_program(
            """
loop = asyncio.new_event_loop()
first = loop.run_until_complete(client.publish("b", "t"))
if (child := os.fork()) == 0:
    asyncio.run(client.publish("b", "t"))
    gc.collect()
    os._exit(0)
assert os.waitpid(child, 0)[1] == 0
assert loop.run_until_complete(client.publish("b", "t")) == first + 2
"""
        )
        before, child, after = (request.connection for request in self.proxy.requests)
        self.assertTrue(before == after != child)

    def test_a_child_that_daemonizes_keeps_the_files_that_it_opens(self):
        self.run_program(
            """
asyncio.run(client.publish("b", "t"))
if (child := os.fork()) == 0:
    os.closerange(3, 100)
    files = [os.open(".", os.O_RDONLY) for _ in range(20)]
    asyncio.run(client.publish("b", "t"))
    os._exit(not all(map(os.path.isdir, files)))
assert os.waitpid(child, 0)[1] == 0
"""
        )

    def test_those_of_an_earlier_event_loop_are_closed(self):
        self.run_program(
            """
gc.disable()
first = asyncio.run(client.publish("b", "t"))
descriptors = len(os.listdir("/proc/self/fd"))
for number in range(1, 20):
    assert asyncio.run(client.publish("b", "t")) == first + number
assert len(os.listdir("/proc/self/fd")) == descriptors
"""
        )


class Surroundings(rig.Case):
    def run_program(self, text):
        self.start_daemon(*rig.tls_arguments(self.folder))
        program = self.launch(
            [sys.executable, "-c", text],
            HEADWAY_ADDRESS=self.daemon.addresses["https"],
            HEADWAY_TOKEN=self.daemon.token("t", "publish,subscribe *"),
            SSL_CERT_FILE=f"{self.folder}/cert.pem",
        )
        self.assertEqual((program.wait_exit(), program.err), (0, []))

    @needs("module:gevent")
    def test_asyncio_has_tls_under_gevent(self):
        self.run_program(
            """
import gevent.monkey; gevent.monkey.patch_all()
import asyncio, headway
events = [("t", "x" * 900_000)] * 6
assert len(asyncio.run(headway.AsyncClient().publish_many("b", events))) == 6
"""
        )

    def test_a_loop_can_be_closed_while_a_call_waits(self):
        self.run_program(
            """
import asyncio, gc, headway, logging, socket
logging.disable()
silent = socket.create_server(("127.0.0.1", 0))
loop = asyncio.new_event_loop()
for scheme in "http", "https":
    client = headway.AsyncClient(f"{scheme}://127.0.0.1:{silent.getsockname()[1]}")
    loop.create_task(client.publish("b", "t"))
for _ in range(50):
    loop.run_until_complete(asyncio.sleep(0))
loop.close()
gc.collect()
"""
        )


class Requests(rig.Case):
    def test_no_text_becomes_a_line_of_a_request(self):
        endpoint = headway._endpoint.Endpoint("http://127.0.0.1:1", "", None)
        for target, value in ("/a b", "1"), ("/a\nX:y", "1"), ("/", "1\rX: y"), ("/", "1\nX: y"):
            request = headway._protocol.Request("GET", target, headers={"Last-Event-ID": value})
            with self.assertRaisesRegex(ValueError, "line break"):
                headway._http.to_head(endpoint, request)


if __name__ == "__main__":
    rig.main()
