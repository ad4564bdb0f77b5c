#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs --diagnose: one archive with what a bug report needs, without records and secrets, also of a node that is stuck.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"

needs tar

archive=$TEST_DIR/diagnosis.tar
member() {
    tar -xOf "$archive" "$1"
}

diagnose() {
    rm -f "$archive"
    "$TOPICFS" --override "log.dirs=$TEST_DIR/data" "$@" --diagnose "$archive" > "$TEST_DIR/said"
}

start_node topicfs.http.listener=none
mkdir "$MOUNT/orders"
echo secret-record >> "$MOUNT/orders/0"
! mkdir "$MOUNT/two words" 2> /dev/null
echo '{"type":"map","values":"long"}' > "$MOUNT/.schemas/orders-value/new"
! echo '{"payload":{"secret-in-a-map":"x"}}' 2> /dev/null >> "$MOUNT/orders/.decoded/0"
! echo '{"secret-field":1}' 2> /dev/null >> "$MOUNT/orders/.json/0"
! mkdir "$MOUNT/orders/.keys/secret-key" 2> /dev/null
check_equal 'three refusals quote a part of a record' 3 "$(grep -c secret- "$MOUNT/.errors")"

check 'an archive is written' diagnose --override ssl.key.password=secret-key \
    --override topicfs.backup.url=s3://id:secret-key@bucket
check_equal 'with all its parts' 'configuration errors events features health io limits metrics quorum report status threads versions' \
    "$(tar -tf "$archive" | sort | xargs)"
check_equal 'for its owner only' 600 "$(stat -c %a "$archive")"
check_equal 'health' ok "$(member health)"
check 'a refusal is there' grep -q 'mkdir.*two' <(member errors)
check 'with its topic and its error' grep -q $'write\torders\tE[A-Z]*$' <(member errors)
check 'metrics' grep -q '^topicfs_healthy 1' <(member metrics)
check 'every thread' [ "$(member threads | grep -c '^thread ')" -ge 5 ]
check 'the configuration' grep -q "^log.dirs=$TEST_DIR/data" <(member configuration)
check_not 'no record and no secret' grep -qa secret- "$archive"
check_error 'a file that is there is not overwritten' 'File exists' \
    "$TOPICFS" --override "log.dirs=$TEST_DIR/data" --diagnose "$archive"

kill -STOP "$NODE_PID"
# The other threads go on answering until one thread has had the processor and taken the signal.
wait_for 5 grep -qs '^State:.*stop' /proc/"$NODE_PID"/task/*/status
check 'a node that is stuck has an archive too' diagnose
check 'which says what did not answer' grep -q 'no answer within' <(member health)
check 'and has its threads' [ "$(member threads | grep -c '^thread ')" -ge 5 ]
kill -CONT "$NODE_PID"
stop_node
check 'so has one that does not run' diagnose
check 'it is said' grep -q 'does not run' "$TEST_DIR/said"
check_equal 'and its versions are there' "$("$TOPICFS" --version)" "$(member versions | head -n 1)"
check_error 'a wrong data directory is a failure' "found no node in $TEST_DIR/typo" diagnose --override "log.dirs=$TEST_DIR/typo"
check 'but the archive is whole' grep -q typo <(member configuration)
mkdir "$TEST_DIR/empty"
check_error 'so is one that no node has used' "the node's -c and --override" diagnose --override "log.dirs=$TEST_DIR/empty"
unprivileged=()
[ "$(id -u)" -ne 0 ] || unprivileged=(setpriv '--bounding-set=-dac_override,-dac_read_search' --inh-caps=-all)
chmod 0 "$TEST_DIR/data"
check_error 'and one that this user cannot read' "as root or as the node's user" \
    "${unprivileged[@]}" "$TOPICFS" --override "log.dirs=$TEST_DIR/data" --diagnose "$TEST_DIR/closed.tar"
chmod 700 "$TEST_DIR/data"

# The mount is found however it was typed. A node in the background has left its first directory.
MOUNT="$TEST_DIR/my mount"
mkdir "$MOUNT"
for typed in 'my mount' './my mount/' "$TEST_DIR/data/../my mount"; do
    (cd "$TEST_DIR" && exec "$TOPICFS" --override "log.dirs=$TEST_DIR/data" --override topicfs.http.listener=none \
        --override topicfs.registry.listener=none --override "listeners=PLAINTEXT://127.0.0.1:$PORT" "$typed") 2>> "$NODE_LOG"
    NODE_PID=$(cat "$TEST_DIR/data/topicfs.pid")
    diagnose
    check_equal "the health of a node that was started with $typed" ok "$(member health)"
    kill "$NODE_PID"
    check 'that node stops' wait_for 20 [ ! -e "/proc/$NODE_PID/exe" ]
    NODE_PID=
done
finish
