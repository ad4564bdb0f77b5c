#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `topicfs mount`: a broker that cannot be reached or is silent gives an error within timeo, and the log names its address.
. "$(dirname "$0")/../harness.sh"

prod=$TEST_DIR/prod
log=$TEST_DIR/mount.log
mounter=
trap 'kill -CONT "$NODE_PID" 2> /dev/null; kill -KILL "$mounter" 2> /dev/null; clean_up' EXIT

mount_prod() {
    # Tests timeo: calls fail after it.
    "$TOPICFS" mount -f -o timeo=3 "$@" "$BOOTSTRAP" "$prod" 2> "$log" &
    mounter=$!
    wait_for 20 test -e "$prod/orders/0" || { fail "it is mounted: $(cat "$log")"; finish; }
}

unmount_prod() {
    wait_for 10 umount "$prod"
    detach_copies "$prod"
    check 'the program ends cleanly' wait "$mounter"
    mounter=
}

# Not timeout(1): no signal ends a caller whose request is not answered.
has_ended() { ! kill -0 "$1" 2> /dev/null; }
in_time() {
    "$@" <&0 &
    wait_for 15 has_ended $! || { echo 'it still waits' >&2; return 1; }
    wait $!
}

all_fail() {
    local reader readers=()
    ls "$prod/other" 2> /dev/null & # A known topic needs no metadata.
    readers+=($!)
    for _ in {1..20}; do
        cat "$prod/orders/0" 2> /dev/null &
        readers+=($!)
    done
    for reader in "${readers[@]}"; do ! wait "$reader" || return 1; done
}

# The advertised port is reserved, and nothing listens there.
choose_port
closed=$BOOTSTRAP
closed_reservation=$PORT_RESERVATION
choose_port
start_node "advertised.listeners=PLAINTEXT://$closed" num.partitions=20
mkdir "$prod" "$MOUNT/orders"
seq 3 >> "$MOUNT/orders/0"
mount_prod
check_error 'open fails when the advertised port is closed' 'timed out' in_time cat "$prod/orders/0"
check 'the log names the address' wait_for 5 grep -q "orders/0: .* advertises $closed" "$log"
check_equal '.info waits once for all partitions of that broker' 20 "$(in_time cat "$prod/orders/.info" | grep -c -- '-$')"
unmount_prod
stop_node
rmdir "$closed_reservation"

start_node
# With these limits the consumer fetches one record ahead.
for i in {1..5}; do printf '%02000d\n' "$i" >> "$MOUNT/orders/1"; done
mount_prod -X queued.max.messages.kbytes=1 -X fetch.message.max.bytes=1000
exec 5< "$prod/orders/1"
kill -STOP "$NODE_PID"
wait_for 5 grep -qs '^State:.*stop' /proc/"$NODE_PID"/task/*/status # It answers until one thread has taken the signal.
check_error 'read fails when the broker is silent' 'timed out' in_time dd bs=64k status=none of="$TEST_DIR/read" <&5
check 'the log names the address' wait_for 5 grep -q "orders/1: .* advertises $BOOTSTRAP" "$log"
check 'callers do not wait for each other' in_time all_fail
check 'the log names the cluster' wait_for 5 grep -q "no metadata from the cluster at $BOOTSTRAP" "$log"
kill -CONT "$NODE_PID"
read_on() { dd bs=64k status=none <&5 >> "$TEST_DIR/read"; }
check 'the reader goes on when the broker does' read_on
check_same 'and misses nothing' "$MOUNT/orders/1" "$TEST_DIR/read"
exec 5<&-
unmount_prod

# Tests timeo: its value is checked.
check_error 'a timeout that is no number is refused' 'whole seconds' "$TOPICFS" mount -o timeo=soon "$BOOTSTRAP" "$prod"
stop_node
finish
