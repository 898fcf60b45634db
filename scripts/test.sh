#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# test.sh [--coverage] [AREA...]
#
# Builds and runs the tests of these folders below tests/, without sanitizers and link-time optimization, at the sizes
# of `make check`. Without an area, it runs the tests that the latest change can break, and the linters on the changed
# files. With --coverage it uses a separate build with gcov, runs all areas by default, and reports which lines of src/
# the tests reached.
set -euo pipefail
cd "$(dirname "$0")/.."

folder='build-test'
sections=(build check check-all packages)
selection=(--areas "$@")
if [[ ${1:-} == --coverage ]]; then
    folder='build-coverage'
    sections+=(coverage)
    shift
    selection=(--areas "$@")
elif [[ $# -eq 0 ]]; then
    selection=(--changed)
fi

scripts/install-packages.sh "${sections[@]}"
if [[ $# -eq 0 || " $* " =~ \ (clients|lib|lint|packages)\  ]]; then
    scripts/install-packages.sh clients || echo "test: the tests with third-party clients may be skipped" >&2
    scripts/install-npm.sh || echo "test: the npm packages are missing, so the tests that need them cannot run" >&2
fi

list=$(scripts/list-tests.py --folder "$folder" "${selection[@]}")
mapfile -t tests <<< "$list"
status=0
if [[ $folder == build-test ]]; then
    if [[ $# -eq 0 ]]; then
        list=$(scripts/list-tests.py --changed-files)
        mapfile -t files <<< "$list"
        # clang-tidy needs the generated headers.
        scripts/build.sh "$folder" test-subjects
        tests/lint/format.py . "${files[@]}" || status=1
        tests/lint/linters.py --build "$folder" "${files[@]}" || status=1
    fi
    scripts/run-tests.py --short "${tests[@]}" || exit
    [[ $status -eq 0 ]] || echo "test: the tests pass, but the formatter or a linter does not; see above" >&2
    exit "$status"
fi

find "$folder" -name '*.gcda' -delete
scripts/run-tests.py --short --patience 3 "${tests[@]}" || status=$?
# The initial capture adds the files that no test has run.
lcov --quiet --capture --initial --directory "$folder/src" --include "$PWD/src/*" --output-file "$folder/all.info"
lcov --quiet --capture --directory "$folder" --include "$PWD/src/*" --output-file "$folder/run.info"
genhtml --output-directory "$folder/coverage" "$folder/all.info" "$folder/run.info" | tail -n 3
echo "coverage: the report is $folder/coverage/index.html"
exit "$status"
