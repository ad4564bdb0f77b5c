#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# TOPIC/.keys is the same on a leader, a follower and a node without a replica, also after the leader is killed.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$source_root/tests/foreign/keys.bash"
needs jq

cluster_open 3
cluster_start log.retention.ms=-1 transaction.state.log.num.partitions=1
check_keys "$(mount_of 2)" users "$BOOTSTRAP"

make_placed t 1,2
make_placed lone 1
echo 1 > "$(mount_of 1)/t/.config/min.insync.replicas"
keys_of() { echo "$(mount_of "$1")/t/.keys"; }
one=$(keys_of 1) two=$(keys_of 2) three=$(keys_of 3) stale=
seq 20000 | sed 's/.*/&\t&/' >> "$(mount_of 1)/t/.kv/0"
for round in {1..30}; do
    key_put "$(keys_of $((round % 3 + 1)))/turn" "$round"
    [ "$(< "$two/turn") $(< "$three/turn") $(< "$one/turn")" = "$round $round $round" ] || stale+=" $round"
done
check_empty 'every node shows an acknowledged write at once' printf %s "$stale"
random_bytes 100000 > "$TEST_DIR/large"
cp "$TEST_DIR/large" "$three/large"
key_put "$(mount_of 3)/lone/.keys/ann" 1

member_kill 1
check_same 'a read outlasts the leader' "$TEST_DIR/large" "$three/large"
rm "$three/777"
key_put "$two/turn" last
check_equal 'the index follows the new one' '20001 last' "$(key_names "$three" | wc -l) $(cat "$three/turn")"
timeout 1 cat "$(mount_of 3)/lone/.keys/ann"
check_equal 'without a leader a look-up waits, and can be ended' 124 $?
member_start 1
check 'the old leader catches up' wait_for 30 key_is "$one/turn" last
check_equal 'and lists the same' "$(key_names "$three")" "$(key_names "$one")"
check_equal 'the other topic is back' 1 "$(cat "$(mount_of 3)/lone/.keys/ann")"
for number in 1 2 3; do member_stop "$number"; done
finish
