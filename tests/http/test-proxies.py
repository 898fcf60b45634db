# SPDX-License-Identifier: LGPL-2.1-or-later
"""The proxies of the manual pass the streams of pages to headwayd, and nothing else.

A proxy that adds no token gets nothing on the Unix socket, and works with a TCP address.
"""

import base64
import contextlib
import http.client
import itertools
import json
import re
import socket
import string

import harness
from daemon_case import DOCS, DaemonCase, example, main, wait_for
from support import batches, long, needs
from support.headwayd import UnixConnection
from support.requirements import find_program

ORIGIN = "http://localhost"
CHAT = DOCS / "examples/chat/nginx.conf"
# For each of these, a proxy that decodes and tidies up a path sees /bus/b/events.
DISGUISED = [
    "/bus/b/log/../events",
    "/bus/b/log/%2e%2e/events",
    "/bus/b/log%2F..%2Fevents",
    "/bus/b/topics/..%2Fevents",
    "/bus/b/./events",
    "/bus/b%2Fevents",
    "/bus//b/events",
    "/bus/b//events",
    "/bus/b/events//",
    "//bus/b/events",
    "/session/..%2Fbus%2Fb/events",
    "/session/..%2Fbus%2Fb%2Fevents",
]
OTHERS = [
    *(f"/bus/{bus}{rest}" for bus in ("b", "events") for rest in ("", "/", "/log", "/values")),
    *(f"/bus/b/{name}/events" for name in ("topics", "groups", "jobs", "log")),
    *(f"/bus/b/events{rest}" for rest in ("/../log", "%2F..%2Flog", "%0A", "%3F", ";a", "2", "/a")),
    *(f"/bus/b{rest}" for rest in ("?/events", "/log?a=/bus/b/events", "/log#/events")),
    *("/bus", "/bus/", "/bus//events", "/BUS/b/events", "/bus/b/EVENTS", "/a/bus/b/events"),
    *(
        "/session/b/events",
        "/batches",
        "/tickets",
        "/metrics",
        "/presences/events",
        "/page/page.js",
    ),
    f"{ORIGIN}/bus/b/log",
]
STREAMS = [
    *("", "after=0", "last=1", "since=1h", "values=1", "snapshot=1", "types=none", "format=data"),
    *("fair=1", "mode=routed", "mode=broadcast", "maxQueued=16"),
]
REPLAYS = ["follow=0", "until=0s", "before=1000"]


def nginx_site():
    server = example("proxies.md", "server_name").replace("443 ssl http2", "127.0.0.1:8080")
    return server.replace("ssl_", "# ").replace("/var/log/nginx/error.log", "stderr")


def caddy_site():
    return example("proxies.md", "handle_errors").partition("\n")[2]


class Site:
    """A subclass starts its proxy in start_proxy(), on the Unix socket `address`."""

    settings = "http-host-names=localhost\n"

    def setUp(self):
        super().setUp()
        self.address = f"{self.folder}/proxy"
        # Only the proxy can refuse a request with this token.
        self.token = self.shell("headway token create all publish,subscribe,manage,work '*'")
        self.start_proxy()
        wait_for(self.is_listening, "the proxy")

    def is_listening(self):
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(self.address) == 0

    def adapted(self, text):
        for old, new in {
            "127.0.0.1:8080": f"unix:{self.address}",
            "127.0.0.1:8787": f"127.0.0.1:{self.headwayd.port}",
            "127.0.0.1:8000": f"unix:{self.folder}/absent",
            "/run/headway": f"{self.folder}/headway",
            "TOKEN": self.token,
        }.items():
            text = text.replace(old, new)
        return text

    def start_nginx(self, server=None):
        """Runs the configuration of the chat, or `server` in place of its own."""
        text = CHAT.read_text()
        if server:
            text = text[: text.index("server {")] + server + "}"
        (self.folder / "headway-away.conf").write_text(example("proxies.md", "location @away"))
        (self.folder / "conf").write_text(self.adapted(text))
        self.start(f"exec {find_program('nginx')} -p . -c conf -e stderr")

    def start_caddy(self, site):
        start = f"{{\nadmin off\nauto_https off\n}}\nhttp:// {{\nbind unix/{self.address}\n"
        (self.folder / "Caddyfile").write_text(self.adapted(start + site))
        self.start("HOME=$PWD exec caddy run")

    def send(self, method, target, *headers):
        """Returns the answer, whose body is unread. No library tidies up the target."""
        lines = [f"{method} {target} HTTP/1.1", "Host: localhost", f"Origin: {ORIGIN}", *headers]
        with socket.socket(socket.AF_UNIX) as peer:
            peer.settimeout(harness.PATIENCE)
            peer.connect(self.address)
            peer.sendall("\r\n".join([*lines, "", ""]).encode())
            answer = self.enterContext(http.client.HTTPResponse(peer, method=method))
        answer.begin()
        return answer

    def send_with_token(self, method, target):
        with self.send(method, target, f"Authorization: Bearer {self.token}") as answer:
            return answer

    def stream_of(self, bus):
        ticket = self.ask("POST", "/tickets", {"bus": bus, "origin": ORIGIN})["ticket"]
        return f"/bus/{bus}/events?ticket={ticket}"


class PublicSite(Site):
    def test_a_page_reads_a_bus_of_any_name(self):
        characters = string.ascii_letters + string.digits + "._~-"
        for bus in "b", "events", "log", "bus", "...", ".a", "~", "-", characters, "n" * 255:
            self.publish(bus, bus=bus)
            url = self.stream_of(bus) + "&follow=0"
            for target in {url, url.replace("?", "/?"), url.replace("~", "%7E")}:
                answer = self.send("GET", target)
                self.assertIn(f'"data":{json.dumps(bus)}', answer.read().decode(), target)

    def test_head_and_preflights_pass(self):
        self.publish(1)
        url = self.stream_of("b")
        self.assertEqual(self.send("HEAD", url).headers["Headway-Last-Id"], "1")
        preflight = self.send("OPTIONS", url, "Access-Control-Request-Method: GET")
        self.assertIn("GET", preflight.headers["Access-Control-Allow-Methods"])

    def test_no_other_request_reaches_headwayd(self):
        def is_passed(method, target):
            answer = self.send_with_token(method, target)
            return answer.status < 300 or "Vary" in answer.headers

        self.publish(1)
        self.publish(1, bus="events")
        # Every answer of headwayd has that header, even a refusal.
        self.assertIn("Vary", self.send_with_token("GET", "/bus/b/events?wait=60").headers)
        requests = [
            *itertools.product(["GET", "HEAD", "OPTIONS", "POST"], DISGUISED + OTHERS),
            *itertools.product(["POST", "PUT", "PATCH", "DELETE", "get"], ["/bus/b/events"]),
        ]
        self.assertEqual([request for request in requests if is_passed(*request)], [])

    def test_the_name_of_a_bus_leads_to_no_other_route(self):
        self.publish(1)
        encoded = "b%2Flog", "b%2Flog%3F", "b%2Flog%23", "b%252Flog", "b%00", "%2e%2e"
        for name in *encoded, "b#", "b%2Flog#", ".", "..":
            answer = self.send_with_token("GET", f"/bus/{name}/events")
            self.assertGreaterEqual(answer.status, 400, name)

    def test_whatever_stays_open_counts_as_a_subscriber(self):
        def subscribers():
            return self.ask("GET", "/bus/b")["subscribers"]

        self.ask("PUT", "/bus/b", {"maxSubscribers": 2}, 201)
        self.publish(1)
        url = self.stream_of("b")
        self.assertEqual(self.send("GET", f"{url}&wait=60").status, 400)
        for query in STREAMS:
            with self.subTest(query), contextlib.closing(self.send("GET", f"{url}&{query}")):
                self.assertEqual(subscribers(), 1)
                # Tickets can take half of the places, so these are all refused.
                for other in query, *REPLAYS:
                    self.assertIn(b'"reason":"limit"', self.send("GET", f"{url}&{other}").read())
            wait_for(lambda: subscribers() == 0, "the end of the stream")


@needs("nginx")
class ChatTest(PublicSite, DaemonCase):
    def start_proxy(self):
        self.start_nginx()


@needs("nginx")
class ApplicationTest(PublicSite, DaemonCase):
    def start_proxy(self):
        self.start_nginx(f"server {{ listen 127.0.0.1:8080; {example('web.md', 'proxy_pass')} }}")


@needs("nginx")
class NginxTest(PublicSite, DaemonCase):
    def start_proxy(self):
        start = "location / {\n"
        self.start_nginx(nginx_site().replace(start, start + example("proxies.md", "$request_uri")))


@long
@needs("caddy")
class CaddyTest(PublicSite, DaemonCase):
    def start_proxy(self):
        self.start_caddy(example("proxies.md", "@other") + caddy_site())


class WithoutToken(Site):
    """A subclass returns a configuration of the manual from site(), and runs it in launch()."""

    def start_proxy(self):
        self.publish("secret")
        self.launch(self.change(re.sub(".*Bearer TOKEN.*", "", self.site())))

    def visit(self, path, host="localhost", **headers):
        """Unlike a browser, this visitor sends nothing that would reveal the proxy."""
        with contextlib.closing(UnixConnection(self.address)) as connection:
            connection.request("GET", path, headers={"Host": host, **headers})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()


class OnTheSocket(WithoutToken):
    def change(self, site):
        return site

    def test_neither_a_visitor_nor_a_page_is_served(self):
        for status, text in (
            self.visit("/bus/b/log", "events.example.org"),
            self.visit("/bus/b/log", Referer=ORIGIN),
            self.visit(self.stream_of("b") + "&follow=0"),
        ):
            self.assertEqual(status, 401)
            self.assertIn("a proxy must add a token", text)


class OnTcp(WithoutToken):
    def change(self, site):
        return re.sub("unix[:/]/run/headway/http.sock", "127.0.0.1:8787", site)

    def test_each_caller_needs_its_own_credentials(self):
        self.assertEqual(self.visit("/bus/b/log")[0], 401)
        self.assertIn("secret", self.visit(self.stream_of("b") + "&follow=0")[1])
        password = base64.b64encode(f"github:{self.token}".encode()).decode()
        with contextlib.closing(UnixConnection(self.address)) as connection:
            connection.request(
                "POST", "/bus/b/topics/t", "1", {"Authorization": f"Basic {password}"}
            )
            self.assertEqual(connection.getresponse().status, 200)

    def test_a_slow_bus_holds_back_no_other_result_of_a_request(self):
        self.ask("PUT", "/bus/slow", status=201)
        self.start(batches.SLOW_GUARD)
        wait_for(lambda: batches.has_guard(UnixConnection(self.environment["S"])), "the guard")
        largest = json.dumps(batches.batch("fast", 1)).ljust(500_000)
        with contextlib.closing(UnixConnection(self.address)) as connection:
            answer = batches.send(
                connection,
                batches.encode([batches.batch("slow", 1), largest]),
                Authorization=f"Bearer {self.token}",
                Accept_Encoding="gzip",
            )
            self.assertEqual(batches.read(answer, 1), {2: batches.ids(1)})
            (self.folder / "open").touch()
            self.assertEqual(batches.read(answer), {1: batches.ids(1)})


@needs("nginx")
class NginxOnTheSocketTest(OnTheSocket, DaemonCase):
    site, launch = staticmethod(nginx_site), Site.start_nginx


@needs("nginx")
class BareNginxTest(OnTheSocket, DaemonCase):
    launch = Site.start_nginx

    def site(self):
        return re.sub("proxy_set_header.*", "", nginx_site()).replace("version 1.1", "version 1.0")


@needs("nginx")
class NginxOnTcpTest(OnTcp, DaemonCase):
    site, launch = staticmethod(nginx_site), Site.start_nginx


@needs("nginx")
class BalancerTest(OnTcp, DaemonCase):
    """The load balancer of a cluster, behind the nginx of a site."""

    launch = Site.start_nginx

    def site(self):
        inner = f"unix:{self.folder}/balancer"
        balancer = re.sub(
            r"192\.0\.2\.\d+:8080", "127.0.0.1:8787", example("cluster.md", "upstream")
        )
        outer = re.sub("proxy_pass .*", f"proxy_pass http://{inner};", nginx_site())
        return balancer.replace("listen 8000", f"listen {inner}") + outer


@long
@needs("caddy")
class CaddyOnTheSocketTest(OnTheSocket, DaemonCase):
    site, launch = staticmethod(caddy_site), Site.start_caddy


@long
@needs("caddy")
class CaddyOnTcpTest(OnTcp, DaemonCase):
    site, launch = staticmethod(caddy_site), Site.start_caddy


@long
@needs("caddy")
class CompressingCaddyTest(OnTcp, DaemonCase):
    launch = Site.start_caddy

    def site(self):
        return "encode gzip\n" + caddy_site()


if __name__ == "__main__":
    main()
