#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# copy-compiler.sh ROOT
#
# Makes the compiler of this machine the default one of the system in ROOT, because Debian 12 and 13 have no GCC 16. That
# compiler is the one in CC, or else cc. It must be a GCC that is installed in a folder of its own, such as /opt/gcc-16.
set -euo pipefail
root=$1
read -ra compiler <<< "${CC:-cc}"
"$(dirname "$0")/require-compiler.sh"

triplet=$("${compiler[@]}" -dumpmachine)
# That is PREFIX/lib/gcc/TRIPLET/VERSION.
private=$(LC_ALL=C "${compiler[@]}" -print-search-dirs | sed -n 's/^install: //p')
prefix=$(realpath -m "$private/../../../..")
if [[ $prefix == /usr || $prefix == /usr/local || ! -x $prefix/bin/$triplet-gcc ]]; then
    echo "copy-compiler: \"${compiler[*]}\" is not a GCC in a folder of its own, such as /opt/gcc-16; name one in CC" >&2
    exit 1
fi

rsync --archive --delete --mkpath "$prefix/" "$root/opt/gcc"
mkdir -p "$root/usr/local/bin"
ln -sf "/opt/gcc/bin/$triplet-gcc-ar" "$root/usr/local/bin/gcc-ar"
# A GCC that brings its own C library has to use that of the system instead.
printf '#!/bin/sh\nexec /opt/gcc/bin/%s-gcc --sysroot=/ "$@"\n' "$triplet" > "$root/usr/local/bin/gcc"
chmod 755 "$root/usr/local/bin/gcc"
ln -sf gcc "$root/usr/local/bin/cc"
