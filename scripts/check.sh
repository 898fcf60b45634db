#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check.sh [OPTION...]
#
# Builds and tests Headway, with warnings as errors. The options are those of run-tests.py.
set -euo pipefail
cd "$(dirname "$0")/.."

scripts/install-packages.sh build check packages
# A machine that lacks these skips their tests, which is a failure in CI and on Debian 12 and 13.
scripts/install-packages.sh clients || echo "check: the tests with third-party clients cannot run" >&2
scripts/install-npm.sh || echo "check: the npm packages are missing, so the tests that need them cannot run" >&2 &
npm_install=$!

# Tests start Python hundreds of times, and write no bytecode themselves.
/usr/bin/python3 -m compileall -q -x "node_modules|/test-" src/clients/python/headway tests

export WERROR=true HEADWAY_REQUIRE_TOOLS=1
list=$(scripts/list-tests.py --check)
mapfile -t tests <<< "$list"
wait "$npm_install"
exec scripts/run-tests.py --short "$@" "${tests[@]}"
