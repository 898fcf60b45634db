#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""dbus-reference.py GDBUS-CODEGEN FOLDER XML...: writes a page for each interface into FOLDER."""
import subprocess
import sys
from pathlib import Path

codegen, folder, *interfaces = sys.argv[1:]
subprocess.run(
    [codegen, "--generate-rst=dbus", "--output-directory", folder, *interfaces], check=True
)
for interface in interfaces:
    page = Path(folder, f"dbus-{Path(interface).stem}.rst")
    # gdbus-codegen takes each @ for the start of an argument's name, and has no escape for it.
    # An @ that stands alone thus becomes an empty literal.
    page.write_text(page.read_text("utf-8").replace(" ```` ", " @ "), "utf-8")
