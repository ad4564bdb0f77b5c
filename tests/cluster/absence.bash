# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For tests in which node 3 misses a tombstone and an abort marker. Source it after cluster.sh.

stores() { grep -qsa "$2" "$TEST_DIR/$1/data/$topic-0/"*.log; }
others_lack() { ! stores 1 "$1" && ! stores 2 "$1"; }
put() { printf '%s\t%s\n' "$1" "$2" >> "$files/$topic/.kv/0"; }
put_in_transaction() { echo "{\"topic\":\"$topic\",\"key\":\"$1\",\"payload\":\"$2\"}" >&5; }
compacts_until() { put_in_transaction other 1 && echo commit >&5 && "$@"; }

keys_on() {
    awk -F '\t' '{ value[$1] = $2 } END { for (key in value) if (value[key] != "\\N") print key "=" value[key] }' \
        "$(mount_of "$1")/$topic/.kv/0" | sort | xargs
}

# Leaves the file of the transactions open.
node_3_leaves() {
    topic=$1
    make_placed "$topic" 1,2,3
    for setting in cleanup.policy=compact delete.retention.ms=1ms segment.ms=100 min.cleanable.dirty.ratio=0.01; do
        echo "${setting#*=}" > "$files/$topic/.config/${setting%=*}"
    done
    put ann 100
    put robert leaving
    exec 5> "$files/.tx"
    put_in_transaction ann ABORTED
    wait_for 20 stores 3 ABORTED || fail 'node 3 has the open transaction'
    member_stop 3
    echo abort >&5
    put robert '\N'
}

# The mount of a replica in sync reads that replica.
is_back() { awk 'NR == 2 { exit $4 !~ /3/ }' "$(mount_of 3)/$topic/.info" && stores 3 other; }
agrees() {
    check "$1: node 3 rejoins" wait_for 60 is_back
    check_equal 'it has neither the deleted key nor the aborted record' 'ann=100 other=1' "$(keys_on 3)"
}

absence_begin() {
    cluster_open 3
    cluster_start log.cleaner.backoff.ms=100 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
    files=$(mount_of 1)
}
