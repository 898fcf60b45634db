#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# packages.sh [FOLDER [PACKAGE...]]
#
# Builds the clients of src/clients as users install them, by default all of them into build/packages.
set -euo pipefail

root=$(realpath "$(dirname "$0")/..")
output=$(realpath -m "${1:-$root/build/packages}")
packages=("${@:2}")
[[ ${#packages[@]} -gt 0 ]] || packages=(python node)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$output"

# Needs no network. setuptools writes into the source folder, so it gets a copy.
build_python()
{
    mkdir "$scratch/python"
    cp -r "$root"/src/clients/python/{pyproject.toml,README.md,headway} "$root/COPYING" "$scratch/python"
    sed -i '/^\[tool.setuptools\]$/a license-files = ["COPYING"]' "$scratch/python/pyproject.toml"
    rm -f "$output"/headway_client-*.whl
    /usr/bin/python3 -m pip wheel --quiet --no-index --no-deps --no-build-isolation --no-cache-dir --disable-pip-version-check \
        --wheel-dir "$output" "$scratch/python"
    ls "$output"/headway_client-*.whl
}

# The lint suite checks the types, which would take most of the compiler's time.
build_node()
{
    local source=$root/src/clients/node
    "$root/scripts/install-npm.sh" src/clients/node
    "$source/node_modules/.bin/tsc" --project "$source" --noCheck --outDir "$scratch/node/dist"
    cp "$source"/{package.json,README.md} "$root/COPYING" "$scratch/node"
    rm -f "$output"/headway-client-*.tgz
    (cd "$scratch/node" && npm pack --ignore-scripts --loglevel=warn --no-update-notifier --pack-destination "$output" > "$scratch/name")
    ls "$output"/headway-client-*.tgz
}

for package in "${packages[@]}"; do
    case $package in
        python) build_python ;;
        node) build_node ;;
        *) echo "packages: there is no package \"$package\"; expected a folder of src/clients" >&2; exit 2 ;;
    esac
done
