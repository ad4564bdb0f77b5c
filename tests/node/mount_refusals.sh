#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node and topicfs mount name each obstacle to a FUSE mount, and its remedy.
if [ -z "${REFUSALS_INSIDE:-}" ] && [ "$(id -u)" -eq 0 ]; then
    REFUSALS_INSIDE=1 exec unshare --mount "$0" "$@" # The test has a /dev of its own.
fi
# shellcheck disable=SC2034 # The harness reads it. Another user must reach the test's files.
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
needs setpriv fusermount3
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, to hide /dev/fuse"

mkdir "$TEST_DIR/bucket"
mount=no start_node topicfs.http.listener=none "topicfs.backup.url=$TEST_DIR/bucket"
cluster=$BOOTSTRAP
program=$TEST_DIR/topicfs point=$TEST_DIR/user/$(printf 'long%.0s' {1..50})
chmod 755 "$TEST_DIR"
install -m 755 "$TOPICFS" "$program"
install -d -o 65534 "$TEST_DIR/user" "$point"
helper=$(realpath "$(command -v fusermount3)")
limits=()

as_user() { timeout 60 setpriv --reuid=65534 --regid=65534 --clear-groups "${limits[@]}" env "HOME=$TEST_DIR/user" "$program" "$@"; }

# refused WORDS REMEDY [OPTION...]. REMEDY is the end of the message, which the long path must not cut off.
refused() {
    check_error "$1: a node" "$2; or use --no-mount" as_user -f --override "log.dirs=$TEST_DIR/user/data" \
        --override listeners=PLAINTEXT://127.0.0.1:0 --override=topicfs.{http,registry}.listener=none "${@:3}" "$point"
    check_error "$1: topicfs mount" "$2" as_user mount -f "${@:3}" "$cluster" "$point"
}

mount -t tmpfs dev /dev
mknod -m 666 /dev/null c 1 3
ln -s /proc/self/fd /dev/fd
refused 'no device' 'run modprobe fuse as root, or give a container --device /dev/fuse --cap-add SYS_ADMIN'
check 'the node has a backup' "$TOPICFS" backup now -b "$cluster"
check 'its mount names the remedy, and no option of a node' \
    grep -qE -e '--cap-add SYS_ADMIN($|[^;])' <(timeout 60 "$TOPICFS" mount -f "$TEST_DIR/bucket" "$point" 2>&1)

mknod -m 600 /dev/fuse c 10 229
refused 'a closed device' 'run chmod 666 /dev/fuse as root'
chmod 666 /dev/fuse
limits=(--bounding-set=-sys_admin)
refused "a container's capabilities" "--cap-add SYS_ADMIN, or add it to a service's CapabilityBoundingSet"
limits=(--no-new-privs)
refused 'no new privileges' "or a service's NoNewPrivileges"
limits=()

install -m 644 "$helper" "$TEST_DIR/helper"
mount --bind "$TEST_DIR/helper" "$helper"
refused 'no fusermount3' 'install the package fuse3'
chmod 755 "$TEST_DIR/helper"
refused 'one without setuid' 'not setuid root; install the package fuse3 again'
umount "$helper"

[ ! -e /etc/fuse.conf ] || mount --bind /dev/null /etc/fuse.conf
refused allow_other 'add the line user_allow_other to /etc/fuse.conf' -o allow_other
chown 0 "$point"
refused "root's directory" 'choose a directory of your own'
stop_node
finish
