# SPDX-License-Identifier: LGPL-2.1-or-later
"""Finds the dead links of an installed manual.

Like a browser, it resolves `..` in the text of a path, without regard to symbolic links.
"""

import functools
import html
import os
import pathlib
import re
import urllib.parse


@functools.cache
def anchors(path):
    text = pathlib.Path(path).read_text("utf-8")
    if path.endswith(".md"):
        titles = re.findall(r"(?m)^#+ (.*)", text)
        return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in titles}
    return set(re.findall(r'\bid="(.*?)"', text))


def is_dead(page, link):
    address = urllib.parse.urlsplit(html.unescape(link))
    if address.scheme:
        return False
    target = os.path.normpath(page.parent / (urllib.parse.unquote(address.path) or page.name))
    if not os.path.exists(target):
        return True
    return bool(address.fragment) and address.fragment not in anchors(target)


def dead_links(folder, patterns):
    """@patterns has the regular expression of a link for each kind of file."""
    dead = []
    for name, pattern in patterns.items():
        links = {
            (page, link)
            for page in pathlib.Path(folder).rglob(name)
            for link in re.findall(pattern, page.read_text("utf-8"))
        }
        dead += [f"{page}: {link}" for page, link in links if is_dead(page, link)]
        dead += [] if links else [f"{folder} has no link in {name}"]
    return sorted(dead)


def dead_in_markdown(folder):
    return dead_links(folder, {"*.md": r"\]\(([\w./#-]+)\)"})


def dead_in_site(folder):
    """The examples for download are left out, because their links are those of an application."""
    patterns = {"*.html": r'<[^<>]* (?:href|src)="(.*?)"', "*.devhelp2": r' link="(.*?)"'}
    return [line for line in dead_links(folder, patterns) if f"{folder}/_downloads/" not in line]
