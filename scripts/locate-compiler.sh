#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# Prints the command in CC, or else cc, so that it also works with another PATH. Any of its words can be a program,
# because the compiler may follow a wrapper such as ccache.
set -euo pipefail
read -ra words <<< "${CC:-cc}"
for i in "${!words[@]}"; do
    words[i]=$(type -P -- "${words[i]}" || printf %s "${words[i]}")
done
echo "${words[*]}"
