#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# require-compiler.sh [COMMAND...]
#
# Fails unless that C compiler, or else the one in CC, is new enough. The Makefile calls this before it installs anything,
# and meson.build for the compiler that Meson has chosen.
set -euf
# shellcheck disable=SC2086 # CC may have options
[ $# -gt 0 ] || set -- ${CC:-cc}

is_new_enough()
{
    printf '%s\n' '#if defined __clang__ ? __clang_major__ < 22 : __GNUC__ < 16' '#error' '#endif' | "$@" -E -x c - > /dev/null 2>&1
}

if is_new_enough "$@"; then
    exit 0
elif version=$("$@" --version 2> /dev/null); then
    problem="\"$*\" is $(printf '%s\n' "$version" | sed 1q)"
else
    problem="\"$*\" is missing or does not run"
fi
cat >&2 << END
Headway needs GCC 16 or Clang 22, or a later version, but $problem.
If you have built Headway before, run "make clean" first, because a build folder keeps its compiler.
Name the new compiler in the variable CC. On Debian 12 and 13, run:
    sudo apt install clang-22
    export CC=clang-22
sudo drops that variable, so write "sudo make install CC=clang-22". docs/installing.md says where to get GCC 16.
END
exit 1
