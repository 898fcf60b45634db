#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check.sh [--long]
#
# Builds and tests Headway, and repeats the unit and fuzz tests under the address and undefined-behaviour sanitizers.
# The last line is "N passed, N failed"; it counts test cases, not programs. With --long it runs the suite `long`, all
# tests under the sanitizers, and the unit tests built with clang, and compiles the build type `release`.
set -euo pipefail
cd "$(dirname "$0")/.."

sections=(build check packages)
folders=(build build-asan)
# These mostly wait for timers, so they run beside the others instead of taking a processor's place.
waiting='cluster|cluster-(guarantees|inbox|jobs|docs|timed|upgrade)|daemon-(start|watch|disk)|dbus-(bridge|stream)'
waiting+='|cli-(sub|integration|log|work|jobs|processes|run)'
waiting+='|faults-dbus-.*|packages-(blocking|asyncio|libheadway|node)|groups-(limits|states)|client-eventsource|celery-workers'
is_long=false
if [[ ${1:-} == --long ]]; then
    is_long=true
    sections+=(long)
    folders+=(build-clang)
elif [[ $# -gt 0 ]]; then
    echo "usage: check.sh [--long]" >&2
    exit 2
fi

# list_tests FOLDER MESON-TEST-OPTION...
list_tests()
{
    meson test -C "$@" --no-rebuild --list | sed 's|.* / ||'
}

# run_tests FOLDER MESON-TEST-OPTION...
run_tests()
{
    meson test -C "$@" --no-rebuild --print-errorlogs < /dev/null
}

# run_in_two_lanes FOLDER MESON-TEST-OPTION... < NAMES
run_in_two_lanes()
{
    local name lane result=0 busy=() idle=()
    while read -r name; do
        if [[ $name =~ ^($waiting)$ ]]; then idle+=("$name"); else busy+=("$name"); fi
    done
    # Without a name, Meson would run everything.
    if [[ ${#idle[@]} -gt 0 ]]; then
        run_tests "$@" --num-processes 4 --logbase testlog-waiting "${idle[@]}" &
        lane=$!
    fi
    run_tests "$@" --num-processes $(($(nproc) + 1)) "${busy[@]}" || result=1
    [[ -z ${lane:-} ]] || wait "$lane" || result=1
    return "$result"
}

# run_sanitized MESON-TEST-OPTION...
run_sanitized()
{
    # Unwinding whole stacks through GLib would take ten times as long.
    local -x ASAN_OPTIONS=${ASAN_OPTIONS:-detect_stack_use_after_return=1}
    local -x UBSAN_OPTIONS=${UBSAN_OPTIONS:-halt_on_error=1:print_stacktrace=1}
    local -x LSAN_OPTIONS=${LSAN_OPTIONS:-suppressions=$PWD/scripts/lsan.supp:print_suppressions=0}
    list_tests build-asan "$@" | run_in_two_lanes build-asan --timeout-multiplier 3 "$@" || {
        echo "check: for the whole stack of a leak, set ASAN_OPTIONS=fast_unwind_on_malloc=0" >&2
        return 1
    }
}

# build_release COMMIT VARIABLE: an earlier headwayd, for the tests of a rolling upgrade. A tarball has no history.
build_release()
{
    local folder=build/release-$1
    git cat-file -e "$1" 2> "$folder.log" || return 0
    mkdir -p "$folder"
    git archive "$1" | tar -x -C "$folder"
    (cd "$folder" && CI='' scripts/build.sh build programs) > "$folder.log"
    export "$2=$PWD/$folder/build/src/daemon/headwayd"
}

scripts/install-packages.sh "${sections[@]}"
# A machine that lacks these skips their tests, which CI counts as failures.
scripts/install-packages.sh clients || echo "check: the tests with third-party clients may be skipped" >&2
scripts/install-npm.sh || echo "check: the npm packages are missing, so the tests that need them cannot run" >&2 &
npm_install=$!

rm -f {build,build-asan,build-clang}/meson-logs/testlog*.{junit.xml,json}
export WERROR=true
scripts/build.sh build
wait "$npm_install"

# The other builds and the linters use the processor time that the tests leave.
(
    nice -n 19 scripts/build.sh build-asan
    if $is_long; then
        # -O3 has warnings of its own.
        nice -n 19 scripts/build.sh build-release
        nice -n 19 scripts/build.sh build-clang
    else
        HEADWAY_SHORT=1 run_sanitized --suite unit --suite fuzz
    fi
) > build/asan.log 2>&1 &
sanitizers=$!
status=0
if $is_long; then
    build_release 901c2b2 HEADWAYD_PREVIOUS
    build_release 0c05ad47 HEADWAYD_0_3
    run_tests build --suite long --num-processes $(($(nproc) + 2)) || status=1
    wait "$sanitizers" || { cat build/asan.log; exit 1; }
    scripts/build.sh build bench-tools
    run_tests build-clang --suite unit || status=1
    run_sanitized --suite unit --suite fuzz --suite integration --suite cluster || status=1
else
    suites=(--no-suite bench --no-suite long)
    nice -n 19 meson test -C build --no-rebuild --print-errorlogs --timeout-multiplier 3 --logbase testlog-linters \
        lint-linters < /dev/null &
    linters=$!
    list_tests build "${suites[@]}" | grep -vx lint-linters | run_in_two_lanes build "${suites[@]}" || status=1
    wait "$linters" || status=1
    wait "$sanitizers" || { cat build/asan.log; status=1; }
fi

/usr/bin/python3 scripts/count-tests.py "${folders[@]}" || status=1
exit "$status"
