#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check-long.sh [--renew] [PART...]
#
# Runs these parts of the long tests, or all of them, and goes on after a part that fails. It ends with the result of
# each part and the commands that repeat what failed. --renew is that of run-tests.py. The part `unstable`
# affects the exit status only if it is named.
#
# The programs that pass are noted in build/check-long, so that the next run leaves them out, unless a change can have
# broken them. A run in which all parts pass deletes the notes of its parts.
set -euo pipefail
cd "$(dirname "$0")/.."

options=()
if [[ ${1:-} == --renew ]]; then
    options=(--renew)
    shift
fi
scripts/install-packages.sh build check check-all packages long
list=$(scripts/list-tests.py --parts)
mapfile -t known <<< "$list"
advisory=''
if [[ $# -eq 0 ]]; then
    set -- "${known[@]}"
    # Debian unstable can be broken itself on any day.
    advisory=unstable
fi
for part; do
    if [[ " ${known[*]} " != *" $part "* ]]; then
        echo "check-long: there is no part \"$part\"; expected one of: ${known[*]}" >&2
        exit 2
    fi
done

scripts/install-packages.sh clients || echo "check-long: the tests with third-party clients cannot run" >&2
scripts/install-npm.sh || echo "check-long: the npm packages are missing, so the tests that need them cannot run" >&2
# A result of the short form must not stand for the full one.
unset HEADWAY_RESULTS
export WERROR=true HEADWAY_REQUIRE_TOOLS=1

records=build/check-long

run_part()
{
    local list tests
    if [[ $1 == units ]]; then
        # -O3 has warnings of its own, and no test needs the benchmarks of the engine.
        scripts/build.sh build-release && scripts/build.sh build bench-tools && scripts/build.sh build-clang || return
    fi
    if [[ $1 == clients ]]; then
        scripts/install-npm.sh tests/frameworks || echo "check-long: the tests with htmx and the AI SDK cannot run" >&2
    fi
    list=$(scripts/list-tests.py --part "$1") || return
    mapfile -t tests <<< "$list"
    scripts/run-tests.py "${options[@]}" --explore="$records/$1" "${tests[@]}"
}

log=$(mktemp)
parts=("$@")
unfinished=("$@")
summary=()
repeats=()

finish()
{
    rm -f "$log"
    printf '%s\n' "" "${summary[@]}"
    if [[ ${#unfinished[@]} -eq 0 ]]; then
        rm -f "${parts[@]/#/$records/}"
        return
    fi
    echo "These parts have not passed: ${unfinished[*]}. The same command goes on where this run has failed."
    [[ ${#repeats[@]} -eq 0 ]] || echo "To repeat what failed: scripts/run-tests.py ${repeats[*]}"
    exit 1
}
trap finish EXIT
trap exit INT TERM

for part; do
    echo "check-long: part $part"
    began=$SECONDS
    if run_part "$part" | tee "$log" || [[ $part == "$advisory" ]]; then
        mapfile -t unfinished < <(printf '%s\n' "${unfinished[@]}" | grep -vxF "$part")
    fi
    count=$(grep -E '^[0-9]+ passed, ' "$log" | tail -n 1) || count='no result; see above'
    summary+=("$part: $count, in $(((SECONDS - began + 30) / 60)) minutes")
    mapfile -t -O "${#summary[@]}" summary < <(sed -n 's/^repeated: /    &/p' "$log")
    mapfile -t -O "${#repeats[@]}" repeats < <(sed -n 's|^To repeat what failed: .*scripts/run-tests.py ||p' "$log")
done
