#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 56603a3b begins a restore, and all its nodes are upgraded while the logs are half filled. The restore
# ends without a further order.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/../cluster/stop_all.bash"
release=56603a3b . "$(dirname "$0")/../released.sh"

bucket=$TEST_DIR/bucket
settings=("topicfs.backup.url=$bucket" topicfs.backup.piece.bytes=20000)
declare -A held

backup() { timeout $((60 * ${PATIENCE:-1})) "$TOPICFS" backup "$@" --bootstrap-server "$BOOTSTRAP"; }
records() { timeout $((60 * ${PATIENCE:-1})) kcat -C -q -e -b "$BOOTSTRAP" -t "$1" -o beginning -X fetch.wait.max.ms=10 -f '%o %T %s\n'; }
middle_pieces() { grep -rlsF "$2 2-2000" "$1"/*/pieces; } # BUCKET TOPIC
disk_has() { grep -rqsF "$2" "$TEST_DIR/$1/data"; }
restore_is() { grep -q "^restore.* $1: " <<< "$(backup status)"; }

# Pieces are uploaded in the background, and a checkpoint takes the records from tails until then.
saves_with_pieces() {
    local trial=$TEST_DIR/trial
    TOPICFS=$TOPICFS_OLD backup now > /dev/null && rm -rf "$trial" && cp -al "$bucket" "$trial" || return
    middle_pieces "$trial" "$1" | xargs -r rm
    grep -q '/pieces/.* is missing' <<< "$("$TOPICFS" backup verify "$trial" 2>&1)"
}

# A link to itself gives an error of the file system. That is no damage, so the restore keeps trying.
hold() {
    local piece
    held[$1]=$(middle_pieces "$bucket" "$1")
    for piece in ${held[$1]}; do mv "$piece" "$TEST_DIR" && ln -s "$piece" "$piece"; done
}

put_back() {
    local piece
    for piece in ${held[$1]}; do mv -T "$TEST_DIR/${piece##*/}" "$piece"; done
}

mkdir "$bucket"
cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start "${settings[@]}"
wait_for 20 has_voters 1 3
for topic in early late; do
    mkdir "$(mount_of 1)/$topic"
    for round in 1 2 3; do seq -f "$topic $round-%g" 2000 | produce $topic 0; done
    echo last | produce $topic 0
    records $topic > "$TEST_DIR/$topic.before"
    check "the release saves $topic" wait_for 60 saves_with_pieces $topic
done
for node in 1 2 3; do member_kill $node; done
for node in 1 2 3; do
    umount -l "$(mount_of $node)"
    mv "$TEST_DIR/$node/data" "$TEST_DIR/$node/lost"
done

hold early
hold late
TOPICFS=$TOPICFS_OLD cluster_start "${settings[@]}"
wait_for 20 has_voters 1 3
"$TOPICFS_OLD" backup restore --bootstrap-server "$BOOTSTRAP" > "$TEST_DIR/restore.out" 2>&1 &
command_pid=$!
for topic in early late; do
    for node in 1 2 3; do check "old node $node has the beginning of $topic" wait_for 60 disk_has $node "$topic 1-1"; done
done

kill $command_pid
cluster_stop
cluster_start "${settings[@]}"
put_back early
records early > "$TEST_DIR/early.after"
check_same 'the upgraded nodes finish one topic' "$TEST_DIR/early.before" "$TEST_DIR/early.after"
check 'the restore is still running' wait_for 30 restore_is copying
put_back late
check 'they finish that too' wait_for 60 restore_is 'done'
records late > "$TEST_DIR/late.after"
check_same 'each record is back once, at its offset' "$TEST_DIR/late.before" "$TEST_DIR/late.after"
check 'and these are all records' [ "$(cat "$TEST_DIR"/*.after | wc -l)" -ge 12002 ]
check 'the topic takes new records' produce late 0 <<< more
check 'and the cluster is saved' backup now
finish
