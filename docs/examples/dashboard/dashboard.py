# SPDX-License-Identifier: LGPL-2.1-or-later
"""The back end of the dashboard in docs/htmx.md. Pages read the values from headwayd."""
import html
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import headway

ORIGIN = "http://localhost:8080"
STREAM = "/bus/dashboard/events?format=data&event=message&values=1&ticket="
PANEL = """
<p>Processor: <span id="cpu" hx-sse:connect="{stream}&topic=cpu"></span></p>
<p>Note: <span id="note" hx-sse:connect="{stream}&topic=note"></span></p>
"""
client = headway.Client()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        # Check your login here too.
        if self.headers["Origin"] != ORIGIN:
            self.reply(403, f"Open this page at {ORIGIN}, or change ORIGIN in dashboard.py")
        elif self.path == "/api/panel":
            ticket = client.create_ticket("dashboard", ORIGIN, topics=["cpu", "note"], expires=600)
            self.reply(200, PANEL.format(stream=STREAM + ticket))
        elif self.path == "/api/note":
            form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
            text = form.get("text", [""])[0]
            client.publish("dashboard", "note", f"<q>{html.escape(text)}</q>", retain=True)
            self.reply(204)
        else:
            self.reply(404)

    def reply(self, status: int, body: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(body.encode())


ThreadingHTTPServer(("127.0.0.1", 8000), Handler).serve_forever()
