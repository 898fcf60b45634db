#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# uninstall.sh BUILD LIST
#
# Removes the files in LIST, which is a copy of Meson's log of an installation from the folder BUILD. The log itself
# is not enough, because every trial installation of the tests replaces it.
set -euo pipefail

if [[ ! -f $2 ]]; then
    echo "uninstall: this source tree has no record of an installation; run \"make install\" with the same PREFIX first" >&2
    exit 1
fi
cp "$2" "$1/meson-logs/install-log.txt"
ninja -C "$1" uninstall

# Meson reports a file that it cannot remove, but still succeeds.
while read -r path; do
    if [[ $path == /* && (-f $path || -L $path) ]]; then
        echo "uninstall: cannot remove $path; run this as the user who has installed it" >&2
        exit 1
    fi
    if [[ $path == *.gschema.xml && -f ${path%/*}/gschemas.compiled ]]; then
        glib-compile-schemas "${path%/*}"
    fi
done < "$2"
rm "$2"
