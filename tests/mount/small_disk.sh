#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A disk without the 8 MiB that the metadata log keeps free: a new topic is refused for want of space, not for a
# damaged disk, and accepted once the disk is larger.
. "$(dirname "$0")/../harness.sh"
causes stepping_back 'the disk is too small'
[ "$(id -u)" = 0 ] || skip_all 'a disk of its own needs root'

mkdir "$TEST_DIR/data"
mount -t tmpfs -o size=7m data "$TEST_DIR/data" || skip_all 'no tmpfs can be mounted here'
start_node
made=0
is_refused() {
    made=$((made + 1))
    ! mkdir "$MOUNT/topic$made" 2> "$TEST_DIR/refusal"
}
check 'a new topic is refused' wait_for 20 is_refused
check 'for want of space' grep -q 'No space left on device' "$TEST_DIR/refusal"
check 'the reason names the disk' grep -q "mkdir.topic$made.ENOSPC.*the disk of $TEST_DIR/data" "$MOUNT/.errors"
mount -o remount,size=48m "$TEST_DIR/data"
is_accepted() { ! is_refused; }
check 'on a larger disk it is accepted, with no restart' wait_for 20 is_accepted
stop_node
finish
