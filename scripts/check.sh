#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check.sh [--all] [OPTION...]
#
# Builds Headway and runs the tests of `make check`, or with --all those of `make check-all`. The other options are those
# of run-tests.py.
set -euo pipefail
cd "$(dirname "$0")/.."

if [[ ${1:-} == --all ]]; then
    shift
    selection=--check-all
    scripts/require-node.sh
    # Changing this compiles everything again, so `make check` uses the folder as the demo has left it.
    export WERROR=true
    scripts/install-packages.sh build check check-all packages docs
    # A machine that lacks these skips their tests, which is a failure in CI and on Debian 12 and 13.
    scripts/install-packages.sh clients || echo "check: the tests with third-party clients cannot run" >&2
    scripts/install-npm.sh || echo "check: the npm packages are missing, so the tests that need them cannot run" >&2 &
    scripts/build.sh --configure --site build
else
    selection=--check
    scripts/install-packages.sh build check
fi

# Tests start Python hundreds of times, and write no bytecode themselves.
/usr/bin/python3 -m compileall -q -x "node_modules|/test-" src/clients/python/headway tests

export HEADWAY_REQUIRE_TOOLS=1
list=$(scripts/list-tests.py "$selection")
mapfile -t tests <<< "$list"
wait
exec scripts/run-tests.py --short "$@" "${tests[@]}"
