# SPDX-License-Identifier: LGPL-2.1-or-later
"""The Python package closes its sockets at whichever step of connecting a call ends."""
import asyncio
import contextlib
import gc
import importlib.metadata
import os
import signal
import socket
import threading
import time
import unittest.mock

import anyio
import rig
from rig import PATIENCE, wait_for

import headway

NAME = "headway.test"
# Later versions leave a socket to the garbage collector if they are cancelled just as it connects.
HAS_ANYIO_3 = importlib.metadata.version("anyio").startswith("3.")


class Case(rig.Case):
    def setUp(self):
        """Keeps the sockets that this thread opens, so that no garbage collection closes them."""
        super().setUp()
        self.sockets, self.ports = [], []
        create, look_up = socket.socket.__init__, socket.getaddrinfo

        def create_and_keep(opened, *args, **options):
            create(opened, *args, **options)
            if threading.current_thread() is threading.main_thread():
                self.sockets.append(opened)

        def look_up_name(host, port, family=0, type=0, proto=0, flags=0):
            if host not in (NAME, NAME.encode()) or flags & socket.AI_NUMERICHOST:
                return look_up(host, port, family, type, proto, flags | socket.AI_NUMERICHOST)
            return [x for n in self.ports for x in look_up("127.0.0.1", n, type=socket.SOCK_STREAM)]

        self.enterContext(unittest.mock.patch.object(socket.socket, "__init__", create_and_keep))
        self.enterContext(unittest.mock.patch("socket.getaddrinfo", look_up_name))
        self.enterContext(unittest.mock.patch.dict(os.environ, no_proxy="*"))

    def listen(self):
        """Returns a port that takes connections and never answers."""
        return self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]

    def listen_full(self):
        """Returns a port that ignores attempts to connect, because its listen queue is full."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))
        self.enterContext(socket.create_connection(listener.getsockname()))
        return listener.getsockname()[1]

    def tcp_stalls(self):
        """Returns addresses that stall at one address, at several, and in the TLS handshake."""
        full, silent = self.listen_full(), self.listen()
        self.ports = [full, full]
        return [f"http://127.0.0.1:{full}", f"http://{NAME}:{full}", f"https://127.0.0.1:{silent}"]

    def stalls(self):
        """Yields an address for each step at which connecting can stall."""
        listener = self.enterContext(socket.socket(socket.AF_UNIX))
        listener.bind(f"{self.folder}/full")
        listener.listen(0)
        self.enterContext(socket.socket(socket.AF_UNIX)).connect(f"{self.folder}/full")
        for address in f"http+unix:{self.folder}/full", *self.tcp_stalls():
            self.sockets.clear()
            yield address

    def still_open(self):
        return [opened for opened in self.sockets if opened.fileno() >= 0]


class Asyncio(Case):
    def setUp(self):
        super().setUp()
        runner = self.enterContext(asyncio.Runner())
        self.finish, self.loop = runner.run, runner.get_loop()

    async def check_all_closed(self, client, *context):
        await client.close()
        for _ in range(20):
            await asyncio.sleep(0)
        deadline = time.monotonic() + PATIENCE
        while not HAS_ANYIO_3 and self.still_open() and time.monotonic() < deadline:
            await asyncio.sleep(0.05)
            gc.collect()
        self.assertEqual(self.still_open(), [], context)
        self.assertEqual(asyncio.all_tasks(), {asyncio.current_task()}, context)

    def cancel_at_each_step(self, address, begin, **options):
        """Cancels `begin(client)` after more and more turns of the event loop."""

        async def cancel_after(turns):
            client = headway.AsyncClient(address, **{"token": "", **options})
            call = asyncio.ensure_future(begin(client))
            for _ in range(turns):
                await asyncio.sleep(0)
            call.cancel()
            await asyncio.wait([call], timeout=PATIENCE)
            self.assertTrue(call.done(), (address, turns))
            del call  # its traceback can refer to a socket that anyio has dropped
            await self.check_all_closed(client, address, turns)

        def look_up_at_once(_executor, function, *args):
            """A thread would need a varying number of turns."""
            self.loop.call_soon((found := self.loop.create_future()).set_result, function(*args))
            return asyncio.shield(found)

        self.sockets.clear()
        with unittest.mock.patch.object(self.loop, "run_in_executor", look_up_at_once):
            for turns in range(30):
                self.finish(cancel_after(turns))

    def cancel_everywhere(self, stalls, begin):
        self.start_daemon(*rig.tls_arguments(self.folder))
        options = {"token": self.daemon.token("t", "subscribe *")}
        options["ca_file"] = f"{self.folder}/cert.pem"
        tcp = map(self.daemon.addresses.get, ("http", "https"))
        for address in f"http+unix:{self.daemon.socket}", *tcp, *stalls:
            with self.subTest(address):
                self.cancel_at_each_step(address, begin, **options)

    def test_a_cancelled_call_closes_its_sockets(self):
        self.cancel_everywhere(self.stalls(), lambda client: client.request("GET", "/health"))

    def test_a_cancelled_subscription_closes_its_sockets(self):
        """At a full Unix socket, anyio leaves its socket to the garbage collector."""
        self.cancel_everywhere(self.tcp_stalls(), lambda client: anext(client.subscribe("b")))

    def test_a_cancel_scope_ends_a_subscription_that_has_no_answer_yet(self):
        """Starlette cancels in this way when a browser leaves."""

        async def subscribe(address):
            with anyio.move_on_after(0.1):
                await anext(headway.AsyncClient(address, token="").subscribe("b"))

        async def has_ended(address):
            done, _ = await asyncio.wait(
                [asyncio.create_task(subscribe(address))], timeout=PATIENCE
            )
            return [task.result() for task in done] == [None]

        for address in f"http://127.0.0.1:{self.listen()}", *self.tcp_stalls():
            self.assertTrue(self.finish(has_ended(address)), address)

    def test_a_cancelled_call_through_a_proxy_closes_its_sockets(self):
        os.environ.update(no_proxy="", http_proxy=f"http://127.0.0.1:{self.listen()}")
        self.cancel_at_each_step(f"http://{NAME}", lambda client: client.request("GET", "/health"))

    def test_of_several_addresses_that_connect_only_one_is_kept(self):
        self.enterContext(unittest.mock.patch("headway._async_http.NEXT_ADDRESS_DELAY", 0))
        self.ports = [self.listen() for _ in range(4)]
        self.cancel_at_each_step(f"http://{NAME}", lambda client: client.request("GET", "/health"))

    def test_a_call_that_times_out_closes_its_sockets(self):
        for address in self.stalls():
            client = headway.AsyncClient(address, token="", timeout=0.1)
            with self.assertRaisesRegex(headway.Error, "timed out"):
                self.finish(client.request("GET", "/health"))
            self.finish(self.check_all_closed(client, address))


class Blocking(Case):
    def test_an_interrupted_call_closes_its_sockets(self):
        def interrupt(*_):
            raise KeyboardInterrupt

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        for address in self.stalls():
            client = headway.Client(address, token="")
            with self.subTest(address):
                with self.assertRaises(KeyboardInterrupt):
                    signal.setitimer(signal.ITIMER_REAL, 0.2)
                    client.request("GET", "/health")
                self.assertEqual(self.still_open(), [])

    def test_a_call_that_times_out_closes_its_sockets_and_tries_no_further_address(self):
        for address in self.stalls():
            with self.subTest(address):
                with self.assertRaises(headway.Error):
                    headway.Client(address, token="", timeout=0.1).request("GET", "/health")
                self.assertEqual(self.still_open(), [])
                self.assertLessEqual(sum(type(x) is socket.socket for x in self.sockets), 1)

    def test_an_address_that_refuses_or_does_not_answer_leads_to_the_next(self):
        self.start_daemon()
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        listener = self.start_proxy().listener
        self.ports = [refusing.getsockname()[1], self.listen_full(), listener.getsockname()[1]]
        self.enterContext(unittest.mock.patch("headway._http.CONNECT_TIMEOUT", 0.2))
        self.sockets.clear()
        with headway.Client(f"http://{NAME}", token="") as client:
            with contextlib.suppress(headway.Error):  # headwayd may refuse this name as the Host
                client.request("GET", "/health")
        self.assertEqual((len(self.proxy.requests), self.still_open()), (1, []))

    def test_closing_a_subscription_ends_its_attempt_to_connect(self):
        self.enterContext(unittest.mock.patch("headway._http.CONNECT_TIMEOUT", 10 * PATIENCE))
        for address in self.stalls():
            with self.subTest(address):
                threads = set(threading.enumerate())
                events = headway.Client(address, token="").subscribe("b", timeout=0.1)
                with self.assertRaises(TimeoutError):
                    next(events)
                events.close()
                wait_for(lambda: set(threading.enumerate()) <= threads, "the end of the reader")


if __name__ == "__main__":
    rig.main()
