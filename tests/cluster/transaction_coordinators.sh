#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transactions go on while their coordinators and the leaders of their partitions are killed: who reads committed records
# sees all of a transaction, once and in order, or nothing of it.
: "${CYCLES:=4}"
limit_seconds=$((120 + CYCLES * 30))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

# told N: producer N has finished more transactions than $2.
told() {
    [ "$(grep -c . "$TEST_DIR/told.$1")" -gt "$2" ]
}
goes_on() {
    local id
    for id in 1 2; do
        wait_for 60 told "$id" $(($(grep -c . "$TEST_DIR/told.$id") + 20)) || { fail "producer $id goes on $1"; return 1; }
    done
}
has_ended() {
    ! kill -0 "$1" 2> /dev/null
}
# Reads partition $1 into the file `read`. True if it has the last commit of both producers.
reads_last_commits() {
    local id last
    kcat -C -b "$BOOTSTRAP" -t pairs -p "$1" -X isolation.level=read_committed -e -q > "$TEST_DIR/read" 2> /dev/null
    for id in 1 2; do
        last=$(awk '$1 == "committed" { last = $2 } END { print last }' "$TEST_DIR/told.$id")
        grep -qx "copier-$id $last" "$TEST_DIR/read" || return 1
    done
}

clients_build
# shellcheck disable=SC2046
cc -std=gnu2x -Wall -Wextra -Werror -O1 -o "$TEST_DIR/transactional_producer" "$cluster_dir/transactional_producer.c" \
    $(pkg-config --cflags --libs rdkafka) || { fail 'the producer builds'; finish; }
cluster_open 3
cluster_start transaction.state.log.num.partitions=2
make_topic pairs 2
pids=()
for id in 1 2; do
    "$TEST_DIR/transactional_producer" "$BOOTSTRAP" pairs 2 "copier-$id" > "$TEST_DIR/told.$id" 2> "$TEST_DIR/errors.$id" &
    pids+=($!)
done
goes_on 'at first'
for ((cycle = 0; cycle < CYCLES; cycle++)); do
    # In turn who coordinates and who leads the records.
    if ((cycle % 2)); then victim=$(settled leader_of pairs 0); else victim=$(settled leader_of __transaction_state $((cycle / 2 % 2))); fi
    member_kill "$victim"
    goes_on "without node $victim" || break
    member_start "$victim" || break
    wait_for 30 all_in_sync pairs 2 3 || fail 'the replicas come back in sync'
done
for pid in "${pids[@]}"; do
    kill -TERM "$pid"
    check 'the producer ends well' wait_for 60 has_ended "$pid"
    wait "$pid" || fail "the producer ended with status $?"
done
printf '# transactions committed: %s\n' "$(grep -h committed "$TEST_DIR"/told.[12] | wc -l)"
for partition in 0 1; do
    # A commit is answered before its markers are written.
    wait_for 20 reads_last_commits "$partition"
    for id in 1 2; do
        check "partition $partition has what producer $id committed, once, in order, and nothing else" \
            cmp <(awk '$1 == "committed" { print $2 }' "$TEST_DIR/told.$id") <(awk -v id="copier-$id" '$1 == id { print $2 }' "$TEST_DIR/read")
    done
done
[ "$checks_failed" -eq 0 ] || tail -n 3 "$TEST_DIR"/errors.[12] | sed 's/^/# /'
finish
