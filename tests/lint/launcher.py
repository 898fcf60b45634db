#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""launcher.py BINDIR DESKTOP-FILE METAINFO ICON: the files for menus and software centers are valid
and fit together.
"""
import configparser
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

import tap


def complaints(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    return [done.stdout + done.stderr] if done.returncode != 0 else []


def appstream_complaints(metainfo):
    """AppStream 1.0 warns of a project without a web site, and Headway has none to name."""
    return [
        text
        for text in complaints("appstreamcli", "validate", "--no-net", metainfo)
        if re.findall(r"(?m)^[EW]: \S+ (\S+)", text) != ["url-homepage-missing"]
    ]


def differs(found, wanted):
    return [] if found == wanted else [f"{found!r} instead of {wanted!r}"]


def main(bindir, launcher, metainfo, icon):
    out = tap.Tap()
    out.check(
        "desktop-file-validate accepts the launcher", complaints("desktop-file-validate", launcher)
    )
    out.check("appstreamcli accepts the AppStream file", appstream_complaints(metainfo))
    keys = configparser.ConfigParser(interpolation=None)
    keys.read(launcher, encoding="utf-8")
    entry = keys["Desktop Entry"]
    out.check(
        "the launcher opens the live page", differs(entry["Exec"], f'"{bindir}/headway" open')
    )
    out.check(
        "the launcher names the icon", differs(entry["Icon"] + ".svg", os.path.basename(icon))
    )
    out.check(
        "the icon is an SVG",
        differs(ElementTree.parse(icon).getroot().tag, "{http://www.w3.org/2000/svg}svg"),
    )
    launchable = ElementTree.parse(metainfo).findtext("launchable")
    out.check(
        "the AppStream file names the launcher", differs(launchable, os.path.basename(launcher))
    )
    releases = [each.get("version") for each in ElementTree.parse(metainfo).iter("release")]
    news = tap.read(os.path.dirname(__file__), "../../NEWS.md")
    out.check(
        "the AppStream file has the releases of NEWS.md",
        differs(releases, re.findall(r"(?m)^(?:##|\|) (\d[\d.]+)(?:$| \|)", news)),
    )
    return out.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
