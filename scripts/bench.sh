#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# bench.sh [--no-tests] [--quick] [--rows NAMES] [--all] [--help]
#
# Builds Headway and runs the benchmark, with the options of tests/bench/bench.py. Measuring everything that is published
# takes about an hour. Keep the machine idle: a run that other processes disturb is repeated or left out.
# Without options, it first runs the tests that have bounds on time (tests/timing.py); --no-tests only skips those.
set -euo pipefail
cd "$(dirname "$0")/.."

options=()
for option; do
    case $option in
    -h | --help)
        sed -n '3,7s/^# \?//p' scripts/bench.sh
        exec /usr/bin/python3 tests/bench/bench.py --help
        ;;
    --no-tests) ;;
    *) options+=("$option") ;;
    esac
done

scripts/install-packages.sh build
scripts/install-packages.sh bench || echo "bench: peers that are not installed are not measured" >&2
scripts/install-npm.sh src/clients/node tests/bench || echo "bench: the rows of Node.js are not measured" >&2
scripts/build.sh build
meson compile -C build bench-tools
status=0
if [[ $# -eq 0 ]]; then
    meson test -C build --benchmark --print-errorlogs --setup=full --suite timing || status=1
fi
/usr/bin/python3 tests/bench/bench.py --build="$PWD/build" "${options[@]}"
exit "$status"
