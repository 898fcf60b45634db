#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check.sh [--long]
#
# Builds and tests Headway, plainly and under the address and undefined-behaviour sanitizers. The last line is
# "N passed, N failed"; it counts test cases, not programs. With --long the long suite runs, and those
# tests under sanitizers that take too long for each day.
set -euo pipefail
cd "$(dirname "$0")/.."

sections=(build check)
plain=(--no-suite bench --no-suite long)
# These run plainly in each check, and under sanitizers with --long.
slow='cli-(sub|integration|lines|handle)|daemon-(start|storage|watch)|dbus-(flood|burst|subscription)'
slow+='|faults-dbus-.*|http/(heartbeat|connection)-protocol'
choice=(--invert-match)
if [[ ${1:-} == --long ]]; then
    sections+=(long)
    plain=(--suite long)
    choice=()
elif [[ $# -gt 0 ]]; then
    echo "usage: check.sh [--long]" >&2
    exit 2
fi

# Many tests wait for a time-out half of their life.
processes=$(($(nproc) + 1))

# test_folder FOLDER MESON-TEST-OPTION...
test_folder()
{
    local folder=$1
    shift
    meson test -C "$folder" --no-rebuild --print-errorlogs --num-processes "$processes" "$@" < /dev/null || return 1
}

scripts/install-packages.sh "${sections[@]}"
# A machine that lacks these skips their tests; CI does not let it.
scripts/install-packages.sh clients || echo "check: the tests with published clients may be skipped" >&2
scripts/install-npm.sh || echo "check: no published clients, their tests are skipped" >&2

folders=(build build-asan)
rm -f {build,build-asan}/meson-logs/testlog.{junit.xml,json}
scripts/build.sh build

# The second build takes the processor time that the first tests leave.
nice -n 19 scripts/build.sh build-asan > build/asan.log 2>&1 &
status=0
test_folder build "${plain[@]}" || status=1
wait $! || { cat build/asan.log; exit 1; }

# Whole stacks below GLib take ten times as long.
export ASAN_OPTIONS=${ASAN_OPTIONS:-detect_stack_use_after_return=1}
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-halt_on_error=1:print_stacktrace=1}
export LSAN_OPTIONS=${LSAN_OPTIONS:-suppressions=$PWD/scripts/lsan.supp:print_suppressions=0}
suites=(--suite unit --suite integration --suite cluster --suite fuzz)
mapfile -t names < <(meson test -C build-asan --no-rebuild --list "${suites[@]}" | sed 's|.* / ||' | grep -xE "${choice[@]}" "$slow")
test_folder build-asan --timeout-multiplier 3 "${suites[@]}" "${names[@]}" || {
    echo "check: the whole stack of a leak takes ASAN_OPTIONS=fast_unwind_on_malloc=0" >&2
    status=1
}

/usr/bin/python3 scripts/count-tests.py "${folders[@]}" || status=1
exit "$status"
