#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""start.py PAGE...: prints the page "Start here" of the reference: the marked parts of other pages, which the tests run."""
import pathlib
import re
import sys

print('Title: Start here\n')
for page in sys.argv[1:]:
    print(re.search(r'(?s)<!-- start here -->\n(.*?)<!-- end -->', pathlib.Path(page).read_text('utf-8'))[1])
