# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which HTTP requests of libheadway share a connection, and which are sent again when that
connection breaks.
"""
import contextlib
import pathlib
import socket
import ssl
import struct
import sys
import threading
import time
import urllib.parse

import rig
from rig import QUEUE
from support import find_program, long, needs

PRELUDE = """
import gi, os, sys, threading
gi.require_version('Headway', '1')
from gi.repository import Gio, GLib, Headway
client = Headway.Client(uri=os.environ['HEADWAY_ADDRESS'], retry_ms=int(sys.argv[1]),
                        ca_file=os.environ.get('CA_FILE'), token=os.environ.get('TOKEN'))
def manage(method, signature, *arguments): return client.call_manager(method, GLib.Variant(signature, arguments))
for line in sys.stdin:
    try:
        exec(line)
        print('ok')
    except Headway.Error as error:
        print(Headway.Error(error.code).value_nick)
    except GLib.Error as error:
        print('cancelled' if error.matches(Gio.io_error_quark(), Gio.IOErrorEnum.CANCELLED) else error)
"""
PUBLISH = "client.publish('q', 't', 1)"
WORK = (
    "for job in Headway.Worker(client=client, bus='q', group='g', until_empty=True, attempts=1): "
)
# Calls that would have another effect or another answer the second time, by their request.
UNREPEATABLE = {
    "POST /tokens ": "manage('CreateToken', '(sss)', 'app', 'subscribe q', '')",
    "POST /tokens/app/renew": "manage('RenewToken', '(ss)', 'app', '')",
    "POST /tickets": "manage('CreateTicket', '(sasss)', 'q', [], 'https://example.org', '')",
    "POST /page/link": "manage('OpenPage', '()')",
    "POST /bus/q/jobs/cancel": "client.cancel_jobs('q', {'ids': [1]})",
    "POST /bus/q/jobs/retry": "client.retry_jobs('q', {'ids': [1]})",
    "POST /bus/q/purge": "client.purge('q', None)",
    "POST /bus/q/scheduled/run": "client.run_scheduled('q', 'key')",
    "POST /bus/q/groups/g/failed/retry": "client.retry_failed('q', 'g', None, True)",
    "POST /bus/q/groups/g/failed/discard": "client.discard_failed('q', 'g', None, True)",
    "PATCH /bus/q ": "client.set_storage('q', GLib.Variant('a{sv}', {'storage': GLib.Variant('s', 'durable')}))",
    "DELETE /tokens/app": "manage('RevokeToken', '(s)', 'app')",
    "DELETE /bus/q/scheduled": "client.cancel_scheduled('q', 'key')",
    "DELETE /bus/q/groups/g": "client.delete_group('q', 'g')",
    "DELETE /bus/q ": "client.close_bus('q')",
}
# A close without a byte of the answer, before and after headwayd has acted. libsoup takes both for
# the end of an idle connection.
CUTS = "request", 0
NO_APPLICATION_PROTOCOL = bytes.fromhex("15030300020278")  # the alert of RFC 7301
NGHTTPX = find_program("nghttpx")


class Connections(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon()
        self.start_proxy()
        self.daemon.call("PUT", "/bus/q", QUEUE)
        self.daemon.call("PUT", "/bus/q/groups/g", {"attempts": 1})

    def start_client(self, retry_ms=30000):
        self.client = self.launch(
            [sys.executable, "-u", "-c", PRELUDE, str(retry_ms)], HEADWAY_ADDRESS=self.proxy.address
        )

    def call(self, line, expected="ok"):
        count = len(self.client.out) + 1
        print(line, file=self.client.process.stdin, flush=True)
        self.assertEqual(self.client.wait_lines(count)[-1], expected, line)

    def connections(self):
        """The connection of each request, numbered from 1."""
        numbers = {}
        return [
            numbers.setdefault(request.connection, len(numbers) + 1)
            for request in self.proxy.seen("")
        ]

    def post(self, count):
        self.daemon.call("POST", "/bus/q/events", [{"topic": "t", "data": 1}] * count)

    def count_events(self):
        return len(self.daemon.call("GET", "/bus/q/log")["events"])

    def test_a_worker_keeps_its_connections(self):
        self.post(30)
        self.start_client()
        self.call(
            WORK
            + "[job.ack, job.fail, job.ack_with_result][job.event.id % 3](*['1'][:job.event.id % 3])",
            "failed",
        )
        group = self.daemon.call("GET", "/bus/q/groups/g")
        self.assertEqual((group["done"], group["failed"]), (20, 10))
        # A take and an outcome may overlap. The first time they do, the library does not trust an
        # idle connection.
        self.assertLessEqual(len(set(self.connections())), 3)

    def test_a_worker_sends_only_the_from_that_it_was_given(self):
        self.start_client()
        for option in "", "from_now=True", "from_oldest=True":
            self.call(WORK.replace("attempts=1", option) + "pass")
        self.assertEqual(
            [join.body.get("from") for join in self.proxy.seen("/join")], [None, "now", "oldest"]
        )

    def test_a_cut_outcome_counts_once(self):
        self.post(4)
        self.start_client()
        for cut in CUTS:
            self.proxy.spoil("/ack", cut)
            self.proxy.spoil("/nack", cut)
        self.call(WORK + "job.ack_with_result(1) if job.event.id % 2 else job.nack('no')", "failed")
        group = self.daemon.call("GET", "/bus/q/groups/g")
        self.assertEqual((group["done"], group["failed"], self.proxy.faults), (2, 2, []))

    def test_a_publish_with_a_key_is_repeated_and_appears_once(self):
        self.start_client()
        for cut in CUTS:
            self.call(PUBLISH)
            self.proxy.spoil("/events", cut)
            self.call(PUBLISH)
        self.assertEqual((self.connections(), self.count_events()), ([1, 1, 2, 2, 2, 3], 4))

    def test_a_publish_without_a_key_is_not_repeated(self):
        self.start_client(retry_ms=0)
        for cut in CUTS:
            self.call(PUBLISH)
            self.proxy.spoil("/events", cut)
            self.call(PUBLISH, "in-doubt")
        self.assertEqual((len(self.connections()), self.count_events()), (4, 3))

    def test_other_changes_are_not_repeated(self):
        self.post(1)
        self.start_client()
        for request, line in UNREPEATABLE.items():
            for cut in CUTS:
                self.call("client.list_buses()")
                self.proxy.spoil(request, cut)
                self.call(line, "unavailable")
            self.assertEqual(len(self.proxy.seen(request)), len(CUTS), request)

    def test_a_connection_that_was_closed_while_idle_fails_no_call(self):
        self.start_client(retry_ms=0)
        self.call(PUBLISH)
        self.proxy.cut()
        self.call(PUBLISH)
        self.assertEqual((self.connections(), self.count_events()), ([1, 2], 2))

    def test_calls_that_are_not_repeated_share_a_busy_connection(self):
        """A busy machine may hold up some of the calls for a second."""
        self.start_client(retry_ms=0)
        self.call(f"for _ in range(20): {PUBLISH}; {UNREPEATABLE['POST /tickets']}")
        self.assertLess(len(set(self.connections())), 20)

    def test_after_a_pause_only_a_call_that_is_repeated_uses_the_connection(self):
        self.start_client()
        self.call(PUBLISH)
        for line in PUBLISH, UNREPEATABLE["POST /tickets"]:
            time.sleep(1.1)
            self.call(line)
        self.assertEqual(self.connections(), [1, 1, 2])

    @long
    def test_a_connection_is_given_up_before_headwayd_closes_it(self):
        self.start_client()
        self.call(PUBLISH)
        time.sleep(26)
        self.call(PUBLISH)
        self.assertEqual(self.connections(), [1, 2])


class Tls(rig.Case):
    """A relay cuts the connection at the next large answer, or at any answer."""

    call, post, count_events = Connections.call, Connections.post, Connections.count_events

    def setUp(self):
        super().setUp()
        self.start_daemon(*rig.tls_arguments(self.folder))
        self.daemon.call("PUT", "/bus/q", QUEUE)
        self.cuts = []  # the least size of a read that is cut
        self.share = 0.5  # of that read, which still arrives
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while client := self.listener.accept()[0]:
                server = socket.create_connection(
                    ("127.0.0.1", urllib.parse.urlsplit(self.daemon.addresses["https"]).port)
                )
                for arguments in (client, server, []), (server, client, self.cuts):
                    threading.Thread(target=self.relay, args=arguments, daemon=True).start()

    def relay(self, source, target, cuts):
        with contextlib.suppress(OSError), source:
            while data := source.recv(65536):
                if cuts and len(data) >= cuts[0]:
                    cuts.pop()
                    target.sendall(data[: int(len(data) * self.share)])
                    break
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def start_client(self, retry_ms, listener=None):
        port = (listener or self.listener).getsockname()[1]
        self.client = self.launch(
            [sys.executable, "-u", "-c", PRELUDE, str(retry_ms)],
            CA_FILE=f"{self.folder}/cert.pem",
            HEADWAY_ADDRESS=f"https://127.0.0.1:{port}",
            TOKEN=self.daemon.token(f"t{port}-{retry_ms}", "publish,subscribe,track q"),
        )

    def listen_with_client_certificates(self, version, mode, resets=False):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{self.folder}/cert.pem", f"{self.folder}/key.pem")
        context.load_verify_locations(f"{self.folder}/cert.pem")
        context.maximum_version, context.verify_mode = version, mode
        context.set_alpn_protocols(["h2", "http/1.1"])
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))

        def serve():
            with contextlib.suppress(OSError), listener.accept()[0] as raw, context.wrap_socket(
                raw.dup(), server_side=True
            ) as client:
                client.recv(65536)
                if resets:
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    return
                client.sendall(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")
                client.recv(65536)

        threading.Thread(target=serve, daemon=True).start()
        return listener

    def test_a_cut_handshake_is_repeated_or_has_sent_nothing(self):
        self.share = 0
        for retry_ms, expected in (30000, "ok"), (0, "unavailable"):
            self.start_client(retry_ms)
            self.cuts += 1, 1  # the second handshake offers HTTP/2 too
            self.call(PUBLISH, expected)
        self.assertEqual((self.cuts, self.count_events()), ([], 1))

    def test_a_required_client_certificate_fails_at_once(self):
        self.start_client(
            30000, self.listen_with_client_certificates(ssl.TLSVersion.TLSv1_2, ssl.CERT_REQUIRED)
        )
        self.call(PUBLISH, "failed")

    def test_a_failure_after_a_request_for_a_certificate_is_in_doubt(self):
        for version, mode in (
            (ssl.TLSVersion.TLSv1_2, ssl.CERT_OPTIONAL),
            (ssl.TLSVersion.TLSv1_3, ssl.CERT_OPTIONAL),
            (ssl.TLSVersion.TLSv1_3, ssl.CERT_REQUIRED),
        ):
            self.start_client(0, self.listen_with_client_certificates(version, mode, resets=True))
            self.call(PUBLISH, "in-doubt")

    def test_an_optional_client_certificate_is_left_out(self):
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            self.start_client(0, self.listen_with_client_certificates(version, ssl.CERT_OPTIONAL))
            self.call(PUBLISH, "not-authorized")

    def test_a_cut_publish_is_repeated_or_in_doubt(self):
        for retry_ms, expected in (30000, "ok"), (0, "in-doubt"):
            self.start_client(retry_ms)
            self.call(PUBLISH)
            self.cuts.append(1)
            self.call(PUBLISH, expected)
        self.assertEqual((self.cuts, self.count_events()), ([], 4))

    def test_a_cut_subscription_resumes(self):
        self.daemon.call("POST", "/bus/q/events", {"topic": "t", "data": "x" * 100_000})
        self.start_client(30000)
        self.cuts.append(10_000)
        self.call(
            "next(e for e in Headway.Subscription(client=client, bus='q', position='0') if e.id == 1)"
        )
        self.assertEqual(self.cuts, [])


@needs("nghttpx")
class Protocols(rig.Case):
    """nghttpx, which closes a connection after the handshake if it has no protocol in common with
    the client.
    """

    call, count_events, relay, start_client = (
        Connections.call,
        Connections.count_events,
        Tls.relay,
        Tls.start_client,
    )

    def start(self, protocols, refusal=None):
        """With `refusal`, a relay answers a handshake that does not offer HTTP/2 with these bytes,
        and closes.
        """
        self.start_daemon(*rig.tls_arguments(self.folder))
        self.daemon.call("PUT", "/bus/q", QUEUE)
        pathlib.Path(self.folder, "empty.conf").touch()
        self.proxy = self.launch(
            [
                NGHTTPX,
                "--conf=empty.conf",
                "--single-process",
                "--no-ocsp",
                f"--npn-list={protocols}",
                f'--backend=127.0.0.1,{urllib.parse.urlsplit(self.daemon.addresses["https"]).port};;tls',
                "--insecure",
                f"--frontend=unix:{self.folder}/proxy",
                "--accesslog-file=access.log",
                "--accesslog-format=$alpn",
                "--accesslog-write-early",
                "key.pem",
                "cert.pem",
            ]
        )
        self.proxy.wait_error("Listening on")
        self.n_connections, self.refusal = 0, refusal
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=self.accept, daemon=True).start()
        self.start_client(0)

    def accept(self):
        with contextlib.suppress(OSError):
            while client := self.listener.accept()[0]:
                self.n_connections += 1
                if self.refusal is not None and b"\x02h2\x08http/1.1" not in client.recv(
                    65536, socket.MSG_PEEK
                ):
                    with client:
                        client.recv(65536)
                        client.sendall(self.refusal)
                    continue
                server = socket.socket(socket.AF_UNIX)
                server.connect(f"{self.folder}/proxy")
                for arguments in (client, server, []), (server, client, []):
                    threading.Thread(target=self.relay, args=arguments, daemon=True).start()

    def read_protocols(self):
        return pathlib.Path(self.folder, "access.log").read_text().split()

    def check_requests(self, protocol, n_connections):
        for _ in range(3):
            self.call(PUBLISH)
        self.assertEqual(self.count_events(), 3)
        self.assertEqual(self.read_protocols(), [protocol] * 3)
        self.assertEqual(self.n_connections, n_connections)
        self.call(
            "next(e for e in Headway.Subscription(client=client, bus='q', position='0') if e.id == 3)"
        )
        self.assertEqual(self.client.err, [])

    def test_http_1_is_used_although_the_proxy_prefers_http_2(self):
        self.start("h2,http/1.1")
        self.check_requests("http/1.1", 1)

    def test_a_proxy_with_only_http_2(self):
        self.start("h2")
        self.check_requests("h2", 6)

    def test_a_proxy_that_refuses_http_1_in_the_handshake(self):
        self.start("h2", NO_APPLICATION_PROTOCOL)
        self.check_requests("h2", 6)

    def test_a_proxy_that_closes_without_an_alert(self):
        self.start("h2", b"")
        self.check_requests("h2", 6)

    def test_http_1_is_used_again_after_a_failed_handshake(self):
        self.start("h2,http/1.1", b"")
        self.call(PUBLISH)
        self.refusal = None
        self.call(PUBLISH)
        self.call(PUBLISH)
        self.assertEqual(
            (self.read_protocols(), self.n_connections), (["h2", "http/1.1", "http/1.1"], 3)
        )

    def test_cancelled_waits_do_not_block_a_call_over_http_2(self):
        self.start("h2")
        self.daemon.call("PUT", "/bus/q/groups/g", {})
        self.call(PUBLISH)
        for _ in range(2):
            self.call("c = Gio.Cancellable(); threading.Timer(0.5, c.cancel).start()")
            self.call("client.wait_for_jobs('q', {'ids': [1]}, cancellable=c)", "cancelled")
        self.assertEqual(self.n_connections, 2)
        self.call(PUBLISH)


if __name__ == "__main__":
    rig.main()
