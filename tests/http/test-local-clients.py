# SPDX-License-Identifier: LGPL-2.1-or-later
"""headwayd does not take stock HTTP clients on its Unix socket for proxies."""

import shlex
import sys

from daemon_case import DaemonCase, main
from support import long, needs

# Each client publishes the text "hello", and prints the log of the bus.
TOPIC = "http://localhost/bus/b/topics/t"
LOG = "http://localhost/bus/b/log"

HTTPX = f"""
import httpx, os
client = httpx.Client(transport=httpx.HTTPTransport(uds=os.environ["S"]))
client.post("{TOPIC}", content="hello").raise_for_status()
print(client.get("{LOG}").text)
"""
AIOHTTP = f"""
import aiohttp, asyncio, os
async def main():
    async with aiohttp.ClientSession(connector=aiohttp.UnixConnector(os.environ["S"])) as session:
        (await session.post("{TOPIC}", data="hello")).raise_for_status()
        print(await (await session.get("{LOG}")).text())
asyncio.run(main())
"""
LIBSOUP = f"""
import gi, os
gi.require_version("Soup", "3.0")
from gi.repository import Gio, GLib, Soup
session = Soup.Session(remote_connectable=Gio.UnixSocketAddress.new(os.environ["S"]))
message = Soup.Message.new("POST", "{TOPIC}")
message.set_request_body_from_bytes("text/plain", GLib.Bytes.new(b"hello"))
session.send_and_read(message)
print(session.send_and_read(Soup.Message.new("GET", "{LOG}")).get_data().decode())
"""
NODE = """
const http = require('node:http');
const socketPath = process.env.S;
const print = (response) => response.pipe(process.stdout);
const read = (response) => response.resume() && http.get({ socketPath, path: '/bus/b/log' }, print);
http.request({ socketPath, method: 'POST', path: '/bus/b/topics/t' }, read).end('hello');
"""
GO = """package main

import ("io"; "net"; "net/http"; "os"; "strings")

func main() {
    dial := func(_, _ string) (net.Conn, error) { return net.Dial("unix", os.Getenv("S")) }
    client := http.Client{Transport: &http.Transport{Dial: dial}}
    _, err := client.Post("http://unix/bus/b/topics/t", "text/plain", strings.NewReader("hello"))
    if err != nil { panic(err) }
    response, err := client.Get("http://unix/bus/b/log")
    if err != nil { panic(err) }
    io.Copy(os.Stdout, response.Body)
}
"""


class LocalClientsTest(DaemonCase):
    has_tcp = False

    def check(self, *command):
        self.assertIn('"data":"hello"', self.shell(shlex.join(command)))

    @needs("curl")
    def test_curl(self):
        curl = 'curl -fsS --unix-socket "$S"'
        self.check("sh", "-ec", f"{curl} -H Content-Type:text/plain -d hello {TOPIC}; {curl} {LOG}")

    @needs("module:httpx")
    def test_httpx(self):
        self.check(sys.executable, "-c", HTTPX)

    @needs("module:gi")
    def test_libsoup(self):
        self.check(sys.executable, "-c", LIBSOUP)

    @needs("node")
    def test_node(self):
        self.check("node", "-e", NODE)

    @long
    @needs("module:aiohttp")
    def test_aiohttp(self):
        self.check(sys.executable, "-c", AIOHTTP)

    @long
    @needs("go")
    def test_go(self):
        (self.folder / "main.go").write_text(GO)
        self.check("env", f"GOCACHE={self.folder}/cache", "go", "run", "main.go")


if __name__ == "__main__":
    main()
