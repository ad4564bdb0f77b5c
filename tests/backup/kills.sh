#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nodes and the S3 server are killed KILLS times while RECORDS records and transactions are written. A cluster that is restored
# from any whole checkpoint has a prefix of each partition, with whole transactions. A release does KILLS=100 RECORDS=1000000.
: "${KILLS:=3}" "${RECORDS:=30000}"
limit_seconds=$((180 + KILLS * 30))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/s3_server.sh"
needs kcat cc pkg-config

ports=() pids=() producers=() seen=() prepared=
partitions=(plain/0 plain/1 tiered/0 pairs/0 pairs/1)
settings=("topicfs.backup.url=s3://$S3_BUCKET/kills" topicfs.backup.interval.ms=200 topicfs.backup.piece.bytes=32768
    log.retention.check.interval.ms=500 log.cleaner.backoff.ms=500)

launch() {
    local setting overrides=()
    for setting in "${settings[@]}" "${S3_SETTINGS[@]}" "topicfs.nodes=$original" "topicfs.token.file=$TEST_DIR/token" \
        "listeners=PLAINTEXT://127.0.0.1:${ports[$1]}" "log.dirs=$TEST_DIR/$1/data" topicfs.http.listener=none \
        topicfs.registry.listener=none transaction.state.log.num.partitions=2 offsets.topic.num.partitions=2; do
        overrides+=(--override "$setting")
    done
    mkdir -p "$TEST_DIR/$1"/{data,mount}
    "$TOPICFS" -f "${overrides[@]}" "$TEST_DIR/$1/mount" >> "$TEST_DIR/$1/node.log" 2>&1 &
    pids[$1]=$!
}

serves() {
    timeout 5 ls "$TEST_DIR/$1/mount/.cluster" > /dev/null 2>&1
}

all_in_sync() {
    # shellcheck disable=SC2016 # For awk.
    timeout 5 awk '$1 ~ /^[0-9]+$/ { found = 1; if (split($4, isr, ",") < 3) lacking = 1 } END { exit lacking || !found }' \
        "$kafka"/{plain,tiered,state,pairs}/.info 2> /dev/null
}

known_everywhere() {
    timeout 5 ls "$TEST_DIR"/[012]/mount/{plain/1,tiered/0,state/0,pairs/1} > /dev/null 2>&1
}

# Cycle $1 writes its share of the records. Keys of `state` come again and again, and every tenth record deletes one.
write_share() {
    local count=$((RECORDS / KILLS / 4 + 1)) place
    local send=(kcat -P -b "$original" -X enable.idempotence=true -X batch.num.messages=200 -X message.timeout.ms=200000)
    for place in plain/0 plain/1 tiered/0; do
        seq -f "cycle $1 record %g" "$count" | "${send[@]}" -t "${place%/*}" -p "${place#*/}" || return
    done
    seq "$count" | awk -v cycle="$1" '{ print "k" ($1 * 7 + cycle) % 101 ":" ($1 % 10 ? cycle "." $1 : "") }' |
        "${send[@]}" -t state -p 0 -K: -Z
}

transactions_go_on() {
    [ "$(cat "$TEST_DIR"/told.[12] | wc -l)" -gt "$1" ]
}

has_new_checkpoint() {
    checkpoint=$(timeout 5 sed -n 's/^checkpoint \([0-9].*\)/\1/p' "$kafka/.cluster/backup")
    [[ -n $checkpoint && $checkpoint != *-torn && $checkpoint > $prepared && " ${seen[*]} " != *" $checkpoint "* ]]
}

save() {
    timeout 120 "$TOPICFS" backup now --bootstrap-server "$original"
}

# dump BROKERS TOPIC/PARTITION ISOLATION
dump() {
    timeout 300 kcat -C -b "$1" -t "${2%/*}" -p "${2#*/}" -X "isolation.level=read_$3" -e -q -f '%o %T %k %s\n'
}

table_of() {
    dump "$1" state/0 committed | awk '{ table[$3] = $4 } END { for (key in table) if (table[key] != "") print key, table[key] }' | sort
}

is_prefix() {
    cmp -s -n "$(stat -c %s "$1")" "$1" "$2"
}

# Restores checkpoint $1 onto one new node. $2 is cmp or is_prefix.
check_restore() {
    local place id
    rm -rf "$TEST_DIR/data"
    start_node "${settings[@]}" "${S3_SETTINGS[@]}" topicfs.backup.read.only=true
    check "$1 is restored" timeout 600 "$TOPICFS" backup restore --bootstrap-server "$BOOTSTRAP" --checkpoint "$1" \
        --accept records # A checkpoint during a kill may have partitions that are behind.
    for place in "${partitions[@]}"; do
        dump "$BOOTSTRAP" "$place" uncommitted > "$TEST_DIR/restored" || fail "$place can be read"
        check "$place is as in the original" "$2" "$TEST_DIR/restored" "$TEST_DIR/original.${place/\//-}"
    done
    for place in 0 1; do dump "$BOOTSTRAP" pairs/$place committed > "$TEST_DIR/pairs.$place" || fail "pairs/$place can be read"; done
    # Each writer by itself: one's open transaction is aborted, and may lie before the other's committed ones.
    for id in 1 2; do
        for place in 0 1; do awk -v id="writer-$id" '$3 == id { print $4 }' "$TEST_DIR/pairs.$place" > "$TEST_DIR/numbers.$place"; done
        awk '$1 == "committed" { print $2 }' "$TEST_DIR/told.$id" > "$TEST_DIR/committed"
        check "the transactions of writer $id are whole" cmp "$TEST_DIR"/numbers.[01]
        check 'and are those that it committed' "$2" "$TEST_DIR/numbers.0" "$TEST_DIR/committed"
    done
    [ "$2" != cmp ] || check_equal 'the compacted topic has the same keys' "$(table_of "$original")" "$(table_of "$BOOTSTRAP")"
    stop_node
}

end_all() {
    local status=$?
    kill -KILL "${pids[@]}" "${producers[@]}" 2> /dev/null
    wait "${pids[@]}" "${producers[@]}" 2> /dev/null
    return "$status"
}

# shellcheck disable=SC2046 # A word each flag.
check 'the producer builds' cc -std=gnu2x -O1 -o "$TEST_DIR/transactional_producer" \
    "$source_root/tests/cluster/transactional_producer.c" $(pkg-config --cflags --libs rdkafka)
start_s3
trap 'end_all; clean_up' EXIT
for number in 0 1 2; do s3_choose_port "ports[$number]"; done
original=127.0.0.1:${ports[0]},127.0.0.1:${ports[1]},127.0.0.1:${ports[2]}
kafka=$TEST_DIR/0/mount
(umask 077 && head -c 32 /dev/urandom | base64 > "$TEST_DIR/token")
for number in 0 1 2; do launch $number; done
for number in 0 1 2; do wait_for 30 serves $number || { fail "node $number starts"; finish; }; done
check 'there is a first checkpoint' wait_for 30 has_new_checkpoint
mkdir "$kafka"/{plain,tiered,state,pairs}
touch "$kafka"/{plain,pairs}/1
for setting in tiered/remote.storage.enable=true tiered/local.retention.bytes=1B state/cleanup.policy=compact \
    state/delete.retention.ms=100ms {tiered,state}/internal.segment.bytes=16384; do
    name=${setting%=*}
    echo "${setting#*=}" > "$kafka/${name%/*}/.config/${name#*/}" || fail "$setting is set"
done
check 'the topics are made' wait_for 30 known_everywhere
prepared=$(save) || fail 'the topics are saved' # Older checkpoints may lack a partition.
for id in 1 2; do
    "$TEST_DIR/transactional_producer" "$original" pairs 2 "writer-$id" > "$TEST_DIR/told.$id" 2> "$TEST_DIR/errors.$id" &
    producers+=($!)
done

for ((cycle = 0; cycle < KILLS; cycle++)); do
    wait_for 60 all_in_sync || { fail "the replicas are in sync before cycle $cycle"; finish; }
    write_share $cycle 2>> "$TEST_DIR/kcat.log" &
    writer=$!
    wait_for 60 transactions_go_on $(($(cat "$TEST_DIR"/told.[12] | wc -l) + $(random_below 10))) || fail 'transactions go on'
    if ((cycle % 3 == 2)); then
        kill_s3
        start_s3
    else
        victim=$(random_below 3)
        kill -KILL "${pids[victim]}"
        wait "${pids[victim]}" 2> /dev/null
        launch "$victim"
        wait_for 60 serves "$victim" || fail "node $victim starts again"
    fi
    wait $writer || fail "the records of cycle $cycle are written"
    wait_for 60 has_new_checkpoint || { fail "a whole checkpoint follows cycle $cycle"; cat "$kafka/.health"; finish; }
    seen+=("$checkpoint")
done
for pid in "${producers[@]}"; do
    kill -TERM "$pid"
    wait "$pid" || fail "a transactional producer ended with status $?"
done
producers=()

no_transaction_is_open() {
    [ "$(dump "$original" pairs/0 committed | wc -l) $(dump "$original" pairs/1 committed | wc -l)" = "$committed $committed" ]
}
committed=$(cat "$TEST_DIR"/told.[12] | grep -c committed)
check "the original has its $committed transactions" wait_for 60 no_transaction_is_open
last=$(save)
check 'the backup is sound' timeout 300 "$TOPICFS" backup verify "s3://$S3_BUCKET/kills"
for place in "${partitions[@]}"; do dump "$original" "$place" uncommitted > "$TEST_DIR/original.${place/\//-}"; done
check_equal 'the original has every tiered record' $((KILLS * (RECORDS / KILLS / 4 + 1))) "$(wc -l < "$TEST_DIR/original.tiered-0")"
check_restore "$last" cmp
for ((round = 0; round <= KILLS / 20; round++)); do check_restore "${seen[$(random_below "$KILLS")]}" is_prefix; done
finish
