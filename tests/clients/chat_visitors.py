# SPDX-License-Identifier: LGPL-2.1-or-later
"""Visits the chat of docs/streaming.md as many users at once, without a browser."""
import asyncio
import contextlib
import json
import resource

from browser import SITE_NAME
from chat_case import ChatCase


async def for_each(items, at_once, function):
    async def run():
        for item in items:
            await function(item)

    items = iter(items)
    await asyncio.gather(*(run() for _ in range(at_once)))


async def read_status(reader):
    return int((await reader.readuntil(b"\r\n\r\n"))[9:12])


async def read_lines(reader):
    """Yields the lines of whole events, because a killed headwayd can leave the last one cut off."""
    with contextlib.suppress(asyncio.IncompleteReadError):
        while True:
            for line in (await reader.readuntil(b"\n\n")).splitlines():
                yield line


class Site:
    """The requests of the page, without a browser."""

    def __init__(self, port):
        self.port = port

    async def begin(self, line, cookie, body=""):
        """Sends a request, and does not wait for its answer."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port, limit=1 << 20)
        host = f"{SITE_NAME}:{self.port}"
        cookie = f"Cookie: {cookie}\r\n" if cookie else ""
        writer.write(
            f"{line} HTTP/1.0\r\nHost: {host}\r\nOrigin: http://{host}\r\n"
            f"{cookie}Content-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        return reader, writer

    async def send(self, line, user, body=""):
        reader, writer = await self.begin(line, user and f"chat_user={user}", body)
        return reader, writer, await read_status(reader)

    async def call(self, user, name, body=""):
        """Returns None if the call is refused."""
        reader, writer, status = await self.send(f"POST /api/{name}", user, body)
        with contextlib.closing(writer):
            return json.loads(await reader.read()) if status == 200 else None

    def open(self, user, answer, ticket):
        query = f"ticket={ticket}&after={answer['after']}"
        query += f"&topic={answer['topic']}&topic={answer['topic']}.*"
        return self.send(f"GET /bus/{answer['bus']}/events?{query}", user)

    async def read(self, user, answer, reconnects=False, on_words=None):
        """Returns the words of an answer, or says what is wrong with it.

        With `reconnects`, it resumes a stream that a restart of headwayd has ended.
        It calls `on_words` whenever a part of the answer arrives.
        """
        ticket = await self.call(user, "ticket")
        words, position = [], answer["after"]
        while True:
            reader, writer, status = await self.open(user, answer | {"after": position}, ticket)
            fields = {}
            with contextlib.closing(writer):
                async for line in read_lines(reader):
                    if line.strip():
                        name, _, value = line.partition(b":")
                        fields[name] = value.strip()
                        continue
                    position = fields.pop(b"id", b"").decode() or position
                    data = fields.pop(b"data", b'{"type":null}')
                    event = json.loads(data)
                    if event["type"] == "message":
                        words += event["data"].split()
                        if on_words:
                            on_words()
                    elif event["type"] == "job_done":
                        return words
                    elif event["type"] == "job_failed":
                        return "failed"
                    elif event["type"] == "gap" or b'"truncated":true' in data:
                        return "lost"
                    elif event["type"] == "closed" and b'"stop"' not in data:
                        return "turned away"
            if not reconnects or status not in (200, 502, 503):
                return f"cut off with the status {status}"
            await asyncio.sleep(0.5)


class VisitorCase(ChatCase):
    @classmethod
    def setUpClass(cls):
        """This test starts no browser."""
        resource.setrlimit(
            resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2
        )
