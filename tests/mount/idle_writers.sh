#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Open files and a pipe go on after their ids have expired, and a transaction that is aborted gets the true reason.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/mount/idle_writers.bash
. "$source_root/tests/mount/idle_writers.bash"

start_node "${expiring_settings[@]}"
mount_remote remote "$BOOTSTRAP" -o write
check_idle_writers "$BOOTSTRAP" "$MOUNT" "$TEST_DIR/remote"
unmount_remote remote
stop_node

start_node transaction.max.timeout.ms=2000 transaction.abort.timed.out.transaction.cleanup.interval.ms=200
mkdir "$MOUNT/slow"
exec 5> "$MOUNT/.tx"
echo '{"topic":"slow","payload":"late"}' >&5
append_line "$MOUNT/slow/0" behind
check 'a transaction times out' wait_for 20 grep -qx behind "$MOUNT/slow/0"
check_not 'its commit fails' eval 'echo commit >&5'
check 'and .errors names the limit in force' grep -q 'took longer than 2 s' "$MOUNT/.errors"
exec 5>&-

mkdir "$MOUNT/table" && echo compact > "$MOUNT/table/.config/cleanup.policy"
exec 5>> "$MOUNT/table/0"
check_error 'a compacted topic refuses a line without a key' 'Invalid argument' eval 'echo keyless >&5'
echo delete > "$MOUNT/table/.config/cleanup.policy"
check 'the same open file takes it when the topic is no longer compacted' eval 'echo keyless >&5'
exec 5>&-
stop_node
finish
