#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# check-requirements.sh SECTION...
#
# Fails with a list of all required programs and libraries that are missing, for the sections `build` and `demo` of
# packages.txt. Meson would stop at the first one. The names are the same in every distribution.
set -euo pipefail
project=$(dirname "$0")/../meson.build
pkg_config=${PKG_CONFIG:-pkg-config}
missing=()

has_program()
{
    command -v "${1%% *}" > /dev/null
}

need_programs()
{
    local program
    for program; do
        has_program "$program" || missing+=("the program $program")
    done
}

# An optional dependency has the further argument `required`.
list_libraries()
{
    sed -nE "s/^\w+ = dependency\('([^']+)'(, version: '([^']+)')?\)\$/\1 \3/p" "$project"
}

need_libraries()
{
    local library
    while read -r library; do
        if ! has_program "$pkg_config"; then
            missing+=("possibly the library $library, which only $pkg_config can find")
        elif ! "$pkg_config" --exists "$library"; then
            missing+=("the library $library, with its development files")
        fi
    done < <(list_libraries)
}

for section; do
    case $section in
        build)
            need_programs meson "${NINJA:-ninja}" "$pkg_config" python3 msgfmt \
                gdbus-codegen glib-compile-resources glib-compile-schemas
            need_libraries
            ;;
        docs) need_programs sphinx-build ;;
        demo) need_programs dbus-daemon gdbus curl ;;
        *) echo "Without apt, you have to install the equivalents of [$section] in scripts/packages.txt." >&2 ;;
    esac
done

[[ ${#missing[@]} -eq 0 ]] && exit 0
echo "Headway needs the following. Install them with the package manager of your system, and try again:" >&2
printf '    %s\n' "${missing[@]}" >&2
exit 1
