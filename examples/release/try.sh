#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tries files of a release in a fresh container: try.sh debian12|debian13|archive|image FILES SCRATCH
# follow.sh does what a newcomer would, and crashes the node. The published symbols must explain that report.
# This needs the images localhost/debian:12 and 13, and leaves its containers for release.sh to remove.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
kind=$1 files=$2 scratch=$3
common=(--timeout 900 --security-opt label=disable -v "$files:/release:ro" -v "$source/README.md:/README.md:ro"
    -v "$source/examples/release/follow.sh:/follow.sh:ro" -w /release)
# The node has fixed ports, so it gets a network of its own.
mounting=(--network none --device /dev/fuse --cap-add SYS_ADMIN --security-opt apparmor=unconfined)

refuse() {
    echo "try.sh: $kind: $*" >&2
    exit 1
}

# install_on DEBIAN COMMAND...: runs COMMAND with the network, and keeps the result as the image localhost/$kind.
install_on() {
    podman run --name "$kind" --network host "${common[@]}" -e DEBIAN_FRONTEND=noninteractive "localhost/debian:$1" "${@:2}"
    podman commit -q "$kind" "localhost/$kind"
}

# run_on IMAGE COMMAND...
run_on() {
    podman run --rm "${common[@]}" "${mounting[@]}" "$@" | tee "$scratch/output"
}

# Reads the report in $scratch/output with the symbols in directory $1.
check_crash_report() {
    local id symbols
    id=$(sed -n '/^build id: / { s///p; q }' "$scratch/output")
    [ -n "$id" ] || refuse "the node has left no crash report"
    symbols=$1/topicfs-symbols/topicfs.debug
    [[ $kind != debian* ]] || symbols=$1/usr/lib/debug/.build-id/${id:0:2}/${id:2}.debug
    [[ $(readelf -n "$symbols" 2>&1) == *"Build ID: $id"* ]] || refuse "the symbols lack the build id $id"
    grep -oP 'topicfs\+\K0x\w+' "$scratch/output" | addr2line -fips -e "$symbols" | tee "$scratch/lines"
    grep -q 'main at [a-z_]*\.c:[1-9]' "$scratch/lines" || refuse "the symbols give no source lines"
}

mkdir "$scratch"
case $kind in
debian12 | debian13)
    install_on "${kind#debian}" bash -ec "/follow.sh install; dpkg -i topicfs-dbgsym_*_${kind}_*.deb"
    run_on "localhost/$kind" /follow.sh package
    dpkg-deb -x "$files"/topicfs-dbgsym_*_"$kind"_*.deb "$scratch"
    ;;
archive)
    # Debian 12 is older than the system that has built it.
    podman run --rm "${common[@]}" --network none --user 1000 -e HOME=/tmp localhost/debian:12 /follow.sh no-mount
    install_on 12 bash -ec 'apt-get -qq update; apt-get -qq install fuse3; useradd -m newcomer'
    # As udev does. An engine that runs as root gives the container a device file of its own.
    run_on localhost/archive bash -ec 'chmod 666 /dev/fuse; runuser -u newcomer /follow.sh user'
    run_on localhost/debian:12 /follow.sh root
    tar -xf "$files"/topicfs-*-symbols-*.tar.gz -C "$scratch"
    ;;
image)
    podman load -i "$files"/topicfs-*-image-*.tar
    podman run -d --name image --user 0 "${common[@]}" "${mounting[@]}" localhost/topicfs
    podman exec image /follow.sh image || { podman logs image; exit 1; }
    podman kill --signal ABRT image
    podman wait image
    podman logs image 2>&1 | tee "$scratch/output"
    tar -xf "$files"/topicfs-*-symbols-*.tar.gz -C "$scratch"
    ;;
*) refuse "no such kind of file" ;;
esac
check_crash_report "$scratch"
