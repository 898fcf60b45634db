# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads an answer with httptools, an optional dependency. http.client parses headers as an email,
which takes longer than the request.
"""
# mypy: disable-error-code="import"
from __future__ import annotations

import http.client
from typing import Callable

import httptools

from ._protocol import Answer


class AnswerReader:
    """The methods `on_…` are the callbacks of the parser."""

    def __init__(self) -> None:
        self.parser = httptools.HttpResponseParser(self)
        self.status = 0  # of the final answer, once its headers are complete
        self.headers: dict[str, str] = {}
        self.pieces: list[bytes] = []
        self.is_complete = self.keeps_alive = False

    def on_header(self, name: bytes, value: bytes | None) -> None:
        if not self.status:
            self.headers[name.decode("latin-1").lower()] = (value or b"").decode("latin-1")

    def on_headers_complete(self) -> None:
        if self.status:  # nobody has asked for a second answer
            self.keeps_alive = False
        elif (status := self.parser.get_status_code()) >= 200:
            self.status, self.keeps_alive = status, self.parser.should_keep_alive()
        else:
            self.headers.clear()

    def on_body(self, piece: bytes) -> None:
        if not self.is_complete:
            self.pieces.append(piece)

    def on_message_complete(self) -> None:
        self.is_complete = self.status > 0

    def _ends_with_connection(self) -> bool:
        return (
            self.status > 0
            and "content-length" not in self.headers
            and "transfer-encoding" not in self.headers
        )

    def read(self, receive: Callable[[], bytes]) -> Answer:
        """Raises the exceptions of http.client."""
        try:
            while not self.is_complete and (data := receive()):
                self.parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as cause:
            raise http.client.HTTPException(f"the answer is not valid HTTP: {cause}") from cause
        finally:
            # The parser refers to this object, and the body should not wait for the garbage
            # collector.
            del self.parser
        if not self.is_complete and not self._ends_with_connection():
            raise http.client.RemoteDisconnected(
                "the connection ended before the answer was complete"
            )
        return Answer(self.status, self.headers, b"".join(self.pieces))
