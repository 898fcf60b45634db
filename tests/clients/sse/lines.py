# SPDX-License-Identifier: LGPL-2.1-or-later
"""lines.py CLIENT URL TOKEN [NEED...]: reads a stream with an HTTP client that knows nothing of
SSE, and prints a report per line. The parser and the loop that reconnects are what its user writes.
"""
import asyncio
import contextlib
import json
import subprocess
import sys
import time

CLIENT, URL, TOKEN, *NEEDS = sys.argv[1:]


def report(**members):
    print(json.dumps(members), flush=True)


class Parser:
    """Parses one response, and keeps the position of each complete frame in `headers`."""

    def __init__(self, headers):
        self.headers = headers
        self.fields = {}
        self.rest = b""

    def take_line(self, line):
        if line:
            name, _, value = line.partition(":")
            self.fields.setdefault(name, []).append(value.removeprefix(" "))
            return
        fields, self.fields = self.fields, {}
        if "id" in fields:
            self.headers["Last-Event-ID"] = fields["id"][-1]
        if "data" in fields and fields.get("event", ["message"]) == ["message"]:
            report(data="\n".join(fields["data"]))

    def take_bytes(self, chunk):
        *lines, self.rest = (self.rest + chunk).split(b"\n")
        for line in lines:
            self.take_line(line.decode())


def read_with_requests(parser):
    import requests

    with contextlib.suppress(requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
        with requests.get(URL, headers=parser.headers, stream=True) as response:
            response.raise_for_status()
            if "bytes" in NEEDS:
                for line in response.iter_lines():
                    parser.take_line(line.decode())
            else:
                for line in response.iter_lines(decode_unicode=True):
                    parser.take_line(line)


def read_with_httpx(parser):
    import httpx

    options = {"timeout": 45} if "read timeout" in NEEDS else {}
    with contextlib.suppress(httpx.NetworkError, httpx.RemoteProtocolError):
        with httpx.stream("GET", URL, headers=parser.headers, **options) as response:
            response.raise_for_status()
            if "bytes" in NEEDS:
                for chunk in response.iter_bytes():
                    parser.take_bytes(chunk)
            else:
                for line in response.iter_lines():
                    parser.take_line(line.removesuffix("\n"))


def read_with_aiohttp(parser):
    import aiohttp

    async def read():
        async with aiohttp.ClientSession(raise_for_status=True) as session:
            async with session.get(URL, headers=parser.headers) as response:
                content = response.content
                async for chunk in content.iter_any() if "long lines" in NEEDS else content:
                    parser.take_bytes(chunk)

    with contextlib.suppress(aiohttp.ClientConnectionError, aiohttp.ClientPayloadError):
        asyncio.run(read())


def read_with_curl(parser):
    headers = [f"-H{name}: {value}" for name, value in parser.headers.items()]
    with subprocess.Popen(["curl", "-sN", *headers, URL], stdout=subprocess.PIPE) as curl:
        for line in curl.stdout:
            parser.take_bytes(line)


def main():
    headers = {"Authorization": f"Bearer {TOKEN}", "Accept": "text/event-stream"}
    while True:
        globals()[f"read_with_{CLIENT}"](Parser(headers))
        time.sleep(1)


main()
