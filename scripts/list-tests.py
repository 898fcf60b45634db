#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""list-tests.py BUILD-FOLDER [AREA... | --changed | --changed-files]

Prints the names of the tests whose program is in one of these folders below tests/, or in any of them but lint.
The suite `long` is left out.

--changed prints the unit tests, the quick checks of the whole tree, and the tests of the areas that the uncommitted
change touches, or else the last commit. --changed-files prints the files of that change.
"""
import json
import os
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
QUICK_LINTS = {'lint-include-directions', 'lint-source-rules', 'lint-references', 'lint-interfaces', 'lint-schema'}
# A file touches the area that has the name of its folder in src/ or tests/. These files touch a second one.
OTHER_AREAS = {
    'src/engine/groups/': 'groups',
    'src/engine/bus-groups.': 'groups',
    'src/engine/requests.': 'groups',
    'src/base/operations.': 'groups',
    'src/engine/timed/': 'timed',
    'src/cli/bridge/': 'dbus',
    'src/clients/': 'packages',
    'src/clients/python/': 'celery',
    'data/org.headway.Headway1.': 'dbus',
    'data/openapi.json': 'clients',
    'data/page/': 'clients',
}


def area_of(command: list[str], build: str) -> str:
    for word in command:
        path = os.path.normpath(os.path.join(build, word))
        for folder in (f'{build}/tests/', f'{ROOT}/tests/'):
            if path.startswith(folder):
                return path.removeprefix(folder).partition('/')[0]
    # The other tests check the documentation.
    return 'lint'


def git(*arguments: str) -> list[str]:
    done = subprocess.run(['git', '-C', ROOT, *arguments, '-z'], stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit('git cannot tell what has changed; name the tests with AREA')
    return done.stdout.split('\0')[:-1]


def changed_files() -> list[str]:
    names = ['--name-only', '--no-renames']
    uncommitted = git('diff', *names, 'HEAD') + git('ls-files', '--others', '--exclude-standard')
    return uncommitted or git('show', *names, '--format=', '--first-parent')


def touched_areas(paths: list[str]) -> set[str]:
    areas = {path.split('/')[1] for path in paths if path.startswith(('src/', 'tests/'))}
    return areas | {area for start, area in OTHER_AREAS.items() if any(path.startswith(start) for path in paths)}


def select(build: str, wanted: list[str]) -> list[str]:
    with open(f'{build}/meson-info/intro-tests.json', encoding='utf-8') as file:
        tests = [test for test in json.load(file) if 'headway:long' not in test['suite']]
    areas = {test['name']: area_of(test['cmd'], build) for test in tests}
    if wanted == ['--changed']:
        touched = touched_areas(changed_files())
        always = QUICK_LINTS | {test['name'] for test in tests if 'headway:unit' in test['suite']}
        return [name for name, area in areas.items() if area in touched or name in always]
    known = set(areas.values())
    for area in wanted:
        if area not in known:
            sys.exit(f'no tests in the area "{area}"; expected one of: {", ".join(sorted(known))}')
    return [name for name, area in areas.items() if area in (wanted or known - {'lint'})]


if __name__ == '__main__':
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if sys.argv[2:] == ['--changed-files']:
        print('\n'.join(changed_files()))
    else:
        print('\n'.join(select(os.path.realpath(sys.argv[1]), sys.argv[2:])))
