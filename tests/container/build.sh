#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Containerfile builds an image under 50 MB that serves. Its build stage also gives the archives for both
# processors, and the quick start on another distribution. The product is compiled once for each processor.
# tests/release/whole.sh has the longer tests of Debian 13's image and archive.
limit_seconds=2400
. "$(dirname "$0")/engine.sh"
. "$source_root/tests/container/steps.bash"
needs debootstrap kcat

export BASE_IMAGE=localhost/debian:13
checkout=$TEST_DIR/checkout
case $(uname -m) in
x86_64) name=x86-64 other=aarch64 ;;
*) name=arm64 other=x86_64 ;;
esac

# The quick start on a system that calls itself Ubuntu and has no kcat. Only podman reaches the network.
quick_start() {
    mkdir -p "$TEST_DIR/bin" /var/lib/topicfs
    echo ID=ubuntu > "$TEST_DIR/os-release"
    printf '#!/bin/sh\nexec nsenter --net=%s %s "$@"\n' "/proc/$$/fd/$ENGINE_OUTSIDE_NET" "$(command -v podman)" > "$TEST_DIR/bin/podman"
    chmod +x "$TEST_DIR/bin/podman"
    ln -s /bin/true "$TEST_DIR/bin/groupadd" # This machine's groups stay as they are.
    # shellcheck disable=SC2016 # For the inner shell.
    SUDO_USER=root PATH=$TEST_DIR/bin:$PATH unshare --mount bash -ec '
        mount --bind "$1" /etc/os-release
        mount --bind /dev/null "$(command -v kcat)"
        mount -t tmpfs data /var/lib/topicfs && mount -t tmpfs mount /mnt && mount -t tmpfs commands /usr/local/bin
        trap "umount /mnt/kafka" EXIT
        PATH=$PATH:/usr/local/bin
        examples/quickstart.sh
        topicfs --version
        kcat -V
        grep -q build-archive/topicfs/lib/libc.so "/proc/$(cat /var/lib/topicfs/topicfs.pid)/maps"' - "$TEST_DIR/os-release"
}

# A copy, because the quick start writes into it.
mkdir -p "$checkout/build-old"
cp -r "$source_root"/{.dockerignore,meson.build,broker,fs,replicate,examples} "$checkout"
cd "$checkout" || exit 1
step 'a Debian base is made' outside examples/container/base.sh 13 /run/debian.tar
step 'and imported' podman import /run/debian.tar "$BASE_IMAGE"
rm /run/debian.tar
step 'the Containerfile builds' outside podman build --network host --build-arg "BASE_IMAGE=$BASE_IMAGE" \
    -f examples/container/Containerfile -t "$IMAGE" .
check_built_image

step 'the quick start works on another distribution' quick_start
check 'build directories stay out of the context' \
    podman run --rm "localhost/topicfs-build:$name" sh -c 'test -e meson.build && test ! -e build-old'
MESON_OPTIONS=--buildtype=plain step "the archive for $other builds" outside examples/archive.sh $other "$TEST_DIR/other"
run_inner "the archive for $other" archive "$TEST_DIR"/other/*.tar.gz $other
finish
