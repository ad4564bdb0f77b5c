# SPDX-License-Identifier: Apache-2.0
# Groups and queues on a mount of Apache Kafka at $APACHE.
# shellcheck shell=bash disable=SC2154 # The harness sets source_root.
# shellcheck source=tests/foreign/mounts.bash
declare -F mount_remote > /dev/null || . "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/foreign/groups.bash
. "$source_root/tests/foreign/groups.bash"

mount_remote groups "$APACHE" -o write
BOOTSTRAP=$APACHE check_offsets "$TEST_DIR/groups" "groups-offsets-$$"
BOOTSTRAP=$APACHE check_workers "$TEST_DIR/groups" "groups-workers-$$"
BOOTSTRAP=$APACHE check_queue "$TEST_DIR/groups" "groups-queue-$$"
BOOTSTRAP=$APACHE check_delay "$TEST_DIR/groups" "groups-delay-$$"
check 'a group has the settings that the broker lists, also those that are new in Kafka 4.4' \
    test -e "$TEST_DIR/groups/.groups/groups-workers-$$/.config/errors.deadletterqueue.topic.name"
unmount_remote groups
