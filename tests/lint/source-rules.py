#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""source-rules.py SOURCE-ROOT: what CONTRIBUTING.md asks of sources and a program can count."""
import os
import re
import sys

import tap

COLUMNS = 100
FUNCTION_LINES = 80

WITH_SPDX = ('.c', '.h', '.cpp', '.hpp', '.go', '.py', '.sh', '.build', '.xml', '.in', '.conf', '.rst', '.po', '.js', '.jsx', '.mjs', '.ts', '.supp')
WITH_SPDX_NAMES = {'Makefile', 'meson_options.txt', 'packages.txt', 'installed-files.txt', 'LINGUAS', 'run', 'headway'}
FOLDERS = ('.ci', 'data', 'docs', 'po', 'scripts', 'src', 'tests')

LOG_ASSIGNMENTS = (
    'self->bus->log->last_id = 1;',
    'log->options.ring_size += 1;',
    'log->ages[i]--;',
    '++bus->log->last_id;',
    'get_log (self)->first_id = 0;',
    'self->old_log->first_id = 0;',
    '((HwLog *) data)->first_id = 0;',
    '(*log).first_id = 0;',
    '*log = *other;',
    'g_autoptr (HwLog) other = NULL; other->first_id = 0;',
    'HwLog *const other = data; other->first_id = 0;',
    'read_number (text, &bus->log->last_id);',
    'read_number (text, &log->options.ring_size);',
    'g_clear_pointer (&log->snapshot, g_free);',
    'g_queue_clear (&log->commits);',
    'hw_bus_options_set (&bus->log->options, spec, 1);',
    'g_strlcpy (log->epoch, epoch, size);',
)


def sources(root):
    return [path for path in tap.files_under(root, 'src', 'tests') if path.endswith(('.c', '.h'))]


def all_text(root):
    top = [name for name in os.listdir(root) if os.path.isfile(os.path.join(root, name))]
    return sorted(top) + tap.files_under(root, *[f for f in FOLDERS if os.path.isdir(os.path.join(root, f))])


def matches(root, pattern, paths):
    for path in paths:
        code = tap.without_comments(tap.read(root, path))
        for match in re.finditer(pattern, code):
            yield f'{path}:{tap.line_of(code, match.start())}: {match.group(0)}'


def blocking(root):
    """Start-up in src/daemon and the clients in src/cli and src/lib may wait."""
    paths = [path for path in sources(root)
             if path.startswith('src/') and not path.startswith(('src/daemon/', 'src/cli/', 'src/lib/'))]
    return matches(root, r'\b\w+_sync \(', paths)


def log_assignment_pattern(code):
    """A member that is a structure of its own, such as `usage`, may be passed to its functions.
    `options` and `snapshot_json` may be passed to those that read them."""
    declared = re.findall(r'(?<!const )(?:\bHwLog \*(?:const )?|\(HwLog\) )(\w+)', code)
    name = rf'\b(?:{"|".join([r"(?:[a-z_]+_)?log", *sorted(set(declared))])})\b'
    path = r'(?:[\w.]|->)*?'
    log = rf'(?:{name}(?: \([^()]*\))?|\(\(HwLog \*\) [^()]*\))'
    arrow = rf'(?:{log}->|\(\*{path}{name}\)\.)(?!(?:jobs|cluster)\.)'
    member = rf'{arrow}(?:[\w.]|\[[^]]*\])+(?![\w.[-])'
    writer = r'\b(?:g_clear_\w+|g_strlc(?:py|at)|g_snprintf|mem(?:cpy|move|set)|\w+_(?:set|parse|init)\w*) \('
    return '|'.join([
        rf'{arrow}(?:[\w.]|\[[^]]*\])+\s*(?:(?:[-+*/%|&^]|<<|>>)?=(?!=)|\+\+|--)',
        rf'(?:\+\+|--){path}{member}',
        rf'(?m:^) *\*{path}{name} =(?!=)(?= [*(])',
        rf'&{path}{arrow}(?!(?:jobs|cluster|usage|early_drops|options|snapshot_json)\b[^.])[\w.]+(?![\w.-])',
        rf'{writer}(?:&{path}{arrow}(?:options|snapshot_json)|{path}{arrow}(?:epoch|ages))\b',
    ])


def log_assignments(root):
    for path in sources(root):
        if path.startswith('src/') and not path.startswith(('src/engine/log/', 'src/cli/', 'src/lib/')):
            yield from matches(root, log_assignment_pattern(tap.read(root, path)), [path])


def unnoticed_log_assignments():
    return [code for code in LOG_ASSIGNMENTS if not re.search(log_assignment_pattern(code), code)]


def entry_uses(root):
    return matches(root, r'\bhooks\.data\b',
                   [path for path in sources(root) if path.startswith('src/') and not path.startswith('src/engine/')])


def marks(root):
    for path in sources(root) + tap.files_under(root, 'data', 'scripts', '.ci'):
        for number, line in enumerate(tap.read(root, path).split('\n'), 1):
            for match in re.finditer(r'\b(TODO|FIXME|XXX)\b(?!.*#[0-9])', line):
                yield f'{path}:{number}: {match.group(1)} without the number of an issue (#n)'


def long_lines(root):
    for path in sources(root):
        for number, line in enumerate(tap.read(root, path).split('\n'), 1):
            if len(line) > COLUMNS:
                yield f'{path}:{number}: {len(line)} columns, at most {COLUMNS}'


def functions(source):
    """Yields (line of the name, name, lines between the braces) of each function in GNU form."""
    lines = tap.without_comments(source).split('\n')
    start = None
    name = ''
    for number, line in enumerate(lines, 1):
        if line.startswith('{') and number > 1 and lines[number - 2].rstrip().endswith(')'):
            start = number
            head = number - 2
            while head > 0 and not re.match(r'\w+ \(', lines[head]):
                head -= 1
            name = lines[head].partition(' ')[0]
        elif line.startswith('}') and start is not None:
            yield start, name, number - start - 1
            start = None


def long_functions(root):
    for path in sources(root):
        for number, name, length in functions(tap.read(root, path)):
            if length > FUNCTION_LINES:
                yield f'{path}:{number}: {name} has {length} lines, at most {FUNCTION_LINES}'


def without_spdx(root):
    for path in all_text(root):
        if not path.endswith(WITH_SPDX) and os.path.basename(path) not in WITH_SPDX_NAMES:
            continue
        head = '\n'.join(tap.read(root, path).split('\n')[:6])
        if 'SPDX-License-Identifier: LGPL-2.1-or-later' not in head:
            yield f'{path}: no SPDX line at the top'


def pragma_once(root):
    for path in sources(root):
        # gcc warns of the pragma in a header that it precompiles.
        if path.endswith('.h') and not path.startswith('src/pch/') and '#pragma once' not in tap.read(root, path):
            yield f'{path}: no #pragma once'


def main(root):
    out = tap.Tap()
    out.check('there are sources to judge', [] if sources(root) else ['no C file under src'])
    out.check('nothing blocks outside start-up and the command line', blocking(root))
    out.check('only engine/log assigns to a log, apart from its members jobs and cluster', log_assignments(root))
    out.check('that rule notices each form of assignment', unnoticed_log_assignments())
    out.check('only the engine reads the entry of a bus', entry_uses(root))
    out.check('no goto', matches(root, r'\bgoto\b', sources(root)))
    out.check('no process-wide error exit: g_error', matches(root, r'\bg_error \(', [p for p in sources(root) if p.startswith('src/')]))
    out.check('unfinished work names its issue', marks(root))
    out.check(f'no line over {COLUMNS} columns', long_lines(root))
    out.check(f'no function over {FUNCTION_LINES} lines', long_functions(root))
    out.check('every source file has its SPDX line', without_spdx(root))
    out.check('every header is included once', pragma_once(root))
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
