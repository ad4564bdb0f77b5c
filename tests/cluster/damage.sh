#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Bytes change on the disk of a follower, then of a leader: each replica is patched by itself, and nothing is lost.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
causes damage 'it overwrites records in a segment'
needs python3

records=40000 # Some segments of a megabyte.

# Some bytes in the middle of the oldest segment of orders/0, which is sealed, while node $1 is down.
damage() {
    local file
    file=$(find "$TEST_DIR/$1/data/orders-0" -name '*.log' | sort | head -n 1)
    [ "$(find "$TEST_DIR/$1/data/orders-0" -name '*.log' | wc -l)" -gt 1 ] || fail 'there is a sealed segment'
    printf 'rotten' | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none
}

damages_told() {
    grep -c log_damaged "$TEST_DIR/$1/node.log"
}

has_told() {
    [ "$(damages_told "$1")" -eq "$2" ]
}

is_healthy() {
    grep -q ^ok "$(mount_of "$1")/.health"
}

all_healthy() {
    local number
    isr_is_full orders 0 3 || return 1
    for number in "${NODES[@]}"; do is_healthy "$number" || return 1; done
}

has_all() {
    [ "$(timeout 20 md5sum < "$(mount_of "$1")/orders/0")" = "$written" ]
}

# Node $1 was damaged $2 times so far; $3 says what it was.
expect_healed() {
    check "the damage of a $3 is found, and told" wait_for 60 has_told "$1" "$2"
    check "all are in sync again after that of a $3" wait_for 60 all_healthy
    for number in "${NODES[@]}"; do
        check "node $number has every record after that of a $3" wait_for 20 has_all "$number"
    done
    check "one line tells of it" has_told "$1" "$2"
}

cluster_open 3
cluster_start log.segment.bytes=1048576
mkdir "$(mount_of 1)/orders"
seq -f 'record %.0f of those that are to survive everything that happens to a disk' $records > "$TEST_DIR/records"
written=$(md5sum < "$TEST_DIR/records")
check 'records are written' wait_for 20 test -e "$(mount_of 1)/orders/0"
cat "$TEST_DIR/records" >> "$(mount_of 1)/orders/0"
check 'all are in sync' wait_for 30 all_healthy

leader=$(leader_of orders 0)
follower=$((leader % 3 + 1))
member_stop "$follower"
damage "$follower"
member_start "$follower"
expect_healed "$follower" 1 follower

leader=$(leader_of orders 0)
before=$(damages_told "$leader")
member_stop "$leader"
damage "$leader"
member_start "$leader"
expect_healed "$leader" $((before + 1)) leader

for number in "${NODES[@]}"; do member_stop "$number"; done
check 'the replicas hold the same' python3 "$(dirname "$0")/check_replicas.py" orders 1 \
    "$TEST_DIR/1/data" "$TEST_DIR/2/data" "$TEST_DIR/3/data"
check_not 'no replica was copied whole' grep -q begun_anew "$TEST_DIR"/*/node.log
check_empty 'no damaged copy is left behind' find "$TEST_DIR"/*/data -maxdepth 1 -name '*-stray'
finish
