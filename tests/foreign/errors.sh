#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `topicfs mount`: a reader gets every record or an error, whatever errors its consumer meets.
. "$(dirname "$0")/../harness.sh"

prod=$TEST_DIR/prod
log=$TEST_DIR/mount.log
rule='TOPIC LITERAL orders DENY READ * User:ANONYMOUS'
lines() { timeout 30 sed -u "$1q"; }

# A refusal comes and goes, and new records follow it.
append_behind_error() {
    append_line "$MOUNT/.acls" "$rule"
    check_error 'the consumer is refused' 'Permission denied' lines 1 <&5
    append_line "$MOUNT/.acls" "remove $rule"
    seq "$1" "$2" >> "$MOUNT/orders/0"
}

start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
mkdir "$prod" "$MOUNT/orders" "$MOUNT/renewed"
append_line "$MOUNT/.acls" 'TOPIC LITERAL * ALLOW ALL * User:ANONYMOUS'
"$TOPICFS" mount -f -X debug=fetch -X auto.offset.reset=latest "$BOOTSTRAP" "$prod" 2> "$log" &
mounter=$!
wait_for 20 test -e "$prod/orders/0"

exec 5< "$prod/orders/.follow/0"
seq 1 10 >> "$MOUNT/orders/0"
append_behind_error 11 20
check_equal 'a follower misses nothing behind an error that has passed' "$(seq 20)" "$(lines 20 <&5)"

append_line "$MOUNT/.acls" "$rule"
check_error 'an error that lasts is told' 'Permission denied' lines 1 <&5
check_error 'also to a reader of the whole file' 'Permission denied' timeout 30 cat "$prod/orders/0"
seq 21 30 >> "$MOUNT/orders/0"
append_line "$MOUNT/.acls" "remove $rule"
check_equal 'after it the reader goes on where it was' "$(seq 21 30)" "$(lines 10 <&5)"
exec 5<&-

seq 5 >> "$MOUNT/renewed/0"
check_equal 'a place beyond the end is empty' 'status 0' "$(cat "$prod/renewed/0@99"; echo "status $?")"
exec 5< "$prod/renewed/.follow/0"
rmdir "$MOUNT/renewed"
mkdir "$MOUNT/renewed"
append_line "$MOUNT/renewed/0" new
check_error 'a follower of a topic that was made anew gets an error' 'read error' lines 1 <&5
exec 5<&-

wait_for 10 umount "$prod"
detach_copies "$prod"
wait "$mounter"
check_equal 'the program ends cleanly' 0 $?
stop_node
finish
