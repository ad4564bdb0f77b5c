#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes an archive that runs on any Linux without installing anything: archive.sh [x86-64|arm64] [DIRECTORY]
# It compiles in a Debian container, with podman or docker. The default is this machine's processor.
# The archive is put into DIRECTORY (build-archive when not said). Its path is the last line printed.
#   BASE_IMAGE=NAME        a Debian 12 or 13 image to use in place of debian:13
#   MESON_OPTIONS=OPTIONS  in place of those for a release
set -euo pipefail
source=$(cd "$(dirname "$0")/.." && pwd)

refuse() {
    echo "archive.sh: $*" >&2
    exit 1
}

case ${1:-$(uname -m)} in
x86-64 | x86_64 | amd64) name=x86-64 processor=x86_64 ;;
arm64 | aarch64) name=arm64 processor=aarch64 ;;
*) refuse "${1:-$(uname -m)} is not supported. Usage: archive.sh [x86-64|arm64] [DIRECTORY]" ;;
esac
engine=podman
command -v podman > /dev/null || engine=docker
command -v $engine > /dev/null || refuse "needs podman or docker: examples/install_packages.sh engine"

output=${2:-$source/build-archive}
mkdir -p "$output"
version=$(sed -n "s/^    version: '\(.*\)',$/\1/p" "$source/meson.build")
archive=$output/topicfs-$version-linux-$name.tar.gz
log=$output/build-$name.log
image=localhost/topicfs-build:$name

# An argument that is not given keeps the layers shared with the image's own build.
arguments=()
[ "$processor" = "$(uname -m)" ] || arguments+=(--build-arg "CROSS=$processor")
[ -z "${BASE_IMAGE:-}" ] || arguments+=(--build-arg "BASE_IMAGE=$BASE_IMAGE")
[ -z "${MESON_OPTIONS:-}" ] || arguments+=(--build-arg "MESON_OPTIONS=$MESON_OPTIONS")

echo "archive.sh: building for $name with $engine; the log is $log" >&2
if ! $engine build --network host --target build -t "$image" ${arguments[@]+"${arguments[@]}"} \
    -f "$source/examples/container/Containerfile" "$source" > "$log" 2>&1 ||
    ! $engine run --rm --network none --log-driver none "$image" \
        examples/container/pack.sh /build > "$archive.new" 2>> "$log"; then
    rm -f "$archive.new"
    tail -n 20 "$log" >&2
    refuse "the build failed; see $log"
fi
mv "$archive.new" "$archive"
echo "$archive"
