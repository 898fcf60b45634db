#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""list-tests.py BUILD-FOLDER [AREA...]

Prints the names of the tests whose program is in one of these folders below tests/, or in any of them but lint.
The suite `long` is left out.
"""
import json
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))


def area_of(command: list[str], build: str) -> str:
    for word in command:
        path = os.path.normpath(os.path.join(build, word))
        for folder in (f'{build}/tests/', f'{ROOT}/tests/'):
            if path.startswith(folder):
                return path.removeprefix(folder).partition('/')[0]
    # The other tests check the documentation.
    return 'lint'


def main(build: str, wanted: list[str]) -> None:
    areas: dict[str, list[str]] = {}
    with open(f'{build}/meson-info/intro-tests.json', encoding='utf-8') as file:
        for test in json.load(file):
            if 'headway:long' not in test['suite']:
                areas.setdefault(area_of(test['cmd'], build), []).append(test['name'])
    for area in wanted or sorted(set(areas) - {'lint'}):
        if area not in areas:
            sys.exit(f'no tests in the area "{area}"; expected one of: {", ".join(sorted(areas))}')
        print('\n'.join(areas[area]))


if __name__ == '__main__':
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(os.path.realpath(sys.argv[1]), sys.argv[2:])
