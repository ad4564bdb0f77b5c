#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A leader keeps to its follower's budget for producers, and a follower that catches up forgets only those that the leader has.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs python3
cd "$TEST_DIR" || exit 1

# send NODE TOPIC FIRST LAST SEQUENCE
send() { python3 -B "$source_root/tests/hostile/many_producers.py" "$(address_of "$1")" "${@:2}"; }
names_node_3() { grep -q '^too many producers: .* node 3 has no room' "$1/mount/.health"; }
has_room() { [ "$(grep -c '^too many producers' "$1/mount/.health")" = 0 ]; }
info_is() { [ "$(awk -v column="$2" '$1 == 0 { print $column }' "$1/mount/a/.info")" = "$3" ]; }
expires_after() { grep -qE "^producer.id.expiration.ms\W+$1\b" 1/mount/.config; }
expire_after() {
    "$TOPICFS-tools" kafka-configs --bootstrap-server "$(address_of 1)" --alter --entity-type brokers --entity-default \
        --add-config "producer.id.expiration.ms=$1" > /dev/null
    check "producers expire after $1 ms" wait_for 20 expires_after "$1"
}
# Only a forgotten producer may skip a sequence.
has_forgotten() { [ "$(send 1 a "$1" "$1" 9 2> /dev/null)" = 1 ]; }

cluster_open 3
cluster_start min.insync.replicas=1 topicfs.durability=replicated "topicfs.producers.bytes.max=$((300 * 448))" \
    producer.id.expiration.check.interval.ms=100
make_placed a 1,3
make_placed b 2,3
check_equal 'two leaders fill the budget of their common follower' '150 150' "$(send 1 a 1 150 0) $(send 2 b 1 150 0)"
for node in 1 2 3; do check ".health of node $node names the follower" wait_for 20 names_node_3 $node; done
check_equal 'new producers have to wait' '0 0' "$(send 1 a 151 160 0) $(send 2 b 151 160 0)"
check_equal 'known ones go on' 10 "$(send 1 a 1 10 1)"
expire_after 1
check 'the leader forgets them' wait_for 20 has_forgotten 10
for node in 1 2 3; do check "node $node has room when they have expired" wait_for 20 has_room $node; done
expire_after 86400000

member_stop 3
check_equal 'more producers write while the follower is away' 200 "$(send 1 a 201 400 0)"
expire_after 1
check 'and expire' wait_for 20 has_forgotten 400
expire_after 86400000
check_equal 'others stay active' 200 "$(send 1 a 401 600 0)"
member_start 3 producer.id.expiration.check.interval.ms=600000
check 'the follower catches up' wait_for 60 info_is 3 4 1,3
member_stop 1
check 'and leads' wait_for 60 info_is 3 2 3
check 'the expired producers take no room there' has_room 3
lines=$(wc -l < 3/mount/a/0)
check_equal 'the active ones retry' 200 "$(send 3 a 401 600 0)"
check_equal 'and nothing is stored twice' "$lines" "$(wc -l < 3/mount/a/0)"
finish
