#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# build.sh [--configure] [--site] [build|build-test|build-asan|build-clang|build-release|build-coverage [TARGET...]]
#
# Configures that folder once and compiles everything, or only these targets, or with --configure nothing. PREFIX sets
# the prefix. WERROR=true makes warnings errors and WERROR=false does not; without it, only CI changes the folder.
# --site turns on the Meson option `site`, which then stays on.
set -euo pipefail
cd "$(dirname "$0")/.."
is_configure_only=false
if [[ ${1:-} == --configure ]]; then
    is_configure_only=true
    shift
fi
has_site=false
if [[ ${1:-} == --site ]]; then
    has_site=true
    shift
fi
folder=${1:-build}

options=(--buildtype=debugoptimized)
case $folder in
    build) ;;
    # meson.build uses no link-time optimization at this level.
    build-test) options=(-Doptimization=g -Ddocs=disabled) ;;
    # Optimizing instrumented code takes longer than the tests would gain. Reports need only line numbers.
    build-asan) options=(-Db_sanitize=address,undefined -Doptimization=0 -Dc_args=-g1 -Ddebug=false -Ddocs=disabled) ;;
    build-clang) export CC=clang-22 ;;
    build-release) options=(--buildtype=release -Ddocs=disabled) ;;
    build-coverage) options=(--buildtype=debug -Ddocs=disabled -Db_coverage=true) ;;
    *) echo "usage: build.sh [--configure] [--site] [build|build-test|build-asan|build-clang|build-release|build-coverage [TARGET...]]" >&2; exit 2 ;;
esac
[[ -n ${CI:-} ]] && WERROR=${WERROR:-true}
settings=()
[[ -n ${WERROR:-} ]] && settings+=("-Dwerror=$WERROR")
[[ -n ${PREFIX:-} ]] && settings+=("-Dprefix=$PREFIX")
if $has_site; then
    settings+=(-Dsite=true)
    # A folder that an earlier release has configured knows the option only after Meson has read the project again.
    [[ ! -f $folder/build.ninja ]] || ninja -C "$folder" --quiet build.ninja
fi

# After `meson configure`, Meson reads the whole project again, even if no value has changed.
has_settings()
{
    python3 -c '
import json, sys
values = {option["name"]: option["value"] for option in json.load(sys.stdin)}
present = {f"-D{name}={value if isinstance(value, str) else json.dumps(value)}" for name, value in values.items()}
sys.exit(not present.issuperset(sys.argv[1:]))' "${settings[@]}" < "$folder/meson-info/intro-buildoptions.json"
}

if [[ ! -f $folder/build.ninja ]]; then
    meson setup "$folder" "${options[@]}" "${settings[@]}"
elif [[ ${#settings[@]} -gt 0 ]] && ! has_settings; then
    meson configure "$folder" "${settings[@]}"
fi
# Meson checks new options, and learns their targets, only in this step.
if ! ninja -C "$folder" --quiet build.ninja; then
    # Without Sphinx, the option would make every later build fail too.
    ! $has_site || meson configure "$folder" -Dsite=false
    exit 1
fi
$is_configure_only || meson compile -C "$folder" "${@:2}"
