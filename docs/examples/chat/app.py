# SPDX-License-Identifier: LGPL-2.1-or-later
"""The back end of the chat in docs/streaming.md. Pages read the answers from headwayd."""
import json
import re
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import headway

ORIGIN = "http://localhost:8080"
client = headway.Client()
answers: dict[str, list[dict[str, str]]] = {}  # by user; a stand-in for your database


def handle(path: str, user: str, body: str) -> object:
    """Returns None if there is no such route, or if the user has no such answer."""
    own = answers.setdefault(user, [])
    if path == "/api/list":
        return own
    if path == "/api/ask":
        # Failed jobs take room in the queue until they are discarded.
        client.cancel_jobs("questions", states=["failed"])
        topic = f"answer.{uuid.uuid4()}"
        answer = {"question": body, "topic": topic, "after": client.position("answers")}
        client.publish("questions", topic, body)
        own.append(answer)
        return answer
    if not any(answer["topic"] == body for answer in own):
        return None
    if path == "/api/ticket":
        return client.create_ticket("answers", ORIGIN, topics=[body, f"{body}.*"], expires=600)
    if path == "/api/stop":
        return client.cancel_jobs("questions", topics=[body])
    return None


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        # A stand-in for your login: each browser is a user.
        cookie = re.search(r"\bchat_user=([\w-]+)", self.headers.get("Cookie", ""))
        user = cookie[1] if cookie else str(uuid.uuid4())
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        result = handle(self.path, user, body)
        self.send_response(404 if result is None else 200)
        self.send_header("Set-Cookie", f"chat_user={user}; HttpOnly; SameSite=Strict")
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())


ThreadingHTTPServer(("127.0.0.1", 8000), Handler).serve_forever()
