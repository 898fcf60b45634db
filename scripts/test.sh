#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# test.sh [--coverage] [AREA...]
#
# Builds and runs the tests of these folders below tests/, without sanitizers and link-time optimization. Without an
# area, it runs the tests that list-tests.py selects for the latest change, and the linters on the changed files.
# With --coverage it uses a separate build with gcov, runs all areas by default, and reports which lines of src/ the
# tests reached.
set -euo pipefail
cd "$(dirname "$0")/.."

folder='build-test'
sections=(build check packages)
if [[ ${1:-} == --coverage ]]; then
    folder='build-coverage'
    sections+=(coverage)
    shift
elif [[ $# -eq 0 ]]; then
    set -- --changed
fi

scripts/install-packages.sh "${sections[@]}"
if [[ $# -eq 0 || " $* " =~ \ (--changed|clients|lib|lint|packages)\  ]]; then
    scripts/install-packages.sh clients || echo "test: the tests with third-party clients may be skipped" >&2
    scripts/install-npm.sh || echo "test: the npm packages are missing, so the tests that need them cannot run" >&2
    scripts/build.sh "$folder"
else
    # `meson test` builds the test programs that it needs.
    scripts/build.sh "$folder" test-subjects
fi

list=$(scripts/list-tests.py "$folder" "$@")
mapfile -t names <<< "$list"
status=0
if [[ $folder == build-test ]]; then
    # Many tests mostly wait.
    meson test -C "$folder" --print-errorlogs --num-processes $(($(nproc) * 2)) "${names[@]}" || {
        status=$?
        # Meson prints only standard error, and a TAP test explains its failures on standard output.
        /usr/bin/python3 scripts/count-tests.py "$folder" || true
    }
    if [[ $1 == --changed ]]; then
        mapfile -t files < <(scripts/list-tests.py "$folder" --changed-files)
        tests/lint/format.py . "${files[@]}" || status=1
        tests/lint/linters.py --build "$folder" "${files[@]}" || status=1
    fi
    exit "$status"
fi

find "$folder" -name '*.gcda' -delete
meson test -C "$folder" --print-errorlogs --timeout-multiplier 3 "${names[@]}" || status=$?
# The initial capture adds the files that no test has run.
lcov --quiet --capture --initial --directory "$folder/src" --include "$PWD/src/*" --output-file "$folder/all.info"
lcov --quiet --capture --directory "$folder" --include "$PWD/src/*" --output-file "$folder/run.info"
genhtml --output-directory "$folder/coverage" "$folder/all.info" "$folder/run.info" | tail -n 3
echo "coverage: the report is $folder/coverage/index.html"
exit "$status"
