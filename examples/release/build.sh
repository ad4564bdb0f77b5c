#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compiles once in a Debian container, and packs the result: build.sh LABEL PROCESSOR
# LABEL and PROCESSOR are for the names of the files. Debian 13 also gives the archive, the root of the image, and their sources.
#   /out/files      the release's files
#   /out/contents   the list of what each file contains
#   /out/root       the context for the last stage of the Containerfile
set -euo pipefail
cd "$(dirname "$0")/../.."
label=$1 processor=$2
debian=$(. /etc/os-release && echo "$VERSION_ID")
export DEBIAN_FRONTEND=noninteractive WORK_DIRECTORY=/build PATH=/usr/lib/ccache:$PATH
build=$WORK_DIRECTORY/topicfs/obj

# describe FILE DIRECTORY: the release's FILE unpacks to DIRECTORY.
describe() {
    examples/release/contents.sh "$1" "$2" > "/out/contents/$1"
}

make_packages() {
    local package file
    examples/package.sh /packages
    for package in topicfs topicfs-dbgsym; do
        # GitHub renames a file that has a ~, and its checksum would then not be found.
        file=${package}_${label}_debian${debian}_$(dpkg --print-architecture).deb
        mv "/packages/$package"_*.deb "/out/files/$file"
        dpkg-deb -R "/out/files/$file" "/packages/$package"
        describe "$file" "/packages/$package"
    done
}

# The programs keep the names of their functions. The source lines would double the image.
split_symbols() {
    local program file=topicfs-$label-symbols-$processor.tar.gz
    mkdir -p /symbols/topicfs-symbols
    for program in "$build"/broker/daemon/{topicfs*,launcher}; do
        [[ -f $program && -x $program ]] || continue
        objcopy --only-keep-debug "$program" "/symbols/topicfs-symbols/${program##*/}.debug"
        strip --strip-debug "$program"
    done
    tar -C /symbols --sort=name -czf "/out/files/$file" topicfs-symbols
    describe "$file" /symbols
}

make_archive() {
    local file=topicfs-$label-linux-$processor.tar.gz
    examples/container/pack.sh "$build" > "/out/files/$file"
    mkdir /archive
    tar -C /archive -xf "/out/files/$file"
    describe "$file" /archive
}

# The files in it are compressed already.
pack_sources() {
    local file=topicfs-$label-sources-$processor.tar
    examples/release/sources.sh /sources/topicfs-sources /archive /out/root/image
    tar -C /sources --sort=name --owner=0 --group=0 -cf "/out/files/$file" topicfs-sources
    describe "$file" /sources
}

# The base image's own libraries are bundled too, so they need their updates.
apt-get -qq --error-on=any update
apt-get -qq upgrade
apt-get -qq install --no-install-recommends ccache
make_packages
[ "$debian" = 13 ] || exit 0
examples/install_packages.sh image
ninja -C "$build" broker/daemon/topicfs-tools broker/daemon/launcher
split_symbols
make_archive
examples/container/root.sh "$build" /out/root/image
describe "topicfs-$label-image-$processor.tar" /out/root/image
pack_sources
