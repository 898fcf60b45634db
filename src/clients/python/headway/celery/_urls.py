# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads the transport options in a URL, for applications that let users set only their URLs."""
from __future__ import annotations

import os
import re
import urllib.parse
from typing import Any, Mapping

from .._endpoint import UNIX_SCHEME
from .._types import Json

OPTIONS = "bus", "fair_by"


def split_url(url: str | None) -> tuple[str, Json]:
    """Returns `url` without its query, and the options in the query."""
    url = url or ""
    base, _, query = url.partition("?")
    options: Json = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
    # The path of a socket is not percent-encoded, so it may have a question mark of its own.
    path = url.partition(UNIX_SCHEME)[2]
    if path and (options.keys().isdisjoint(OPTIONS) or os.path.exists(path)):
        return url, {}
    for name, value in options.items():
        if name not in OPTIONS:
            raise ValueError(
                f'the URL has the option "{name}"; expected only bus and fair_by, '
                "and any others in broker_transport_options"
            )
        if not value:
            raise ValueError(f'the option "{name}" of the URL has no value')
    if options.get("fair_by", "").lower() == "none":
        options["fair_by"] = None
    return base, options


def merge_options(url: str | None, options: Mapping[str, Any]) -> Json:
    """Adds the options in `url`, which win because the URL often comes from the environment."""
    return {**options, **split_url(url)[1]}


def find_broker_options(conf: Any) -> Json:
    """Returns the transport options of an application, with those in the URL of its broker."""
    url = conf.broker_write_url or conf.broker_read_url
    if isinstance(url, (list, tuple)):
        url = url[0]
    is_headway = str(url).startswith("headway")
    return merge_options(url if is_headway else None, conf.broker_transport_options)


def explain_database(url: str) -> str:
    """Returns an addition to an error message if `url` ends like one of Redis, or else ""."""
    if (number := re.search(r"(/\d+)/*$", url)) is None:
        return ""
    return (
        f'; unlike Redis, Headway has no numbered databases, so remove "{number[1]}" from the URL, '
        'and keep applications apart with "?bus=NAME"'
    )
