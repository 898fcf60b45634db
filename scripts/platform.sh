#!/usr/bin/env bash
# SPDX-License-Identifier: LGPL-2.1-or-later
# platform.sh [--fresh] [--no-node] SUITE[-LABEL] COMMAND...
#
# Runs a command as root in a release of Debian, such as trixie or sid, in a copy of the sources as they are. That
# system is created on first use, with its updates, from the package sources of this machine's apt. It is kept with its
# build folders in $HEADWAY_PLATFORMS/SUITE, by default below /var/cache/headway-platforms. --fresh creates it anew.
# A label names a further system of the same release.
#
# The node and npm of this machine are available inside, unless --no-node is given. They must be a build that needs no
# libraries beyond those of the compiler, such as that of nodejs.org. Debian 12 and 13 also get the compiler of this
# machine, as copy-compiler.sh describes. Later releases use their own GCC.
set -euo pipefail
self=$(realpath "$0")
cd "$(dirname "$self")/.."

fail()
{
    echo "platform: $*" >&2
    exit 2
}

# find_source LABEL: prints the address of the first package source whose Release file has that label.
find_source()
{
    # shellcheck disable=SC2016 # apt expands the field
    apt-get indextargets --format '$(REPO_URI)' "Label: $1" | sed -n 1p
}

list_sources()
{
    local archive security
    [[ -n $(find_source Debian) ]] || apt-get -q update >&2
    archive=$(find_source Debian)
    security=$(find_source Debian-Security)
    [[ -n $archive ]] || fail "apt has no package source of Debian on this machine"
    echo "deb $archive $suite main"
    if [[ $suite != sid && $suite != unstable ]]; then
        echo "deb $archive $suite-updates main"
        [[ -z $security ]] || echo "deb $security $suite-security main"
    fi
}

has_old_gcc()
{
    [[ $suite == bookworm || $suite == trixie ]]
}

create_root()
{
    local sources settings packages=ca-certificates,libatomic1,make
    has_old_gcc || packages+=,gcc
    sources=$(list_sources)
    settings=$(apt-config dump Acquire::Check-Valid-Until Acquire::Check-Date Acquire::http::Proxy)
    echo "platform: creating $root"
    # The rename at the end keeps an interrupted run from leaving half a system.
    rm -rf --one-file-system "$root.new"
    mkdir -m 755 "$root.new"
    unshare --mount mmdebstrap --variant=apt --include="$packages" \
        --aptopt="$settings Acquire::Languages \"none\";" --dpkgopt=force-unsafe-io \
        "$suite" "$root.new" - <<< "$sources" > "$root.log" 2>&1 ||
        fail "cannot create Debian $suite: $(tail -n 15 "$root.log")"
    # No package may start a service, which would listen in the network of this machine.
    printf '#!/bin/sh\nexit 101\n' > "$root.new/usr/sbin/policy-rc.d"
    chmod +x "$root.new/usr/sbin/policy-rc.d"
    # npm may have to pass a proxy with a certificate of the site.
    if [[ -d /usr/local/share/ca-certificates ]]; then
        cp -rL /usr/local/share/ca-certificates "$root.new/usr/local/share"
        chroot "$root.new" update-ca-certificates >> "$root.log" 2>&1
    fi
    mv "$root.new" "$root"
}

# Only a file whose content has changed gets a new time, so that another clone rebuilds no more than it must.
copy_sources()
{
    rsync --recursive --links --executability --checksum --delete --mkpath \
        --exclude='/build*/' --exclude='/_*/' --exclude=node_modules/ --exclude=__pycache__/ ./ "$root/src/headway"
    cp --remove-destination /etc/hosts /etc/resolv.conf "$root/etc"
}

# Adds the options of bubblewrap to `mounts`. Without these mounts the links lead nowhere, so the system has no Node.js.
share_node()
{
    [[ -n $HEADWAY_NODE && -n $HEADWAY_NPM ]] || return 0
    mounts+=(--tmpfs /opt/node --ro-bind "$HEADWAY_NODE" /opt/node/node --ro-bind "${HEADWAY_NPM%/bin/*}" /opt/node/npm)
    ln -sf /opt/node/node "$root/usr/local/bin/node"
    ln -sf /opt/node/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
    ln -sf /opt/node/npm/bin/npx-cli.js "$root/usr/local/bin/npx"
}

# Some tests need a user namespace, which the kernel refuses in a plain chroot. Others change the settings of their own
# network namespace, so they get a /proc without the read-only parts of bubblewrap's. A user manager of systemd needs
# a control group of its own, and the test of a hanging file system needs FUSE.
enter_root()
{
    local name passed=()
    for name in CI DEB_BUILD_OPTIONS TERM http_proxy https_proxy no_proxy; do
        [[ ! -v $name ]] || passed+=("$name=${!name}")
    done
    bwrap --bind "$root" / --dev /dev --perms 1777 --tmpfs /dev/shm --ro-bind /sys /sys --tmpfs /run \
        --bind-try /sys/fs/cgroup /sys/fs/cgroup --dev-bind-try /dev/fuse /dev/fuse "${mounts[@]}" \
        --unshare-pid --unshare-ipc --cap-add ALL --die-with-parent --chdir /src/headway \
        /usr/bin/env --ignore-environment PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin HOME=/root \
        USER=root LANG=C.UTF-8 NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt "${passed[@]}" \
        unshare --mount-proc "$@" 9>&-
}

main()
{
    local arguments=("$@") is_fresh=false has_node=true mounts=() folder=${HEADWAY_PLATFORMS:-/var/cache/headway-platforms}
    if [[ ${1:-} == --fresh ]]; then
        is_fresh=true
        shift
    fi
    if [[ ${1:-} == --no-node ]]; then
        has_node=false
        shift
    fi
    [[ $# -ge 2 ]] || fail "usage: platform.sh [--fresh] [--no-node] SUITE[-LABEL] COMMAND..."
    [[ $1 =~ ^[a-z]+(-[a-z0-9]+)?$ ]] || fail "\"$1\" is no release of Debian; expected a name such as bookworm, trixie or sid"
    command -v apt-get > /dev/null || fail "this needs a machine with Debian's apt"
    # sudo replaces PATH, so these are looked up before.
    HEADWAY_NODE=${HEADWAY_NODE-$(node --print process.execPath 2> /dev/null || true)}
    HEADWAY_NPM=${HEADWAY_NPM-$(realpath -eq "$(command -v npm)" | grep '/bin/npm-cli\.js$' || true)}
    CC=$(scripts/locate-compiler.sh)
    export CC HEADWAY_NODE HEADWAY_NPM
    if [[ $(id -u) -ne 0 ]]; then
        command -v sudo > /dev/null || fail "this needs root or sudo"
        exec sudo --preserve-env=CC,CI,DEB_BUILD_OPTIONS,HEADWAY_NODE,HEADWAY_NPM,HEADWAY_PLATFORMS "$self" "${arguments[@]}"
    fi
    scripts/install-packages.sh platform

    # These systems have set-user-ID programs that get no updates, so other users must not reach them.
    [[ -d $folder ]] || install -d -m 700 "$folder"
    [[ $(stat --dereference --format=%a "$folder") == *00 ]] || fail "other users can enter $folder; set HEADWAY_PLATFORMS to a new folder"
    umask 022
    suite=${1%-*}
    root=$(realpath "$folder")/$1
    exec 9> "$root.lock"
    if ! flock --nonblock 9; then
        echo "platform: waiting for another command in $root"
        flock 9
    fi
    if $is_fresh && [[ -d $root ]]; then
        rm -rf --one-file-system "$root.new"
        mv "$root" "$root.new"
    fi
    [[ -d $root ]] || create_root
    copy_sources
    if has_old_gcc; then scripts/copy-compiler.sh "$root"; fi
    if $has_node; then share_node; fi
    enter_root "${@:2}"
}

main "$@"
exit
