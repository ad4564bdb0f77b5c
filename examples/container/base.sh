#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes a minimal Debian for `podman import`, where no image registry is reachable: base.sh 12|13 FILE.tar
# It needs root and debootstrap, and uses this machine's own Debian mirror if it has one.
set -euo pipefail

case $#/${1:-} in
2/12) codename=bookworm ;;
2/13) codename=trixie ;;
*) echo "usage: base.sh 12|13 FILE.tar" >&2 && exit 1 ;;
esac
file=$2

# Prints the address of this machine's source of packages with label $1.
mirror_of() {
    # shellcheck disable=SC2016 # A field of apt.
    ! command -v apt-get > /dev/null || apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Label: $1" | sed -n 1p
}

root=$(mktemp -d)
trap 'rmdir "$root"; rm -f "$file.new"' EXIT
# In memory, because dpkg syncs each file. The mounts of debootstrap end with the namespace.
# shellcheck disable=SC2016 # For the inner shell.
unshare --mount bash -ec '
    root=$1 codename=$2 mirror=$3 security=$4
    mount -t tmpfs -o mode=755 debian "$root"
    debootstrap --variant=minbase "$codename" "$root" ${mirror:+"$mirror"} >&2
    [ -z "$security" ] || echo "deb $security $codename-security main" >> "$root/etc/apt/sources.list"
    echo force-unsafe-io > "$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    rm -f "$root"/var/cache/apt/archives/*.deb
    tar -C "$root" --one-file-system -c .' - "$root" "$codename" "$(mirror_of Debian)" "$(mirror_of Debian-Security)" > "$file.new"
mv "$file.new" "$file"
