#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""references.py SOURCE-ROOT: comments and documents refer only to what this repository has.

The lists of folders, pages and limits in the manual are also complete.
"""
import io
import os
import re
import sys
import tokenize

import tap

FOLDERS = ('data', 'docs', 'scripts', 'src', 'tests')
DOCUMENTS = ('.md', '.rst', '.xml')
WITH_HASHES = ('.build', '.sh', '.conf', '.txt', '.supp')
# `decision 9`, `decisions 27 to 32 and 44`, `decisions 4, 9`.
DECISIONS = re.compile(r'\bdecisions? (\d+(?:(?:, | and | to |, and )\d+)*)')
PATH = re.compile(r'(?<![\w./<>$*-])(?:data|docs|po|scripts|src|tests)/[\w.*/-]*[\w*]')
PAGE = re.compile(r'(?<![\w/.-])[\w-]+\.md\b')
LINK = re.compile(r'\]\(([\w./-]*)(?:#([\w-]+))?\)')
# Functions, types and constants of ours; `hw_engine_…` and `HW_RIGHT_*` stand for several.
NAME = re.compile(r'\b(?:hw|Hw|HW)(?:_\w*[^\W_]\b|[A-Z]\w+)(?!\*)')
# Numbers that only mean something beside another page, and paths that leave the repository. dead_links() checks those in links.
ELSEWHERE = re.compile(r'\b(?:cases? \d+|traps? S\d+|issue \d+)\b|(?<![\w/])(?<!\]\()\.\./\w+')
# `0.4` and `0.4.0`, but neither a quantity such as `0.4 s` nor a part of an address.
RELEASE = re.compile(r'(?<![\w.=-])(\d+\.\d+)(?:\.\d+)?(?!\w|\.\d| (?:[mµ]?s\b|%|of a core))')
UPGRADING = 'docs/upgrading.md'


def blank(text):
    return re.sub(r'[^\n]', ' ', text)


def c_comments(source):
    """The comments of C code where they stand, everything else blank."""
    pattern = r'(/\*.*?\*/)|(?:"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])+\'|[^/"\']+|.)'
    return re.sub(pattern, lambda match: match[1] or blank(match[0]), source, flags=re.S)


def python_comments(source):
    """Comments and docstrings of Python code, line by line."""
    lines = [''] * (source.count('\n') + 2)
    before = tokenize.NEWLINE
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        is_docstring = token.type == tokenize.STRING and before in (tokenize.NEWLINE, tokenize.INDENT)
        if token.type == tokenize.COMMENT or is_docstring:
            for number, line in enumerate(token.string.split('\n'), token.start[0]):
                lines[number] += line
        if token.type not in (tokenize.COMMENT, tokenize.NL):
            before = token.type
    return '\n'.join(lines[1:])


def prose(root, path):
    """What @path says to people; lines keep their numbers."""
    if path.endswith(('.png', '.db', '.gz', '/lock', '.gresource.xml')):
        return ''
    text = tap.read(root, path)
    if path.endswith(('.c', '.h')):
        return c_comments(text)
    if path.endswith('.py'):
        return python_comments(text)
    if path.endswith(DOCUMENTS):
        return text
    if path.endswith(WITH_HASHES) or os.path.basename(path) == 'Makefile':
        return re.sub(r'(?m)^[^#\n]*', '', text)
    return ''


def pages(root):
    """Yields (path, text) with comment marks at line starts blanked, so that a reference may go over a line end."""
    top = [name for name in sorted(os.listdir(root)) if os.path.isfile(os.path.join(root, name))]
    for path in top + tap.files_under(root, *FOLDERS):
        text = prose(root, path)
        yield path, re.sub(r'(?m)^[ \t]*(\*(?!/)|#)', lambda match: ' ' * len(match[0]), text)


def found(texts, pattern):
    for path, text in texts:
        for match in re.finditer(pattern.pattern.replace(' ', r'\s+'), text):
            yield path, f'{path}:{tap.line_of(text, match.start())}', match


def decision_numbers(root):
    page = tap.read(root, 'docs/decisions.md')
    return [int(number) for number in re.findall(r'(?m)^\*\*(\d+)\. ', page)]


def repeated_decisions(root):
    numbers = decision_numbers(root)
    return sorted({str(number) for number in numbers if numbers.count(number) > 1})


def dead_decisions(root, texts):
    there = set(decision_numbers(root))
    for _, where, match in found(texts, DECISIONS):
        wanted = set()
        for first, last in re.findall(r'(\d+)(?:\s+to\s+(\d+))?', match[1]):
            wanted |= {int(first), int(last or first)}
        for number in sorted(wanted - there):
            yield f'{where}: docs/decisions.md has no decision {number}'


def exists(root, name):
    """Whether @name is a file, a folder, a pair of .c and .h, or a pattern that something matches."""
    folder, base = os.path.split(os.path.join(root, name))
    pattern = re.escape(base).replace(r'\*', '.*')
    names = os.listdir(folder) if os.path.isdir(folder) else []
    return any(re.fullmatch(pattern + r'(\.[ch]|\.py)?', there) for there in names)


def dead_paths(root, texts):
    for _, where, match in found(texts, PATH):
        if not exists(root, match[0]):
            yield f'{where}: there is no {match[0]}'


def dead_pages(root, texts):
    for path, where, match in found(texts, PAGE):
        if not any(exists(root, os.path.join(folder, match[0])) for folder in ('', 'docs', os.path.dirname(path))):
            yield f'{where}: there is no page {match[0]}'


def dead_links(root, texts):
    for path, where, match in found([(path, text) for path, text in texts if path.endswith('.md')], LINK):
        target = os.path.normpath(os.path.join(os.path.dirname(path), match[1])) if match[1] else path
        if target.startswith('..') or not os.path.exists(os.path.join(root, target)):
            yield f'{where}: there is no {target}'
        elif match[2] and match[2] not in (re.sub(r'[^\w -]', '', title).lower().replace(' ', '-')
                                           for title in re.findall(r'(?m)^#+ (.*)', tap.read(root, target))):
            yield f'{where}: {target} has no section {match[2]}'


def dead_names(root, texts):
    code = set()
    for path in tap.files_under(root, 'src', 'tests'):
        if path.endswith(('.c', '.h')):
            code.update(re.findall(r'\w+', re.sub(r'/\*.*?\*/', ' ', tap.read(root, path), flags=re.S)))
    for _, where, match in found(texts, NAME):
        if match[0] not in code:
            yield f'{where}: there is no {match[0]}'


def unlisted_folders(root):
    tree = tap.read(root, 'docs/architecture.md').partition('## The source tree')[2].split('```')[1]
    folders = {os.path.dirname(path) for path in tap.files_under(root, 'src')
               if path.endswith(('.c', '.h')) and not path.startswith('src/clients/')}
    return sorted(folder for folder in folders if f' {os.path.basename(folder)}/ ' not in tree)


def unlisted_pages(root):
    linked = {page for page, _ in LINK.findall(tap.read(root, 'docs/README.md'))}
    there = {folder + name for folder in ('', 'reference/') for name in os.listdir(os.path.join(root, 'docs', folder)) if name.endswith('.md')}
    return sorted(there - linked - {'README.md'})


def unlisted_limits(root):
    """Each setting that is a number is a limit, except for those that only tune."""
    schema = tap.read(root, 'data/org.headway.Headway1.gschema.xml')
    numbers = set(re.findall(r'<key name="([\w-]+)" type="[ut]"', schema))
    named = set(re.findall(r'\w[\w-]*', tap.read(root, 'docs/limits.md')))
    return sorted(numbers - named - {'cluster-copies', 'handler-idle-grace-ms', 'heartbeat-ms', 'route-quantum-bytes'})


def old_releases(root, texts):
    """Code blocks and measured figures have other numbers, so they are left out."""
    old = re.findall(r'(?m)^(?:##|\|) (\d+\.\d+)', tap.read(root, 'NEWS.md'))[1:]
    manual = [(path, re.sub(r'(?s)```.*?```|<!-- bench:.*?<!-- end -->', lambda match: blank(match[0]), text)) for path, text in texts
              if re.fullmatch(r'(README|SECURITY|docs/.*|src/clients/\w+/README)\.(md|rst)', path) and path != UPGRADING]
    for _, where, match in found(manual, RELEASE):
        if match[1] in old:
            yield f'{where}: move what concerns {match[0]} to {UPGRADING}'


def main(root):
    out = tap.Tap()
    texts = list(pages(root))
    out.check('each decision that is cited is in docs/decisions.md', dead_decisions(root, texts))
    out.check('no two decisions have the same number', repeated_decisions(root))
    out.check('docs/architecture.md has each folder of C sources', unlisted_folders(root))
    out.check('docs/README.md has each page', unlisted_pages(root))
    out.check('docs/limits.md has each setting that is a limit', unlisted_limits(root))
    out.check('only NEWS.md and the page on upgrading name an old release', old_releases(root, texts))
    out.check('each file that is named is there', dead_paths(root, texts))
    out.check('each page that is named is there', dead_pages(root, texts))
    out.check('each link leads to a page and a section', dead_links(root, texts))
    out.check('each function and type that is named is there', dead_names(root, texts))
    out.check('nothing refers to a page outside of the repository',
              (f'{where}: {match[0]}' for _, where, match in found(texts, ELSEWHERE)))
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
