#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""headway.conf.py SCHEMA: a settings file for headwayd that sets nothing, and names every setting with its default."""
import sys
import textwrap
import xml.etree.ElementTree as ElementTree

print('''\
# Settings of headwayd --system, in /etc/headway/headway.conf.
# To change a setting, remove the # at the start of its line. headwayd reloads this file when
# it is saved. Check it with "headwayd --system --check-config".

[headway]''')
for key in ElementTree.parse(sys.argv[1]).getroot().findall('./schema/key'):
    print()
    print(textwrap.fill(' '.join(key.findtext('description').split()), 95, initial_indent='# ', subsequent_indent='# '))
    print(f'#{key.get("name")}={key.findtext("default").strip()}')
