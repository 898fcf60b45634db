#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Fails unless Node.js and npm are installed, in a version that the npm package supports. Those of Debian 12 and 13 are
# too old, so packages.txt does not list them.
set -euo pipefail
least=26

if ! command -v node > /dev/null; then
    problem="there is no node in PATH"
elif ! version=$(node --version); then
    problem="$(command -v node) does not run"
elif [[ ! $version =~ ^v([0-9]+) ]] || ((BASH_REMATCH[1] < least)); then
    problem="$(command -v node) is $version"
elif ! command -v npm > /dev/null; then
    problem="there is no npm in PATH"
else
    exit 0
fi
echo "This needs Node.js $least or later with npm, but $problem." >&2
echo "Install it from https://nodejs.org/en/download, and put its folder bin first in PATH." >&2
exit 1
