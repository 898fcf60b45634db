# SPDX-License-Identifier: LGPL-2.1-or-later
"""However and whenever a subscription of AsyncClient ends, it leaves no socket and no task behind.

The cases run with the httpx and anyio that Python finds, so PYTHONPATH can select other versions.
"""
import asyncio
import contextlib
import gc
import importlib.metadata
import itertools
import os
import socket
import tempfile
import time
import unittest
import unittest.mock

import anyio
import rig
from rig import PATIENCE
from support import IS_LONG, long

import headway

# The turns of the event loop after which a subscription is ended. Connecting takes up to about 30.
TURNS_CONNECTING = range(0, 40, 1 if IS_LONG else 3)
TURNS_READING = range(8) if IS_LONG else (0, 5)
# Later versions leave a socket to the garbage collector if they are cancelled just as it connects.
HAS_ANYIO_3 = importlib.metadata.version("anyio").startswith("3.")


async def pass_turns(count):
    for _ in range(count):
        await asyncio.sleep(0)


@long(also_small=True)
class Endings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.daemon = daemon = rig.Daemon(folder, *rig.tls_arguments(folder))
        cls.addClassCleanup(daemon.end)
        daemon.start()
        daemon.call("POST", "/bus/idle/events", [{"topic": "t", "data": 1}])
        for _ in range(4):
            daemon.call("POST", "/bus/flooded/events", [{"topic": "t", "data": "x" * 20_000}] * 40)
        options = {"token": daemon.token("t", "subscribe *"), "ca_file": f"{folder}/cert.pem"}
        addresses = f"http+unix:{daemon.socket}", *map(daemon.addresses.get, ("http", "https"))
        cls.enterClassContext(unittest.mock.patch.dict(os.environ, no_proxy="*"))
        cls.clients = {address: headway.AsyncClient(address, **options) for address in addresses}
        gc.freeze()  # so that the many collections below are fast

    def setUp(self):
        """Keeps all new sockets, so that no garbage collection closes them."""
        self.sockets, self.complaints = [], []
        create = socket.socket.__init__

        def create_and_keep(opened, *args, **options):
            create(opened, *args, **options)
            self.sockets.append(opened)

        self.enterContext(unittest.mock.patch.object(socket.socket, "__init__", create_and_keep))

    def still_open(self):
        return [opened for opened in self.sockets if opened.fileno() >= 0]

    def check_nothing_is_left(self):
        self.assertEqual(self.still_open(), [])
        self.assertEqual(self.complaints, [])

    def note_complaint(self, _loop, context):
        """anyio causes this one if data arrives on a Unix socket just as its read is cancelled."""
        if not context["message"].startswith("Exception in callback Future.set_result("):
            self.complaints.append(context)

    def run_in_new_loop(self, scenario):
        async def run():
            asyncio.get_running_loop().set_exception_handler(self.note_complaint)
            self.sockets.clear()
            self.complaints.clear()
            await scenario

        asyncio.run(run())
        self.check_nothing_is_left()

    async def finish(self, scenario):
        """Checks before the end of the event loop, which would cancel the remaining tasks."""
        task = asyncio.create_task(scenario)
        await asyncio.wait([task], timeout=PATIENCE)
        self.assertTrue(task.done(), "the subscription goes on")
        task.result()
        deadline = time.monotonic() + PATIENCE
        await pass_turns(20)
        while len(asyncio.all_tasks()) > 1:
            self.assertLess(time.monotonic(), deadline, asyncio.all_tasks())
            await asyncio.sleep(0.01)
        await pass_turns(2)
        self.check_nothing_is_left()

    def each_subscription(self):
        """Yields a name, and a function that subscribes."""
        for address, bus, timeout in itertools.product(
            self.clients, ("idle", "flooded"), (None, 3600)
        ):
            self.client = client = self.clients[address]
            yield (address, bus, timeout), lambda: client.subscribe(bus, after=0, timeout=timeout)

    def interrupt_everywhere(self, interrupt):
        """`interrupt(read, moment)` has to run `read()`, and to end it after `moment()`."""

        async def scenario(events, is_connecting, turns):
            has_event = asyncio.Event()

            async def read():
                async for _ in events:
                    has_event.set()
                self.fail("the subscription has ended by itself")

            async def moment():
                if not is_connecting:
                    await has_event.wait()
                await pass_turns(turns)

            await interrupt(read, moment)
            while is_connecting and not HAS_ANYIO_3 and self.still_open():
                await asyncio.sleep(0.01)
                gc.collect()

        for name, subscribe in self.each_subscription():
            moments = [(False, turns) for turns in TURNS_READING]
            moments += [(True, turns) for turns in TURNS_CONNECTING if "idle" in name]
            for moment in moments:
                with self.subTest(name, moment=moment):
                    self.run_in_new_loop(self.finish(scenario(subscribe(), *moment)))

    def leave_everywhere(self, leave):
        """`leave(subscribe)` has to read an event, and then to end the subscription."""
        for name, subscribe in self.each_subscription():
            with self.subTest(name):
                self.run_in_new_loop(self.finish(leave(subscribe)))

    def test_cancel(self):
        async def interrupt(read, moment):
            task = asyncio.create_task(read())
            await moment()
            task.cancel()
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())

        self.interrupt_everywhere(interrupt)

    def test_cancel_in_every_turn(self):
        async def interrupt(read, moment):
            task = asyncio.create_task(read())
            await moment()
            while task.cancel():
                await asyncio.sleep(0)
            self.assertTrue(task.cancelled())

        self.interrupt_everywhere(interrupt)

    @long
    def test_asyncio_timeout(self):
        async def interrupt(read, moment):
            with self.assertRaises(TimeoutError):
                async with asyncio.timeout(None) as limit:
                    timer = asyncio.create_task(moment())
                    timer.add_done_callback(lambda _: limit.reschedule(0))
                    await read()

        self.interrupt_everywhere(interrupt)

    @long
    def test_wait_for(self):
        async def interrupt(read, moment):
            task = asyncio.create_task(read())
            await moment()
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(task, 1e-9)

        self.interrupt_everywhere(interrupt)

    def test_cancel_scope(self):
        async def interrupt(read, moment):
            with anyio.CancelScope() as scope:
                timer = asyncio.create_task(moment())
                timer.add_done_callback(lambda _: scope.cancel())
                await read()

        self.interrupt_everywhere(interrupt)

    @long
    def test_task_group(self):
        """Starlette ends a streaming response in this way when its visitor leaves."""

        async def interrupt(read, moment):
            async with anyio.create_task_group() as group:
                group.start_soon(read)
                await moment()
                group.cancel_scope.cancel()

        self.interrupt_everywhere(interrupt)

    def test_break(self):
        async def leave(subscribe):
            async for _ in subscribe():
                break

        self.leave_everywhere(leave)

    def test_aclose(self):
        async def leave(subscribe):
            async with contextlib.aclosing(subscribe()) as events:
                await anext(events)
            await pass_turns(1)
            self.check_nothing_is_left()

        self.leave_everywhere(leave)

    def test_aclose_in_a_cancelled_scope(self):
        async def leave(subscribe):
            with anyio.CancelScope() as scope:
                async with contextlib.aclosing(subscribe()) as events:
                    await anext(events)
                    scope.cancel()
                    await asyncio.Event().wait()

        self.leave_everywhere(leave)

    def test_garbage_collection_of_a_cycle(self):
        async def leave(subscribe):
            cycle = [subscribe()]
            cycle.append(cycle)
            await anext(cycle[0])
            del cycle
            gc.collect()

        self.leave_everywhere(leave)

    def test_the_end_of_the_event_loop(self):
        async def begin(events):
            await anext(events)

        for name, subscribe in self.each_subscription():
            with self.subTest(name):
                events = subscribe()
                self.run_in_new_loop(begin(events))

    def test_a_subscription_outlives_its_client(self):
        async def leave(subscribe):
            async with contextlib.aclosing(subscribe()) as events:
                await anext(events)
                await self.client.close()
                await pass_turns(20)
                self.assertEqual(len(self.still_open()), 1)

        self.leave_everywhere(leave)


if __name__ == "__main__":
    rig.main()
