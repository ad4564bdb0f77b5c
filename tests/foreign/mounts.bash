# SPDX-License-Identifier: Apache-2.0
# Mounts without a node, for the scripts of this suite. Read it after the harness, which unmounts what a test leaves.
#
#   mount_remote NAME BROKERS [ARGUMENT...]   `topicfs mount -f` at $TEST_DIR/NAME, which reports to $TEST_DIR/NAME.log.
#                                             The test ends if it does not mount. ${REMOTE_PID[NAME]} is its process
#   unmount_remote NAME                       umount; a check fails unless the program ends with status 0
#   remote_ends NAME                          waits for the program, and returns its status
#   kill_remote NAME                          kill -9; the dead mount stays
#   is_remote_mounted NAME
# shellcheck shell=bash

declare -A REMOTE_PID=()

is_remote_mounted() {
    grep -q " $TEST_DIR/$1 fuse.topicfs " /proc/self/mounts
}

remote_has_ended() {
    ! kill -0 "${REMOTE_PID[$1]}" 2> /dev/null
}

remote_has_started() {
    grep -qs event=mounted "$TEST_DIR/$1.log" || remote_has_ended "$1"
}

mount_remote() {
    local name=$1 brokers=$2
    shift 2
    is_remote_mounted "$name" || mkdir -p "$TEST_DIR/$name"
    : > "$TEST_DIR/$name.log"
    "$TOPICFS" mount -f "$@" "$brokers" "$TEST_DIR/$name" >> "$TEST_DIR/$name.log" 2>&1 &
    REMOTE_PID[$name]=$!
    if wait_for 20 remote_has_started "$name" && ! remote_has_ended "$name"; then return 0; fi
    fail "$brokers is mounted at $name: $(tail -n 5 "$TEST_DIR/$name.log")"
    kill -KILL "${REMOTE_PID[$name]}" 2> /dev/null
    finish
}

remote_ends() {
    detach_copies "$TEST_DIR/$1"
    wait_for 20 remote_has_ended "$1" || kill -KILL "${REMOTE_PID[$1]}"
    wait "${REMOTE_PID[$1]}"
}

unmount_remote() {
    wait_for 10 umount "$TEST_DIR/$1" || fail "$1 is unmounted"
    remote_ends "$1" || fail "the mount $1 ends cleanly (status $?): $(tail -n 5 "$TEST_DIR/$1.log")"
}

kill_remote() {
    kill -KILL "${REMOTE_PID[$1]}"
    wait "${REMOTE_PID[$1]}" 2> /dev/null
}
