# SPDX-License-Identifier: LGPL-2.1-or-later
"""No answer or file exhausts the memory of a client, and the largest events still arrive.

Each client is a process with a limit on its memory, and must end by itself with an error that names
the cause. The server is a stand-in whose answers do not end.
"""
import base64
import contextlib
import functools
import itertools
import os
import socket
import subprocess
import sys
import threading
import unittest
import zlib
from typing import Iterable, Iterator

import node_package
import rig
from support import long, needs
from support.requirements import IS_SANITIZED

import headway

MIB = 1 << 20
SMALL_CAP, LARGE_CAP = 400 * MIB, 1200 * MIB  # of memory; the second is for an answer of 256 MiB
JSON, STREAM = "application/json", "text/event-stream"
GZIP, CHUNKED = "Content-Encoding: gzip", "Transfer-Encoding: chunked"
REFUSAL = b'{"code":"invalid_option","error":"it has been read"}'
FILLER = b" " * MIB


def head(status: int, kind: str, *lines: str) -> bytes:
    return "\r\n".join([f"HTTP/1.1 {status} X", f"Content-Type: {kind}", *lines, "\r\n"]).encode()


def endless(start: bytes, piece: bytes = FILLER) -> Iterator[bytes]:
    return itertools.chain([start], itertools.repeat(piece))


def sized(status: int, kind: str, body: bytes, *lines: str) -> list[bytes]:
    return [head(status, kind, f"Content-Length: {len(body)}", *lines), body]


def padded(kind: str, text: bytes, size: int) -> list[bytes]:
    """A successful answer of `size` bytes."""
    count, rest = divmod(size - len(text), MIB)
    return [head(200, kind, f"Content-Length: {size}"), text + FILLER[:rest], *[FILLER] * count]


@functools.cache
def bomb(start: bytes = b"", wbits: int = 31) -> bytes:
    """The first 2 GiB of a compressed text, in 2 MiB."""
    packer = zlib.compressobj(wbits=wbits)
    first, block = (
        packer.compress(text) + packer.flush(zlib.Z_FULL_FLUSH) for text in (start, FILLER)
    )
    return first + block * 2048


class Client(rig.Case):
    """The cases for every client. Each subclass says how to run one."""

    decompresses = True
    reserved = 0  # bytes that count against the limit, although the client does not use them
    variables: dict[str, str] = {}

    def command(self, action: str, *arguments: str) -> list[str]:
        raise NotImplementedError

    def serve(self, *answers: Iterable[bytes]) -> None:
        """Gives one answer to each connection."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.addCleanup(rig.shut_down, [listener])
        self.address = f"http://127.0.0.1:{listener.getsockname()[1]}"

        def answer() -> None:
            for pieces in answers:
                with contextlib.suppress(OSError), listener.accept()[0] as connection:
                    connection.recv(65536)
                    for piece in pieces:
                        connection.sendall(piece)
                    while connection.recv(65536):
                        pass

        threading.Thread(target=answer, daemon=True).start()

    def locate(self) -> dict[str, str]:
        return {"HEADWAY_ADDRESS": self.address, **self.variables}

    def run_client(self, *action: str, cap: int = SMALL_CAP) -> str:
        environment = {**rig.Daemon(self.folder).environment, **self.locate()}
        # AddressSanitizer reserves terabytes.
        limits = [
            "prlimit",
            "--core=0",
            "--cpu=60",
            f"--data={-1 if IS_SANITIZED else cap + self.reserved}",
        ]
        done = subprocess.run(
            limits + self.command(*action),
            env=environment,
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=4 * rig.PATIENCE,
        )
        self.assertIn(done.returncode, range(100), done.stderr[-2000:])
        self.assertNotRegex(done.stderr, "Traceback|CRITICAL|\n    at ")
        return done.stdout + done.stderr

    def check(self, action: str, answer: Iterable[bytes], says: str, cap: int = SMALL_CAP) -> None:
        self.serve(answer)
        self.assertRegex(self.run_client(action, cap=cap)[:2000], says)

    def test_an_endless_error_page_is_cut(self) -> None:
        start = b"%x\r\n%s\r\n" % (len(REFUSAL), REFUSAL)
        self.check("call", endless(head(400, JSON) + REFUSAL), "has been read")
        chunks = endless(head(400, JSON, CHUNKED) + start, b"100000\r\n%s\r\n" % FILLER)
        self.check("call", chunks, "has been read")

    def test_an_endless_refusal_of_a_stream_is_cut(self) -> None:
        length = f"Content-Length: {1 << 40}"
        self.check("subscribe", endless(head(400, JSON, length) + REFUSAL), "has been read")

    def test_a_compressed_error_page_is_cut(self) -> None:
        for action in "call", "subscribe":
            says = "has been read" if self.decompresses else "400"
            self.check(action, sized(400, JSON, bomb(REFUSAL), GZIP), says)

    def test_an_endless_head_is_refused(self) -> None:
        self.check("call", endless(b"HTTP/1.1 200 X\r\n", b"X: y\r\n" * 10000), "navailable|failed")

    def test_an_endless_line_is_refused(self) -> None:
        self.check("subscribe", endless(head(200, STREAM) + b"data: "), "16 MiB|16777216")

    def test_an_endless_answer_is_refused(self) -> None:
        self.check("call", endless(head(200, JSON)), "larger than 256 MiB", LARGE_CAP)

    @long
    def test_a_compressed_answer_is_refused(self) -> None:
        says = "larger than 256 MiB" if self.decompresses else "not JSON"
        self.check("call", sized(200, JSON, bomb(), GZIP), says, LARGE_CAP)

    @long
    def test_an_answer_can_have_exactly_the_limit(self) -> None:
        self.check("call", padded(JSON, b"[]", 256 * MIB), r"\A(\[\]\n)?\Z", 2 * LARGE_CAP)
        self.check("call", padded(JSON, b"[]", 256 * MIB + 1), "larger than 256 MiB", LARGE_CAP)

    def test_a_huge_ca_file_is_refused(self) -> None:
        self.serve()
        self.address = self.address.replace("http", "https")
        self.assertIn("larger than 16 MiB", self.run_client("trust", self.create_huge_file()))

    def create_huge_file(self) -> str:
        with open(f"{self.folder}/huge", "wb") as file:
            file.truncate(1 << 30)
        return file.name

    def test_the_largest_event_arrives(self) -> None:
        self.start_daemon("--http-address=127.0.0.1:0", "--set=event-max-bytes=5242880")
        self.daemon.call("POST", "/bus/b/events", {"topic": "t", "data": "x" * (5 * MIB - 64)})
        self.address = self.daemon.addresses["http"]
        token = rig.read_text(self.daemon.ready["tokenFile"]).strip()
        self.variables = {"HEADWAY_TOKEN": token}
        self.assertGreaterEqual(self.run_client("subscribe").count("x"), 5 * MIB - 64)


class Command(Client):
    """This also covers libheadway, with which the command makes its requests."""

    def command(self, action: str, *arguments: str) -> list[str]:
        words = {
            "call": ["get", "b"],
            "subscribe": ["sub", "b", "--after=0", "--count=1"],
            "trust": ["--ca-file", *arguments, "buses"],
            "token": ["--token-file", *arguments, "buses"],
        }
        return [os.environ["HEADWAY"], *words[action]]

    def test_a_token_file_has_a_limit(self) -> None:
        self.serve(sized(400, JSON, REFUSAL))
        self.assertIn("larger than 1 MiB", self.run_client("token", self.create_huge_file()))
        with open(f"{self.folder}/full", "wb") as file:
            file.write(b"token".ljust(MIB))
        self.assertIn("has been read", self.run_client("token", file.name))


class Package(Client):
    """The cases for both packages."""

    def test_the_client_goes_on_after_a_cut_page(self) -> None:
        self.serve(endless(head(400, JSON) + REFUSAL), sized(200, JSON, b"[]"))
        self.assertRegex(self.run_client("call", "again"), r"has been read\n\[\]")


class Python(Package):
    flavor = "Client"

    def command(self, *action: str) -> list[str]:
        return [sys.executable, f"{rig.HERE}/limits-driver.py", self.flavor, *action]

    @long
    def test_unknown_fields_of_a_stream_are_not_kept(self) -> None:
        fields = (b"%d: x%s\n" % (number, b"x" * MIB) for number in range(SMALL_CAP // MIB))
        end = b'data: {"id":1,"type":"t","data":"the end"}\n\n'
        self.check("subscribe", itertools.chain([head(200, STREAM)], fields, [end]), "the end")

    @long
    def test_a_backup_has_no_limit(self) -> None:
        answer = padded("application/vnd.sqlite3", b"", 257 * MIB)
        self.check("backup", answer, f"^{257 * MIB}$", LARGE_CAP)


class Blocking(Python):
    def test_a_batch_can_have_exactly_the_limits(self) -> None:
        self.start_daemon("--set=principal-bytes-per-second=0")
        with headway.Client(f"http+unix:{self.daemon.socket}", token="") as client:
            self.assertEqual(len(client.publish_many("b", iter([("t", 1)] * 4096))), 4096)
            events = [("t", "x" * (MIB // 8 - len('{"topic":"t","data":""},')))] * 128
            self.assertEqual(
                len(client.publish_many("b", [("t", events[0][1][1:]), *events[1:]])), 128
            )
            for too_many in [("t", 1)] * 4097, events:
                with self.assertRaisesRegex(headway.Error, "a batch can have"):
                    client.publish_many("b", too_many)

    def test_an_endless_batch_is_refused(self) -> None:
        self.serve()
        self.assertRegex(self.run_client("batch", "1"), "^too_large: .*4096 events")
        self.assertRegex(self.run_client("batch", str(MIB)), "^too_large: .*16 MiB")

    def test_deep_nesting_is_an_error_of_the_package(self) -> None:
        deep = b"[" * MIB
        self.check("call", sized(200, JSON, deep), "^invalid_answer: .*nested")
        self.check("call", sized(400, JSON, deep), "status 400")
        self.check("subscribe", [head(200, STREAM), b"data: %s\n\n" % deep], "^invalid_answer")
        self.assertRegex(self.run_client("nest"), "^invalid_json: .*nested")


class Asyncio(Python):
    flavor = "AsyncClient"

    def test_endless_results_of_shared_batches_are_refused(self) -> None:
        """The batches then fail, or go to the routes of their buses."""
        alone = sized(400, JSON, REFUSAL, "Connection: close")
        self.serve(endless(head(200, "application/x-ndjson")), alone, alone)
        self.assertRegex(self.run_client("share"), "16 MiB|has been read")

    def test_a_compressed_stream_is_read_in_pieces(self) -> None:
        event = zlib.compress(b'data: {"id":1,"type":"t","data":"unpacked"}\n\n', wbits=31)
        self.check("subscribe", sized(200, STREAM, event, GZIP), "unpacked")
        self.check("subscribe", sized(200, STREAM, bomb(), GZIP), "16 MiB")


class Proxied:
    """The server acts as a proxy, so the name of the host is never looked up."""

    address: str
    test_the_largest_event_arrives = None

    def locate(self) -> dict[str, str]:
        scheme = self.address.partition(":")[0]
        return {"HEADWAY_ADDRESS": f"{scheme}://headway.invalid", "all_proxy": self.address}


class ProxiedBlocking(Proxied, Python):
    test_a_compressed_stream_is_read_in_pieces = Asyncio.test_a_compressed_stream_is_read_in_pieces


@long
class ProxiedAsyncio(Proxied, Asyncio):
    pass


@needs("node")
class Node(Package):
    reserved = 512 * MIB  # V8 maps this for compiled code
    decompresses = False
    test_endless_results_of_shared_batches_are_refused = (
        Asyncio.test_endless_results_of_shared_batches_are_refused
    )
    test_an_endless_batch_is_refused = Blocking.test_an_endless_batch_is_refused

    def command(self, *action: str) -> list[str]:
        return ["node", f"{node_package.built()}/limits-driver.mjs", *action]

    def test_the_browser_module(self) -> None:
        self.check("page", endless(head(400, JSON) + REFUSAL), "has been read")
        self.check("page", endless(head(200, JSON)), "not an event stream")
        self.check("page", endless(head(200, STREAM) + b"data: "), "^invalid_answer: .*16 MiB")


@needs("module:gi")
@unittest.skipUnless("GI_TYPELIB_PATH" in os.environ, "only with a build that has the bindings")
class Library(rig.Case):
    reserved = 0
    serve, run_client, locate, variables = (
        Client.serve,
        Client.run_client,
        Client.locate,
        Client.variables,
    )

    def command(self, *calls: str) -> list[str]:
        code = """
import functools, os, sys, gi
gi.require_version("Headway", "1")
from gi.repository import Headway
client = Headway.Client(uri=os.environ["HEADWAY_ADDRESS"])
for call in sys.argv[1:]:
    try:
        print(eval(call))
    except Headway.Error as error:
        print(error.message)
"""
        return [sys.executable, "-c", code, *calls]

    def test_the_client_goes_on_after_a_cut_page(self) -> None:
        self.serve(endless(head(400, JSON) + REFUSAL), sized(200, JSON, b'{"id":7}'))
        call = "client.publish('b', 't', 1)"
        self.assertRegex(self.run_client(call, call), "has been read\n7\n")

    def test_deep_nesting_is_an_error_of_the_library(self) -> None:
        self.serve()
        data = "functools.reduce(lambda inner, _: [inner], range(200_000), [])"
        self.assertIn("nested too deeply", self.run_client(f"client.publish('b', 't', {data})"))


@needs("module:celery")
class Celery(rig.Case):
    def check(self, code: str, says: str) -> None:
        command = ["prlimit", "--core=0", f"--data={LARGE_CAP}", sys.executable, "-c", code]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120)
        self.assertRegex(done.stderr.splitlines()[-1], says)

    def test_a_huge_token_file_is_refused(self) -> None:
        with open(f"{self.folder}/huge", "wb") as file:
            file.truncate(2 << 30)
        self.check(
            "import headway.celery, kombu; kombu.Connection("
            "'headway://', transport_options={'token_file': 'huge'}).channel()",
            "ValueError: .*larger than 1 MiB",
        )

    def test_a_compressed_state_has_a_limit(self) -> None:
        with open(f"{self.folder}/state", "wb") as file:
            file.write(base64.b64encode(bomb(wbits=15)))
        self.check(
            "from headway.celery._values import to_payload;"
            "to_payload({'zlib': open('state').read()})",
            "Error: .*larger than 256 MiB",
        )


if __name__ == "__main__":
    del Client, Package, Python
    rig.main()
