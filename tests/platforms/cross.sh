#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# cross.sh ARCHITECTURE TRIPLET
#
# Compiles Headway for another architecture of Debian, and runs the unit tests of base, engine and store under qemu-user,
# in the year 2040. It changes the system and the folder `build`, so run it through scripts/platform.sh.
set -euo pipefail
cd "$(dirname "$0")/../.."
architecture=$1
triplet=$2
processor=${triplet%%-*}

libraries=(libc6-dev libdeflate-dev libglib2.0-dev libgnutls28-dev libjson-glib-dev libpq-dev libsoup-3.0-dev
    libsqlite3-dev libsystemd-dev libzstd-dev pkgconf)
dpkg --add-architecture "$architecture"
apt-get -q update
DEBIAN_FRONTEND=noninteractive apt-get -q install --yes --no-install-recommends "gcc-16-$triplet" gettext libglib2.0-dev \
    meson pkgconf python3-croniter qemu-user tzdata tzdata-legacy "${libraries[@]/%/:$architecture}"

rm -rf build
mkdir build
cat > build/cross.ini << END
[binaries]
c = '$triplet-gcc-16'
ar = '$triplet-gcc-ar-16'
strip = '$triplet-strip'
pkg-config = '$triplet-pkg-config'
[host_machine]
system = 'linux'
cpu_family = '$processor'
cpu = '$processor'
endian = 'little'
END

# Replaces a program with a script, so that it is also emulated when a test starts it, or when it starts itself again.
# binfmt_misc would do that too, but for the whole machine.
emulate()
{
    mv "$1" "$1.elf"
    cat > "$1" << END
#!/bin/sh
exec qemu-$processor -0 "\$0" -E LD_PRELOAD="$PWD/build/year-2040.so" "\$0.elf" "\$@"
END
    chmod +x "$1"
}

"$triplet-gcc-16" -shared -fPIC -o build/year-2040.so tests/platforms/year-2040.c \
    -DOFFSET_SECONDS=$(($(date --date=2040-06-01 +%s) - $(date +%s)))
read -ra glib_flags < <("$triplet-pkg-config" --cflags --libs glib-2.0)
"$triplet-gcc-16" -o build/year -x c - "${glib_flags[@]}" << 'END'
#include <glib.h>
int main (void) { return g_date_time_get_year (g_date_time_new_now_utc ()) != 2040; }
END
emulate build/year
build/year || { echo "cross: the emulated programs do not see the year 2040" >&2; exit 1; }

meson setup build --cross-file=build/cross.ini --werror -Dpostgresql=enabled -Dsystemd=enabled -Ddocs=disabled \
    -Dintrospection=disabled
list=$(comm -12 <(scripts/list-tests.py --folder build --areas base engine store | sort) \
    <(meson test -C build --no-rebuild --list --suite unit | sed 's|.*[ :]|build/|' | sort))
mapfile -t tests <<< "$list"
mapfile -t programs < <(ninja -C build -t targets rule c_LINKER | grep -E '^tests/(base|engine|store)/')
ninja -C build -k 0 programs "${programs[@]}"
for program in "${programs[@]}"; do
    emulate "build/$program"
done
scripts/run-tests.py --short --patience 10 "${tests[@]}"
