#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Formats C with clang-format 22, Python with Black 23, and JavaScript and TypeScript with Prettier. Other versions give
# another form.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/require-node.sh
scripts/install-packages.sh format
scripts/install-npm.sh tests/clients
status=0
tests/lint/linters.py --format || status=1
for formatter in clang-format-22 clang-format; do
    if "$formatter" --version 2> /dev/null | grep -q 'version 22\.'; then
        find src tests -name '*.[ch]' -print0 | xargs -0 --no-run-if-empty "$formatter" -i
        exit "$status"
    fi
done
echo "format: no clang-format 22 (package clang-format-22)" >&2
exit 1
