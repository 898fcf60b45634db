#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# install-npm.sh [--update] [FOLDER...]
#
# Installs what the package.json of each folder names into node_modules beside it, which git ignores. By default these are the
# published clients and linters of tests/clients, and what it takes to build the package in src/clients/node.
# Does nothing where they are there already and the lock file is the same. With --update it makes the lock file anew from
# package.json, without the addresses of hosts that npm writes into it; hashes are what counts.
set -euo pipefail
cd "$(dirname "$0")/.."
mark=node_modules/.headway-lock

update_lock()
{
    rm -f package-lock.json
    npm install --package-lock-only --ignore-scripts --no-audit --no-fund
    node -e '
        const fs = require("fs");
        const lock = JSON.parse(fs.readFileSync("package-lock.json"));
        for (const entry of Object.values(lock.packages))
            for (const key of ["resolved", "funding", "deprecated", "bugs", "homepage"])
                delete entry[key];
        fs.writeFileSync("package-lock.json", JSON.stringify(lock, null, 2) + "\n");'
    if grep -n '://' package-lock.json; then
        echo "install-npm: there are still addresses in package-lock.json" >&2
        return 1
    fi
}

# install FOLDER, which is the current directory
install()
{
    cmp -s package-lock.json "$mark" && return

    # Two checks at the same time are one too many for npm.
    exec 9< package.json
    flock 9
    cmp -s package-lock.json "$mark" && return

    echo "install-npm: installing the packages of $1"
    local log
    if ! log=$(npm ci --include=dev --ignore-scripts --no-audit --no-fund < /dev/null 2>&1); then
        echo "$log" >&2
        echo "install-npm: npm ci failed in $1" >&2
        return 1
    fi
    cp package-lock.json "$mark"
}

scripts/require-node.sh
is_update=false
if [[ ${1:-} == --update ]]; then
    is_update=true
    shift
fi
[[ $# -gt 0 ]] || set -- tests/clients src/clients/node
for folder; do
    [[ -f $folder/package.json ]] || { echo "usage: install-npm.sh [--update] [FOLDER...]" >&2; exit 2; }
    (
        cd "$folder"
        if $is_update; then update_lock; fi
        install "$folder"
    )
done
