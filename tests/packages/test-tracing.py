# SPDX-License-Identifier: LGPL-2.1-or-later
"""The programs of docs/tracing.md with OpenTelemetry's SDK, and a collector on loopback."""

import http.server
import json
import os
import pathlib
import re
import signal
import threading

import node_package
import rig
from support import require

MODULES = f"{rig.ROOT}/tests/clients/node_modules"
PAGE = pathlib.Path(rig.ROOT, "docs/tracing.md").read_text(encoding="utf-8")

READER = """
import { Client } from 'headway-client';
for await (const event of new Client().subscribe('photos', { after: 0 })) console.log(event.id);
"""


class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        for resource in json.loads(body)["resourceSpans"]:
            for scope in resource["scopeSpans"]:
                self.server.spans += scope["spans"]
        self.send_response(200)
        self.end_headers()

    def log_message(self, *arguments):
        pass


class Tracing(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon("--http-address=127.0.0.1:0")
        self.daemon.call("PUT", "/bus/photos", rig.QUEUE)
        self.collector = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Collector))
        self.collector.spans = []
        threading.Thread(target=self.collector.serve_forever).start()
        self.addCleanup(self.collector.shutdown)
        os.mkdir(modules := f"{self.folder}/node_modules")
        os.symlink(f"{MODULES}/@opentelemetry", f"{modules}/@opentelemetry")
        os.symlink(
            f"{node_package.built()}/node_modules/headway-client", f"{modules}/headway-client"
        )
        programs = re.findall(r"(?s)Save this as `(.*?)`.*?```js\n(.*?)```", PAGE)
        for name, text in [*programs, ("read.mjs", READER)]:
            pathlib.Path(self.folder, name).write_text(text, encoding="utf-8")

    def trace(self, program, **variables):
        return self.launch(
            ["node", "--import", f"{self.folder}/tracing.mjs", f"{self.folder}/{program}"],
            OTEL_EXPORTER_OTLP_ENDPOINT=f"http://127.0.0.1:{self.collector.server_port}",
            OTEL_EXPORTER_OTLP_PROTOCOL="http/json",
            OTEL_METRICS_EXPORTER="none",
            OTEL_LOGS_EXPORTER="none",
            **variables,
        )

    def test_one_trace_has_the_request_its_publish_and_its_job(self):
        self.daemon.call("PUT", "/bus/reports", rig.QUEUE)
        self.daemon.call("PUT", "/bus/photos/groups/thumbnails", {"reportTo": "reports"})
        publisher = self.trace(
            "publish.mjs",
            HEADWAY_ADDRESS=self.daemon.addresses["http"],
            HEADWAY_TOKEN=self.daemon.token("web", "publish photos"),
        )
        self.assertEqual(publisher.wait_exit(), 0, publisher.err)
        worker = self.trace("worker.mjs")
        rig.wait_for(lambda: self.daemon.call("GET", "/bus/reports")["lastEventId"] == 2, "reports")
        worker.process.send_signal(signal.SIGTERM)
        self.assertEqual(worker.wait_exit(), 0, worker.err)

        spans = {span["name"]: span for span in self.collector.spans}
        self.assertEqual(
            (sorted(spans), len(self.collector.spans)), (["POST", "image.new", "upload"], 3)
        )
        upload = spans.pop("upload")
        for span in spans.values():
            self.assertEqual(
                (span["traceId"], span["parentSpanId"]), (upload["traceId"], upload["spanId"])
            )
        for report in self.daemon.call("GET", "/bus/reports/log")["events"]:
            self.assertEqual(
                report["_meta"]["traceparent"], f'00-{upload["traceId"]}-{upload["spanId"]}-01'
            )

    def test_a_traced_subscription_resumes_where_it_was(self):
        tracing = pathlib.Path(self.folder, "tracing.mjs")
        tracing.write_text(tracing.read_text("utf-8").replace(": true", ": false"), "utf-8")
        reader = self.trace("read.mjs")
        for count in 1, 2:
            self.daemon.call("POST", "/bus/photos/events", {"topic": "t", "data": count})
            reader.wait_lines(count)
            self.daemon.restart()
        self.assertEqual(reader.out, ["1", "2"])


if __name__ == "__main__":
    require("node", f"{MODULES}/.headway-lock")
    rig.main()
