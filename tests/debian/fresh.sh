#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The README's two commands work in a fresh, minimal root of one Debian release: fresh.sh CODENAME
# The root takes over only this machine's ways to its package registries.
limit_seconds=7200
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

codename=${1:?name a Debian release, such as trixie}
root=$TEST_DIR/root
needs debootstrap unshare git
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a system of its own"
[ -e "$source_root/.git" ] || skip_all "$TEST_NAME: this checkout lacks the history that a clone needs"

make_root() {
    local mirror file
    # shellcheck disable=SC2016 # A field of apt.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
    debootstrap --variant=minbase --include=ca-certificates "$codename" "$root" ${mirror:+"$mirror"} || return
    echo force-unsafe-io > "$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    for file in /etc/{hosts,resolv.conf,pip.conf} /etc/apt/apt.conf.d/*proxy* /usr/local/share/ca-certificates/*; do
        [ ! -f "$file" ] || install -D -m 644 "$file" "$root$file"
    done
    chroot "$root" update-ca-certificates || return
    git clone -q "$source_root" "$root/root/topicfs" &&
        git -C "$source_root" diff --binary HEAD | git -C "$root/root/topicfs" apply --allow-empty
}

# Runs shell command $1 in the checkout. Its mounts and processes end with it.
# A chroot would not do: `podman exec` enters the container's mount namespace, and would land in this machine's root.
inside() {
    local ways
    mapfile -t ways < <(env | grep -iE '^(https?_proxy|no_proxy|pip_[a-z_]+)=')
    # shellcheck disable=SC2016 # For the inner shell.
    unshare --mount --pid --fork --kill-child bash -ec '
        mount --bind "$0" "$0" && cd "$0"
        mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev && mount -t tmpfs run run
        pivot_root . mnt && umount -l /mnt && exec "$@"' "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "${ways[@]}" \
        bash -ec "cd /root/topicfs; $1"
}

# step WORDS COMMAND...
step() {
    "${@:2}" > "$TEST_DIR/step.log" 2>&1 && pass "$1 ($codename)" && return
    fail "$1 ($codename)"
    tail -n 60 "$TEST_DIR/step.log" | sed 's/^/  /'
    finish
}

step 'a fresh root is made' make_root
# The quickstart's node has fixed ports, so it gets a network of its own once its packages are there.
step 'the packages of the build are installed' inside 'examples/install_packages.sh && apt-get install -y iproute2'
step 'the quickstart works' inside "unshare --net sh -ec 'ip link set lo up; examples/quickstart.sh; umount /mnt/kafka'"
step 'the tests pass, without a warning of the compiler' inside 'tests/run.sh; ! ls build-*/warned'
finish
