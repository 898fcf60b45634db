#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# shell.sh [COMMAND...]
#
# Runs a shell, or that command, beside a headwayd and a message bus of its own. Settings, state,
# sockets and logs lie in a new folder, $HEADWAY_SHELL, that goes with the shell.
set -euo pipefail
self=$(realpath "$0")
cd "$(dirname "$self")/.."
build=$(realpath "${BUILD:-build}")

if [[ -z ${HEADWAY_SHELL:-} ]]; then
    HEADWAY_SHELL=$(mktemp -d)
    export HEADWAY_SHELL
    trap 'rm -rf "$HEADWAY_SHELL"' EXIT
    # Ctrl-C is for what runs in the shell. This script still has to clean up.
    trap : INT
    # The stock configuration would start an installed headwayd, with the real state of the user, whenever ours is down.
    dbus-run-session --config-file=tests/session.conf -- "$self" "$@" 3>&2 2> "$HEADWAY_SHELL/message-bus.log"
    exit
fi

exec 2>&3 3>&-
trap : INT
export PATH="$build/src/cli:$build/src/daemon:$PATH" GSETTINGS_SCHEMA_DIR="$build/data"
unset HEADWAY_ADDRESS HEADWAY_TOKEN
export XDG_RUNTIME_DIR="$HEADWAY_SHELL/run" XDG_STATE_HOME="$HEADWAY_SHELL/state"
export XDG_CONFIG_HOME="$HEADWAY_SHELL/config" GSETTINGS_BACKEND=keyfile
# Python, GJS and compilers find the library of this build.
export GI_TYPELIB_PATH="$build/src/lib" LD_LIBRARY_PATH="$build/src/lib" PKG_CONFIG_PATH="$build/meson-uninstalled"
export CPATH="$PWD/src/lib/include" PYTHONPATH="$PWD/src/lib/bindings:$PWD/src/clients/python" GJS_PATH="$PWD/src/lib/bindings"
export XDG_DATA_DIRS="$HEADWAY_SHELL/share:${XDG_DATA_DIRS:-/usr/local/share:/usr/share}"
mkdir -p "$HEADWAY_SHELL/share/vala/vapi"
ln -s "$build/src/lib/headway-1.vapi" "$build/src/lib/headway-1.deps" "$HEADWAY_SHELL/share/vala/vapi"
mkdir -m 700 "$XDG_RUNTIME_DIR"
headwayd &> "$HEADWAY_SHELL/headwayd.log" &
headwayd=$!
# headwayd writes into the folder until its end.
trap 'kill "$headwayd" 2>&- || true; wait "$headwayd" || true; rm -rf "$HEADWAY_SHELL"' EXIT
if ! gdbus wait --session --timeout 20 org.headway.Headway1; then
    cat "$HEADWAY_SHELL/headwayd.log" >&2
    exit 1
fi
if [[ $# -gt 0 ]]; then
    "$@"
else
    "${SHELL:-sh}" || true
fi
