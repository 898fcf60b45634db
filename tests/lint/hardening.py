#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""hardening.py PROGRAM...: the defences of compiler and linker are in these programs."""
import os
import re
import subprocess
import sys

import tap

DEFENCES = {
    'loads at a random address': r'Flags:.* PIE',
    'binds its symbols at the start': r'Flags:.* NOW',
    'has read-only relocations': r'GNU_RELRO',
    'cannot execute its stack': r'GNU_STACK .* RW ',
    'guards its return addresses': r'__stack_chk_fail',
}


def main(*programs):
    out = tap.Tap()
    for program in programs:
        text = subprocess.run(['readelf', '--wide', '--segments', '--dynamic', '--dyn-syms', program],
                              env={**os.environ, 'LC_ALL': 'C'}, capture_output=True, text=True, check=True).stdout
        for defence, sign in DEFENCES.items():
            out.check(f'{os.path.basename(program)} {defence}', [] if re.search(sign, text) else [f'readelf shows no {sign}'])
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
