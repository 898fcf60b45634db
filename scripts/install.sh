#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# install.sh BUILD [MESON-OPTION...]
# install.sh --uninstall BUILD
#
# Installs from the folder BUILD, or removes all that was ever installed from it to the same DESTDIR and prefix. Meson's
# own log is not enough for that, because each installation replaces it, including those of the tests.
set -euo pipefail
# glib-compile-schemas rewrites a file that every program in the prefix must be able to read.
umask 022

fail()
{
    echo "$*" >&2
    exit 1
}

# find_record PREFIX: sets $place and $record. Meson takes a relative DESTDIR from the build folder.
find_record()
{
    place=$(cd "$build" && realpath --canonicalize-missing -- "${DESTDIR:-}$1")
    record=$build/installed-$(sha256sum <<< "$place" | cut -c 1-16).txt
}

configured_prefix()
{
    python3 -c 'import json, sys; print(next(o["value"] for o in json.load(sys.stdin) if o["name"] == "prefix"))' \
        < "$build/meson-info/intro-buildoptions.json"
}

# Meson would also build the tests, which takes twice as long.
build_installed_targets()
{
    local list targets
    list=$(cd "$build" && python3 -c 'import json, os, sys
for target in json.load(sys.stdin):
    if target["installed"]: print(os.path.relpath(os.path.realpath(target["filename"][0])))' < meson-info/intro-targets.json)
    mapfile -t targets <<< "$list"
    ninja -C "$build" "${targets[@]}"
}

# The loader searches /usr/local only through its cache, and GObject introspection does not search it at all.
register_library()
{
    local typelib folder
    [[ $place != /usr && $place != /usr/local ]] || PATH=$PATH:/sbin ldconfig || true
    typelib=$(grep '\.typelib$' "$1") || return 0
    folder=$(pkg-config --variable=typelibdir gobject-introspection-1.0)
    if [[ $place == /usr/local && -w $folder && ! -e $folder/${typelib##*/} ]]; then
        ln -sf "$typelib" "$folder"
        echo "$folder/${typelib##*/}" > "$record.link"
    fi
    [[ $typelib -ef $folder/${typelib##*/} ]] ||
        echo "install: for Python and GJS, add ${typelib%/*} to GI_TYPELIB_PATH, and ${typelib%/*/*} to LD_LIBRARY_PATH"
}

# Without the overrides, Python loads libheadway but lacks its loops and conversions.
check_python_path()
{
    local folder
    folder=$(sed -n 's|/gi/overrides/Headway\.py$||p' "$1")
    [[ -z $folder ]] || PATH=/usr/bin:$PATH python3 -c 'import sys; sys.exit(sys.argv[1] not in sys.path)' "$folder" ||
        echo "install: for Python, also add $folder to PYTHONPATH"
}

# The policy for the system bus names the user "headway", and the bus reads it as soon as it is installed.
create_user()
{
    [[ -z ${DESTDIR:-} && $EUID -eq 0 && ($place == /usr || $place == /usr/local) ]] || return 0
    getent passwd headway > /dev/null || systemd-sysusers - < "$(dirname "$0")/../data/systemd/headway.sysusers.conf" ||
        echo 'install: create the system user "headway", which the policy for the system bus names'
}

# dbus-broker does not notice a folder of services that was created after the login.
print_next_step()
{
    cat << 'END'
install: to start headwayd on demand, run this as your own user:
    busctl --user call org.freedesktop.DBus / org.freedesktop.DBus ReloadConfig
    systemctl --user enable --now headwayd.socket
END
}

install_files()
{
    local log=$build/meson-logs/install-log.txt status=0
    find_record "$(configured_prefix)"
    rm -f "$log"
    [[ " $* " == *" --no-rebuild "* ]] || build_installed_targets
    create_user
    meson install -C "$build" --no-rebuild "$@" || status=$?
    if [[ -f $log ]]; then
        # An earlier installation may have files that this one lacks. The reverse order puts files before their folders.
        touch "$record"
        grep --no-filename '^/' "$log" "$record" | LC_ALL=C sort --unique --reverse --output="$record" || status=1
    fi
    [[ $status -eq 0 && -z ${DESTDIR:-} ]] || return "$status"
    register_library "$log"
    check_python_path "$log"
    print_next_step
}

uninstall_files()
{
    local path prefix hint='to make one, run "make install" with the same PREFIX and DESTDIR'
    [[ -f $build/build.ninja ]] || fail "uninstall: this source tree has no record of an installation; $hint"
    prefix=${PREFIX:-$(configured_prefix)}
    # Meson expands a tilde that the shell has left alone.
    find_record "${prefix/#\~\//"$HOME"/}"
    [[ -s $record ]] || fail "uninstall: this source tree has no record of an installation in $place; $hint"
    while IFS= read -r path; do
        if [[ -d $path && ! -L $path ]]; then
            rmdir --ignore-fail-on-non-empty -- "$path"
        else
            rm -f -- "$path"
        fi || fail "uninstall: some files are left in $place; run this again as the user who has installed them"
        if [[ $path == *.gschema.xml && -f ${path%/*}/gschemas.compiled ]]; then
            glib-compile-schemas "${path%/*}" > /dev/null
        fi
    done < "$record"
    # A package may have replaced the link with its own file.
    [[ ! -f $record.link || ! -L $(< "$record.link") ]] || rm -- "$(< "$record.link")"
    rm -f "$record" "$record.link"
    echo "uninstall: removed Headway from $place"
}

if [[ $1 == --uninstall ]]; then
    build=$2
    uninstall_files
else
    build=$1
    install_files "${@:2}"
fi
