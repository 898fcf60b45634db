#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# test.sh [--coverage] [AREA...]
#
# Builds and runs the tests of these folders below tests/, without sanitizers. With --coverage it uses a separate build
# with gcov, and reports which lines of src/ the tests reached.
set -euo pipefail
cd "$(dirname "$0")/.."

folder=build
sections=(build check)
if [[ ${1:-} == --coverage ]]; then
    folder='build-coverage'
    sections+=(coverage)
    shift
fi

scripts/install-packages.sh "${sections[@]}"
if [[ $# -eq 0 || " $* " =~ \ (clients|lib|lint)\  ]]; then
    scripts/install-packages.sh clients
    scripts/install-npm.sh
    scripts/build.sh "$folder"
else
    # `meson test` builds the test programs that it needs.
    scripts/build.sh "$folder" programs
fi

list=$(scripts/list-tests.py "$folder" "$@")
mapfile -t names <<< "$list"
if [[ $folder == build ]]; then
    exec meson test -C build --print-errorlogs "${names[@]}"
fi

find "$folder" -name '*.gcda' -delete
status=0
meson test -C "$folder" --print-errorlogs --timeout-multiplier 3 "${names[@]}" || status=$?
# The initial capture adds the files that no test has run.
lcov --quiet --capture --initial --directory "$folder/src" --include "$PWD/src/*" --output-file "$folder/all.info"
lcov --quiet --capture --directory "$folder" --include "$PWD/src/*" --output-file "$folder/run.info"
genhtml --output-directory "$folder/coverage" "$folder/all.info" "$folder/run.info" | tail -n 3
echo "coverage: the report is $folder/coverage/index.html"
exit "$status"
