#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that runs has no right that only its start needed, and can write to its own directories only.
if [ -z "${RIGHTS_INSIDE:-}" ] && [ "$(id -u)" -eq 0 ]; then
    RIGHTS_INSIDE=1 exec unshare --mount --propagation shared "$0" "$@" # As systemd mounts the root of a machine.
fi
. "$(dirname "$0")/../harness.sh"
needs unshare pgrep
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, who has rights to give up"

status() { sed -n "s/^$1:[[:blank:]]*//p" "/proc/$NODE_PID/status"; }
# What the node sees at the path.
seen() { echo "/proc/$NODE_PID/root$1"; }
# The disk of another service, mounted before the node starts.
mkdir "$TEST_DIR/disk"
mount -t tmpfs other "$TEST_DIR/disk"
mkdir "$TEST_DIR/run" "$TEST_DIR/backup"
start_node "topicfs.pid.file=$TEST_DIR/run/pid" "topicfs.backup.url=$TEST_DIR/backup"
check 'a topic is made and written' sh -c "mkdir '$MOUNT/orders' && echo first >> '$MOUNT/orders/0'"
# Ports below 1024, and files of other users.
check_equal 'root keeps two rights of forty' 0000000000000402 "$(status CapEff)"
check_equal 'and no program gets others' "$(status CapEff) 1" "$(status CapBnd) $(status NoNewPrivs)"
check_error 'the system can be read only' 'Read-only file system' touch "$(seen /etc/topicfs-file)"
check_error 'other disks too' 'Read-only file system' touch "$(seen "$TEST_DIR/disk/file")"
check 'the data can be written' touch "$(seen "$TEST_DIR/data/file")"
rm "$TEST_DIR/data/file"
check 'so can the backup' touch "$(seen "$TEST_DIR/backup/File")"
check_error 'but not the directory above it' 'Read-only file system' touch "$(seen "$TEST_DIR/file")"
check_not 'a directory as the bucket loads no libcurl' grep -q libcurl "/proc/$NODE_PID/maps"
check 'a disk that is unmounted is free' umount "$TEST_DIR/disk"
is_free() { ! grep -q " $TEST_DIR/disk " "/proc/$NODE_PID/mounts"; }
check 'for the node as well' is_free

mounter=$(pgrep -P "$NODE_PID" -x topicfs-mounter)
check 'another process can mount' [ -n "$mounter" ]
has_ended() { ! kill -0 "$mounter" 2> /dev/null; }
kill_node
check_not 'without a node it keeps the mount' has_ended
umount -l "$MOUNT"
check 'and ends with that' wait_for 10 has_ended
start_node
check_equal 'which is mounted again' first "$(cat "$MOUNT/orders/0")"
stop_node
check_not 'and unmounted when it stops' mountpoint -q "$MOUNT"
finish
