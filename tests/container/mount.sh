#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# With /dev/fuse and SYS_ADMIN the host and a neighbouring container see the mount, also after the container was killed.
limit_seconds=240
TEST_LOGS=/tmp # Other users must reach the directory.
. "$(dirname "$0")/engine.sh"
make_image

chmod 755 "$TEST_DIR"
shared=$TEST_DIR/shared
MOUNT=$shared/kafka
install -d -o 1000 "$shared"
# Only udev opens /dev/fuse to all users.
mknod -m 666 /run/fuse c 10 229
flags=(--network none --device /run/fuse:/dev/fuse --cap-add SYS_ADMIN -v "$shared:/mnt:rshared")
start_container neighbour --network none --user 2000 -v "$shared:/mnt:rslave" "$IMAGE" sleep 1000

# try WHO ARGUMENT...: the arguments are those of podman run.
try() {
    local who=$1
    shift
    start_container kafka "${flags[@]}" "$@"
    check "$who: the host sees the mount" wait_for 20 mount_answers
    mkdir "$MOUNT/orders" && append_line "$MOUNT/orders/0" host
    check "$who: a neighbour writes to it" podman exec neighbour sh -c 'echo neighbour >> /mnt/kafka/orders/0'
    podman kill kafka > /dev/null
    wait_for 10 container_ended kafka
    check_disconnected "$who: a killed container leaves a dead mount" ls "$MOUNT"
    podman start kafka > /dev/null
    check "$who: the next start replaces it" wait_for 20 mount_answers
    check_equal "$who: for the neighbour too" $'host\nneighbour' "$(podman exec neighbour cat /mnt/kafka/orders/0)"
    stop_container kafka
    check_not "$who: a stop leaves no mount" grep -q " $MOUNT " /proc/self/mounts
    check_not "$who: no error is reported" log_has kafka level=error
    remove_container kafka
}
try 'user 1000 under podman' "$IMAGE"
# Docker gives an added capability to root only. Other users get it through the setuid fusermount3.
try 'user 1000 as under Docker' "$IMAGE" setpriv --inh-caps -sys_admin --ambient-caps -sys_admin topicfs --container
try root --user 0 --read-only "$IMAGE"

start_container kafka --network host "$IMAGE"
start_container client --network host "${flags[@]:2}" "$IMAGE" topicfs mount -o write,allow_other 127.0.0.1 /mnt/kafka
check 'topicfs mount runs in the image, as its first process' wait_for 20 mount_answers
mkdir "$MOUNT/afar" && append_line "$MOUNT/afar/0" record
check_equal 'and writes to another container' record "$(cat "$MOUNT/afar/0")"
stop_container client
check_not 'its stop leaves no mount' grep -q " $MOUNT " /proc/self/mounts
remove_container client kafka

rmdir "$MOUNT" && chown 0 "$shared"
start_container kafka "${flags[@]}" "$IMAGE"
check 'a directory that the user cannot write leaves the port serving' wait_for 20 log_has kafka event=node_started
check 'and the report says how to make it' log_has kafka 'event=not_mounted.*install -d -o 1000 DIR/kafka'
remove_container kafka

start_container kafka "${flags[@]:0:6}" -v "$shared:/mnt/kafka:rshared" "$IMAGE"
check 'a volume at the mount point itself is told where it belongs' wait_for 20 log_has kafka 'event=not_mounted.* -v DIR:/mnt:rshared'
finish
