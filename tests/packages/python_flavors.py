# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lets one case test each client and HTTP back end of the Python package, on a shared headwayd."""
import asyncio
import concurrent.futures
import inspect
import logging
import os
import tempfile
import threading
import unittest.mock
import uuid

import rig
from rig import PATIENCE

import headway

logging.getLogger("headway").addHandler(logging.NullHandler())


class Case(rig.Case):
    """`client` goes through `proxy`, and `direct` is a blocking client that does not."""

    kind = headway.Client

    @classmethod
    def setUpClass(cls):
        cls.daemon = rig.Daemon(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.addClassCleanup(cls.daemon.end)
        cls.daemon.start()

    def setUp(self):
        super().setUp()
        self.bus = uuid.uuid4().hex
        self.attach()

    def attach(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, self.daemon.environment, clear=True))
        self.start_proxy()
        self.direct = self.enterContext(headway.Client())
        self.client = self.connect()

    def use_own_daemon(self, *settings):
        self.start_daemon(*(f"--set={setting}" for setting in settings))
        self.attach()

    def address(self):
        return self.proxy.address

    def connect(self, **options):
        client = self.kind(self.address(), **options)
        self.addCleanup(self.call, client.close)
        return client

    def begin(self, function, *arguments, **keywords):
        """Returns a future."""
        future = concurrent.futures.Future()

        def run():
            try:
                future.set_result(function(*arguments, **keywords))
            except BaseException as error:
                future.set_exception(error)

        threading.Thread(target=run, daemon=True).start()
        return future

    def call(self, function, *arguments, **keywords):
        future = self.begin(function, *arguments, **keywords)
        self.assertTrue(concurrent.futures.wait([future], PATIENCE).done, "the call hangs")
        return future.result()

    def refusal(self, function, *arguments, **keywords):
        with self.assertRaises(headway.Error) as caught:
            self.call(function, *arguments, **keywords)
        return caught.exception


class Asyncio(Case):
    kind = headway.AsyncClient

    def setUp(self):
        started = concurrent.futures.Future()

        async def serve():
            started.set_result((asyncio.get_running_loop(), stop := asyncio.Event()))
            await stop.wait()

        thread = threading.Thread(target=asyncio.run, args=[serve()], daemon=True)
        thread.start()
        self.loop, stop = started.result()
        self.addCleanup(thread.join, PATIENCE)
        self.addCleanup(self.loop.call_soon_threadsafe, stop.set)
        super().setUp()

    def begin(self, function, *arguments, **keywords):
        async def run():
            result = function(*arguments, **keywords)
            return await result if inspect.isawaitable(result) else result

        return asyncio.run_coroutine_threadsafe(run(), self.loop)


class ForwardProxy(Case):
    def address(self):
        os.environ["http_proxy"] = self.proxy.address
        return "http://headway.invalid"
