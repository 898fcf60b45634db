#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""install.py SOURCE-ROOT BUILD-ROOT PREFIX DOCS SITE: what `meson install` puts where, with DESTDIR and with --prefix.

DOCS and SITE are yes or no: lines of installed-files.txt with a second word, `docs` or `site`, count only where that is built.
"""
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

import tap
from support.links import dead_in_markdown, dead_in_site, dead_links

OTHER_PREFIX = '/opt/other prefix'
# The message bus reads no policy below /usr/local.
LOCAL_PLACES = {'share/dbus-1/system.d/org.headway.Headway1.conf': '/etc/dbus-1/system.d/org.headway.Headway1.conf'}


def expected(source, docs, site=False):
    files = set()
    for line in tap.read(source, 'tests/lint/installed-files.txt').split('\n'):
        path, _, condition = line.strip().partition(' ')
        if path and not path.startswith('#') and {'': True, 'docs': docs, 'site': site}[condition]:
            files.add(path)
    return files


def plain(path):
    """The path without what differs between machines: the architecture, the version of Python, the pages of the reference."""
    path = re.sub(r'^lib(/[\w-]+-linux-\w+|64)/', 'lib/', path)
    path = re.sub(r'^(/usr/)?lib(64)?/python3[.\d]*/(dist|site)-packages/', 'lib/python3/dist-packages/', path)
    return re.sub(r'^(share/doc/(?:libheadway-1|headway/html))/.*', r'\1', path)


def differences(wanted, found):
    found = set(map(plain, found))
    yield from (f'not installed: {path}' for path in sorted(wanted - found))
    yield from (f'not in installed-files.txt: {path}' for path in sorted(found - wanted))


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)
    if done.returncode != 0:
        print(f'# {" ".join(command)} exits with {done.returncode}')
        for line in (done.stdout + done.stderr).split('\n')[-20:]:
            print(f'#   {line}')
    return done.returncode == 0


def below(folder, prefix):
    """Files below @folder, relative to @prefix in it; those outside keep their absolute path."""
    found = set()
    for where, folders, names in os.walk(folder):
        for name in names + [name for name in folders if os.path.islink(os.path.join(where, name))]:
            path = '/' + os.path.relpath(os.path.join(where, name), folder)
            found.add(path[len(prefix) + 1:] if path.startswith(f'{prefix}/') else path)
    return found


def destdir(out, source, build, prefix, docs, site):
    with tempfile.TemporaryDirectory() as folder:
        done = run('env', f'DESTDIR={folder}', f'{source}/scripts/install.sh', build, '--no-rebuild')
        out.check('meson install with DESTDIR works', [] if done else ['see above'])
        places = LOCAL_PLACES if prefix == '/usr/local' else {}
        wanted = {places.get(path, path) for path in expected(source, docs, site)}
        out.check('DESTDIR has the promised files', differences(wanted, below(folder, prefix)))
        programs = [os.path.join(folder, prefix[1:], name) for name in ('bin/headway', 'libexec/headwayd')]
        out.check('the programs can be run', [path for path in programs if not os.access(path, os.X_OK)])
        target = os.readlink(f'{folder}{prefix}/bin/headwayd')
        out.check('bin/headwayd leads to the daemon', [] if target == f'{prefix}/libexec/headwayd' else [target])
        check_manual(out, f'{folder}{prefix}/share', docs, site)
        uninstall(out, source, build, folder, prefix)


def check_manual(out, share, docs, site):
    out.check('the installed Markdown has no dead link', dead_in_markdown(f'{share}/doc/headway'))
    if docs:
        page = tap.read(share, 'doc/headway/dbus-org.headway.Headway1.Bus.rst')
        out.check('the D-Bus reference has the @ of keys and handler names', [end for end in (': @ / + = -', ': @ / -') if end not in page])
    if os.path.exists(f'{share}/doc/libheadway-1'):
        out.check('the guides in the reference of libheadway have no dead link',
                  dead_links(f'{share}/doc/libheadway-1', dict.fromkeys(('start.html', 'behavior.html'), r'<a [^<>]*href="(.*?)"')))
    if site:
        out.check('the site has no dead link', dead_in_site(f'{share}/doc/headway/html'))
        out.check('the Devhelp book has no dead link', dead_in_site(f'{share}/devhelp/books/headway'))


def uninstall(out, source, build, folder, prefix):
    def remove(*settings):
        return run('env', *settings, f'{source}/scripts/install.sh', '--uninstall', build)

    installed = below(folder, prefix)
    with tempfile.TemporaryDirectory(prefix='a stage ') as stage:
        done = run('env', f'DESTDIR={stage}', f'{source}/scripts/install.sh', build, '--no-rebuild') and remove(f'DESTDIR={stage}')
        out.check('uninstalling leaves no file or folder', os.listdir(stage) if done else ['see above'])
        accepted = [settings for settings in ([f'DESTDIR={stage}'], [f'DESTDIR={folder}', 'PREFIX=/elsewhere']) if remove(*settings)]
    out.check('uninstalling fails where nothing is installed', [' '.join(settings) for settings in accepted])
    out.check('uninstalling leaves other installations alone', sorted(installed ^ below(folder, prefix)))

    with tempfile.TemporaryDirectory() as stage:
        schemas = f'{stage}{prefix}/share/glib-2.0/schemas'
        # Newer releases of GLib keep the mode of the compiled file, so the first one must be readable.
        script = ('umask 027; "$0" "$1" --no-rebuild && cd "$2" && (umask 022; glib-compile-schemas .) && '
                  'echo \'<schemalist><schema id="a.b"/></schemalist>\' > a.b.gschema.xml && "$0" --uninstall "$1"')
        done = run('env', f'DESTDIR={stage}', 'sh', '-c', script, os.path.abspath(f'{source}/scripts/install.sh'), os.path.abspath(build), schemas)
        out.check('the schemas of others stay readable', [] if done and os.stat(f'{schemas}/gschemas.compiled').st_mode & 4 else [schemas])

    # An installation without DESTDIR compiles the schema.
    with open(f'{folder}{prefix}/bin/foreign', 'w', encoding='utf-8'):
        done = (run('glib-compile-schemas', f'{folder}{prefix}/share/glib-2.0/schemas')
                and remove(f'DESTDIR={folder}', f'HOME={os.path.dirname(prefix)}', f'PREFIX=~/{os.path.basename(prefix)}'))
    out.check('uninstalling leaves foreign files', differences({'bin/foreign'}, below(folder, prefix)) if done else ['see above'])


def other_prefix(out, source, docs):
    with tempfile.TemporaryDirectory() as folder:
        done = run('meson', 'setup', folder, source, f'--prefix={OTHER_PREFIX}',
                   f'-Ddocs={"enabled" if docs else "disabled"}', '-Dtests=false')
        out.check('meson setup with --prefix works', [] if done else ['see above'])
        if not done:
            return
        plan = subprocess.run(['meson', 'introspect', '--installed', folder], capture_output=True, text=True, check=True)
        targets = set(json.loads(plan.stdout).values())
        out.check('everything is under the prefix', [path for path in targets if not path.startswith(f'{OTHER_PREFIX}/')])
        found = {path[len(OTHER_PREFIX) + 1:] for path in targets}
        out.check('the prefix has the promised files', differences(expected(source, docs), found))
        started = []
        for name in sorted(os.listdir(os.path.join(folder, 'data'))):
            if name.endswith('.service'):
                for line in re.findall(r'(?m)^Exec(?:Start)?=(.*)', tap.read(folder, f'data/{name}')):
                    if shlex.split(line)[0].lstrip('-') not in (f'{OTHER_PREFIX}/libexec/headwayd', f'{OTHER_PREFIX}/bin/headway', 'systemctl'):
                        started.append(f'{name}: {line}')
        out.check('units start what is under the prefix', started)
        if docs:
            manual = f'{OTHER_PREFIX}/share/doc/headway'
            pages = [name.replace('.8.rst', '.8.rst.in') for name in os.listdir(f'{source}/docs/man')]
            cited = {(name, place.removesuffix('/reference')) for name in pages
                     for place in re.findall(r'``([^`]*)/[\w-]+\.md``', tap.read(folder, f'docs/{name}'))}
            out.check('the man pages cite the manual under the prefix',
                      sorted(map(str, cited ^ {(name, manual) for name in pages})))


def main(source, build, prefix, docs, site):
    out = tap.Tap()
    destdir(out, source, build, prefix, docs == 'yes', site == 'yes')
    other_prefix(out, source, docs == 'yes')
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:6]))
