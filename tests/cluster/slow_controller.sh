#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A slow controller hands over only when the other voters can elect a successor without its vote.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/sickness.bash"

has_stepped_back() {
    write_round || fail 'a slow disk only delays writes'
    grep -q event=node_steps_back "$TEST_DIR/$sick/node.log"
}

stays_controller() {
    ! PATIENCE=1 wait_for 3 is_not_controller "$sick"
}

sick_cluster_start cluster/slow_disk.c
check 'a sound cluster takes writes' write_round
sick=$(settled controller) other=$((sick % 3 + 1))
member_stop "$other"
touch "$TEST_DIR/$sick/slow"
check 'the controller notices its slow disk' wait_for 60 has_stepped_back
check 'it stays the controller while a voter is down' stays_controller
check 'writes go on' write_round
member_wrapper=()
member_start "$other"
check 'it hands over when that voter is back' wait_for 40 is_not_controller "$sick"
rm "$TEST_DIR/$sick/slow"
check_records
finish
