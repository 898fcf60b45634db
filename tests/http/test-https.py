# SPDX-License-Identifier: LGPL-2.1-or-later
"""HTTPS in a real headwayd. The route tests also run over TLS, with HTTP_TEST_TLS."""

import contextlib
import http.client
import json
import pathlib
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import time
import urllib.request

from daemon_case import DOCS, DaemonCase, example, harness, main, wait_for
from support import long, needs


@needs("curl", "openssl")
class HttpsCase(DaemonCase):
    has_tcp = False

    def setUp(self):
        self.keys = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = harness.free_port()
        self.url = f"https://localhost:{self.port}"
        self.issue()
        text = example("administration.md", "tls-certificate").removeprefix("[headway]\n")
        self.settings = text.replace("0.0.0.0:8443", f"127.0.0.1:{self.port}").replace(
            "/etc/headway", str(self.keys)
        )
        super().setUp()
        self.headers = {"Authorization": f"Bearer {self.headwayd.token}"}

    def issue(self):
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -keyout privkey.pem "
            "-out fullchain.pem -addext subjectAltName=DNS:localhost,DNS:events.example".split(),
            cwd=self.keys,
            check=True,
            capture_output=True,
        )
        self.trust = ssl.create_default_context(cafile=self.keys / "fullchain.pem")

    def request(self, method, path, body=None, **headers):
        connection = http.client.HTTPSConnection(
            "localhost", self.port, timeout=20, context=self.trust
        )
        self.addCleanup(connection.close)
        connection.request(method, path, body, {**self.headers, **headers})
        return connection.getresponse()

    def is_trusted(self):
        with contextlib.suppress(ssl.SSLCertVerificationError):
            return self.request("GET", "/health").status == 200
        return False


class HttpsTest(HttpsCase):
    def test_curl_and_node_publish_and_read(self):
        curl = f"curl -fsS --cacert {self.keys}/fullchain.pem -H 'Authorization: {self.headers['Authorization']}' {self.url}"
        self.shell(f'{curl}/bus/b -X PUT --json \'{{"storage":"durable"}}\'')
        self.shell(
            f"""yes '{{"topic":"t","data":"{"x" * 100}"}}' | head -5000 |
                       {curl}/bus/b/events -X POST -T - -H 'Content-Type: application/x-ndjson'"""
        )
        self.assertEqual(self.shell(f"{curl}/bus/b/events?follow=0 | grep -c xxx"), "5000")
        self.assertEqual(self.shell(f"{curl}/backup -o copy; head -c 6 copy"), "SQLite")

    @needs("node")
    def test_node(self):
        (self.folder / "read.mjs").write_text(
            f"""
            const headers = {json.dumps(self.headers)}
            await fetch('{self.url}/bus/b/topics/t', {{method: 'POST', headers, body: 'from node'}})
            console.log(await (await fetch('{self.url}/bus/b/events?last=1&follow=0', {{headers}})).text())"""
        )
        self.assertIn(
            '"data":"from node"',
            self.shell(f"NODE_EXTRA_CA_CERTS={self.keys}/fullchain.pem node read.mjs"),
        )

    def test_the_names_of_the_certificate_are_valid_hosts(self):
        for headers, status in (
            ({"Host": "events.example"}, 200),
            ({"Host": "other.example"}, 403),
            ({"Host": "events.example", "Origin": "https://events.example"}, 200),
            ({"Host": "events.example", "Origin": "http://events.example"}, 403),
        ):
            self.assertEqual(self.request("GET", "/bus", **headers).status, status, headers)

    def test_a_reload_renews_the_certificate_and_keeps_streams(self):
        stream = self.request("GET", "/bus/b/events")
        self.issue()
        self.assertFalse(self.is_trusted())
        self.headwayd.process.send_signal(signal.SIGHUP)
        wait_for(self.is_trusted, "the new certificate")
        (self.keys / "privkey.pem").write_text("half a fi")
        self.headwayd.process.send_signal(signal.SIGHUP)
        self.assertEqual(self.request("POST", "/bus/b/topics/t", "still here").status, 200)
        self.assertTrue(any(b"still here" in line for line in stream))

    def test_a_bad_certificate_or_key_is_named(self):
        old_key = (self.keys / "privkey.pem").read_text()
        self.issue()
        for name, text, said in (
            ("privkey.pem", old_key, "does not belong"),
            ("privkey.pem", "x", "tls-key=.*PEM"),
            ("fullchain.pem", old_key, "tls-certificate=.*PEM"),
        ):
            (self.keys / name).write_text(text)
            self.assertRegex(
                self.shell("! $HEADWAYD --check-config --config=headway.conf 2>&1"), said
            )

    def test_unfinished_handshakes_delay_nobody(self):
        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self.trust.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
        whole = hello.read()
        for sent in (b"", whole[:20], whole, b"GET / HTTP/1.1\r\n\r\n") * 50:
            self.enterContext(socket.create_connection(("127.0.0.1", self.port))).sendall(sent)
        self.assertTrue(self.is_trusted())

    def test_a_waiting_worker_that_leaves_gets_no_job(self):
        self.request("PUT", "/bus/b")
        gone = http.client.HTTPSConnection("localhost", self.port, context=self.trust)
        gone.request("POST", "/bus/b/groups/g/take", headers=self.headers)
        wait_for(lambda: self.request("GET", "/bus/b/groups/g").status == 200, "the take")
        gone.close()
        self.request("POST", "/bus/b/topics/t", "job")
        self.assertEqual(
            len(json.load(self.request("POST", "/bus/b/groups/g/take", '{"waitMs":0}'))["jobs"]), 1
        )


class CertificateTest(HttpsCase):
    FAULTS = {
        "has expired": ("20200101000000Z", "20210101000000Z", ""),
        "is not yet valid": ("20900101000000Z", "20910101000000Z", ""),
        "is not for servers": (
            "20200101000000Z",
            "20910101000000Z",
            "extendedKeyUsage=clientAuth,emailProtection",
        ),
        "is not for servers, according": (
            "20200101000000Z",
            "20910101000000Z",
            "keyUsage=keyCertSign",
        ),
    }

    def daemon(self, *arguments, **options):
        self.journal = self.keys / "journal"
        return super().daemon(*arguments, log=self.enterContext(self.journal.open("ab")), **options)

    def install(self, name, start, end, extension):
        """Only `openssl ca` can set both dates."""
        (self.keys / "index").write_text("")
        (self.keys / "ca.conf").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n"
            "default_md=sha256\npolicy=names\n[names]\ncommonName=supplied\n"
            f"[more]\nsubjectAltName=DNS:localhost\n{extension}\n"
        )
        self.shell(
            f"""cd {self.keys}; openssl req -new -key privkey.pem -subj /CN={name} -out request
                       openssl ca -batch -notext -config ca.conf -selfsign -keyfile privkey.pem -in request -extensions more \\
                         -startdate {start} -enddate {end} -out fullchain.pem"""
        )

    def reload(self):
        """Returns what the journal says about it, and whether the certificate in the file is now
        served.
        """
        self.journal.write_text("")
        self.headwayd.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "TLS certificate" in self.journal.read_text(), "the reload")
        served = ssl.get_server_certificate(("localhost", self.port))
        return self.journal.read_text(), served == (self.keys / "fullchain.pem").read_text()

    def test_a_faulty_certificate_gets_a_warning_and_replaces_no_valid_one(self):
        for fault, fields in self.FAULTS.items():
            self.install("bad", *fields)
            self.assertRegex(
                self.shell("$HEADWAYD --check-config --config=headway.conf 2>&1"),
                f'warning: .*"CN=bad".* {fault}',
            )
            said, is_served = self.reload()
            self.assertRegex(said, f'WARNING.*"CN=bad".* {fault}.*the previous one remains in use')
            self.assertFalse(is_served, fault)
            self.assertTrue(self.is_trusted(), fault)

    def test_a_name_cannot_add_a_line_to_the_journal(self):
        self.install("'a\nb'", *self.FAULTS["has expired"])
        self.assertRegex(self.reload()[0], r'"CN=a\\\w+b" for localhost')

    def test_the_start_succeeds_with_a_faulty_certificate_and_any_other_replaces_it(self):
        self.install("old", *self.FAULTS["has expired"])
        self.headwayd.restart()
        self.assertEqual(self.journal.read_text().count("has expired; clients will refuse it"), 1)
        self.install("early", *self.FAULTS["is not yet valid"])
        said, is_served = self.reload()
        self.assertTrue(is_served and "is not yet valid; clients will refuse it" in said, said)
        self.install(
            "new",
            "20200101000000Z",
            "20910203040506Z",
            "extendedKeyUsage=clientAuth,serverAuth\nkeyUsage=digitalSignature",
        )
        said, is_served = self.reload()
        self.assertTrue(is_served and "WARNING" not in said, said)
        self.assertRegex(
            said,
            'using the TLS certificate "CN=new" for localhost .* until 2091-02-03 04:05:06 UTC',
        )
        end = ssl.cert_time_to_seconds("Feb 3 04:05:06 2091 GMT")
        self.assertEqual(
            self.shell("headway metrics | grep ^headway_tls"),
            f"headway_tls_certificate_expiry_time_seconds {end}",
        )


class SenderTest(HttpsCase):
    """The table of docs/webhooks.md. A sender with a key delivers its request twice."""

    def send(self, url, body, headers):
        """Gives the password only after a challenge."""
        passwords = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        passwords.add_password(None, self.url, "hook", self.token)
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=self.trust),
            urllib.request.HTTPBasicAuthHandler(passwords),
        )
        opener.open(
            urllib.request.Request(url, body.encode(), headers), timeout=harness.PATIENCE
        ).close()

    def run_command(self, command, url):
        (self.folder / "FILE").write_text("done")
        (self.folder / ".wgetrc").write_text(f"ca_certificate={self.keys}/fullchain.pem\n")
        self.environment["CURL_CA_BUNDLE"] = f"{self.keys}/fullchain.pem"
        self.shell(command.replace("URL", "'" + url.replace("//", f"//hook:{self.token}@") + "'"))

    @needs("wget")
    def test_each_sender_delivers_once(self):
        self.token = self.shell(example("webhooks.md", "create github") + "echo $TOKEN").split()[-1]
        # The parameters that the sender adds, its body, the headers that the event has to keep, and
        # its other headers.
        senders = {
            "GitHub": (
                "",
                '{"ref":"a"}',
                {"x-github-event": "push", "x-hub-signature-256": "sha256=00"},
                {"X-GitHub-Delivery": "1-a"},
            ),
            "GitLab": (
                "",
                '{"ref":"b"}',
                {"x-gitlab-event": "Push Hook"},
                {"Idempotency-Key": "2-b", "Authorization": f"Bearer {self.token}"},
            ),
            "Amazon SNS": (
                "",
                '{\n"Type" : "Notification"\n}',
                {"x-amz-sns-message-type": "Notification"},
                {"x-amz-sns-message-id": "3-c", "Content-Type": "text/plain; charset=UTF-8"},
            ),
            "Twilio": (
                "&bodySHA256=00",
                '{"status":"sent"}',
                {"x-twilio-signature": "AA+/="},
                {"Content-Type": "application/json"},
            ),
            "urllib": ("", "done", {}, {}),
        }
        rows = re.findall(
            r"(?m)^\| (.+?) \| `(.+?)` \| ?(.*)\|$",
            (DOCS / "webhooks.md").read_text(encoding="utf-8"),
        )
        self.assertEqual({name for name, *_ in rows}, {*senders, "curl", "wget"})
        for number, (name, rest, notes) in enumerate(rows, 1):
            added, body, kept, others = senders.get(name, ("", "done", {}, {}))
            url = f"{self.url}/bus/hooks/topics/{rest}{added}"
            for _ in range(2 if "keyHeader" in rest else 1):
                if name in senders:
                    self.send(url, body, {**kept, **others})
                else:
                    self.run_command(notes.strip("` "), url)
            event = json.loads(self.shell("headway log hooks --json").splitlines()[-1])
            self.assertEqual(
                (
                    event["id"],
                    event["data"],
                    event["_meta"].get("headers", {}),
                    event["_meta"].get("query"),
                ),
                (number, body, kept, {"bodySHA256": "00"} if added else None),
                name,
            )


class WrongSchemeTest(HttpsCase):
    def test_http_to_a_tls_port_is_told_to_use_https_and_not_served(self):
        for pause in (0, 0.1):
            plain = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
            self.addCleanup(plain.close)
            plain.connect()
            # headwayd first reads when it accepts, which may be before the request
            time.sleep(pause)
            plain.request("POST", "/bus/b/topics/t", "x" * 100000, self.headers)
            answer = plain.getresponse()
            self.assertEqual((answer.status, answer.headers["Connection"]), (400, "close"))
            self.assertIn("use https://", json.load(answer)["error"])
        self.assertEqual(json.load(self.request("GET", "/bus")), [])

    def test_https_to_a_plain_port_fails_at_once(self):
        plain = self.daemon()
        with socket.create_connection(("127.0.0.1", plain.port), 5) as peer:
            peer.sendall(b"\x16")
            self.assertRegex(peer.makefile("rb").read(), rb"(?s)^HTTP/1.1 400 .*use http://")
        said = self.shell(
            f"! HEADWAY_TOKEN={plain.token} headway --http=https://127.0.0.1:{plain.port} buses 2>&1"
        )
        self.assertIn("try http://", said)


@long
class TimeoutTest(HttpsCase):
    def test_silent_connections_are_closed_after_10_seconds(self):
        began = time.monotonic()
        peers = [
            self.enterContext(socket.create_connection(("127.0.0.1", self.port), 20))
            for _ in range(3)
        ]
        peers[1].sendall(b"\x16\x03\x01")
        peers[2] = self.enterContext(self.trust.wrap_socket(peers[2], server_hostname="localhost"))
        self.assertEqual([peer.recv(1) for peer in peers], [b""] * 3)
        self.assertGreater(time.monotonic() - began, 9)


if __name__ == "__main__":
    main()
