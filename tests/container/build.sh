#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Containerfile builds an image under 50 MB that serves and mounts. Its build stage also gives the archives for both
# processors, and the quick start on another distribution. The product is compiled once for each processor.
limit_seconds=2400
. "$(dirname "$0")/engine.sh"
needs debootstrap kcat

export BASE_IMAGE=localhost/debian:13
checkout=$TEST_DIR/checkout
case $(uname -m) in
x86_64) name=x86-64 other=aarch64 ;;
*) name=arm64 other=x86_64 ;;
esac

# Runs a step with its output in a log, and ends the test if it fails.
step() {
    local words=$1 began=$SECONDS
    shift
    "$@" > "$TEST_DIR/step.log" 2>&1 && pass "$words ($((SECONDS - began)) s)" && return
    fail "$words"
    tail -n 30 "$TEST_DIR/step.log"
    finish
}

# From this machine's own mirror. In memory and without syncs, because other tests wait for the disk.
make_base() {
    local mirror
    # shellcheck disable=SC2016 # A field of apt.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
    mkdir /run/debian && mount -t tmpfs debian /run/debian &&
        outside debootstrap --variant=minbase trixie /run/debian ${mirror:+"$mirror"} || return
    echo force-unsafe-io > /run/debian/etc/dpkg/dpkg.cfg.d/unsafe-io
    rm -f /run/debian/var/cache/apt/archives/*.deb
    tar -C /run/debian -cf /run/debian.tar . && podman import /run/debian.tar "$BASE_IMAGE" && rm /run/debian.tar && umount -R /run/debian
}

# The quick start on a system that calls itself Ubuntu and has no kcat. Only podman reaches the network.
quick_start() {
    mkdir -p "$TEST_DIR/bin" /var/lib/topicfs
    echo ID=ubuntu > "$TEST_DIR/os-release"
    printf '#!/bin/sh\nexec nsenter --net=%s %s "$@"\n' "/proc/$$/fd/$ENGINE_OUTSIDE_NET" "$(command -v podman)" > "$TEST_DIR/bin/podman"
    chmod +x "$TEST_DIR/bin/podman"
    # shellcheck disable=SC2016 # For the inner shell.
    PATH=$TEST_DIR/bin:$PATH unshare --mount bash -ec '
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

# run_inner WORDS TEST [ARGUMENT...]: another test of this suite, in namespaces of its own. Its checks count as ours.
run_inner() {
    env -u ENGINE_OUTSIDE_NET "$source_root/tests/container/$2.sh" "${@:3}" | sed -E "s/^(ok|not ok|skip) - /&$1: /"
    check_equal "$1 passes $2.sh" 0 "${PIPESTATUS[0]}"
}

# A copy, because the quick start writes into it.
mkdir -p "$checkout/build-old"
cp -r "$source_root"/{.dockerignore,meson.build,broker,fs,replicate,examples} "$checkout"
cd "$checkout" || exit 1
step 'a Debian base is made' make_base
step 'the Containerfile builds' outside podman build --network host --build-arg "BASE_IMAGE=$BASE_IMAGE" \
    -f examples/container/Containerfile -t "$IMAGE" .
size=$(podman image inspect -f '{{.Size}}' "$IMAGE")
check "the image is under 50 MB ($size bytes)" test "$size" -lt 50000000

start_container kafka -p 9092:9092 "$IMAGE"
check 'it starts without any setting' wait_for 20 log_has kafka event=node_started
check 'and takes a record' kcat -P -b localhost:9092 -t orders -X message.timeout.ms=60000 <<< first
check_equal "Kafka's commands read it" first "$(timeout 60 podman exec kafka kafka-console-consumer \
    --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 1 2> /dev/null)"
stop_container kafka
# Debian 13's libfuse runs mount(8) and umount(8). Debian 12's does not.
podman save -q -o "$TEST_DIR/image.tar" "$IMAGE"
IMAGE_FILE=$TEST_DIR/image.tar run_inner 'the built image' mount

step 'the quick start works on another distribution' quick_start
check 'build directories stay out of the context' \
    podman run --rm "localhost/topicfs-build:$name" sh -c 'test -e meson.build && test ! -e build-old'
run_inner 'the archive' archive "$checkout"/build-archive/*.tar.gz
MESON_OPTIONS=--buildtype=plain step "the archive for $other builds" outside examples/archive.sh $other "$TEST_DIR/other"
run_inner "the archive for $other" archive "$TEST_DIR"/other/*.tar.gz $other
finish
