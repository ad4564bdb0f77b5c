# SPDX-License-Identifier: Apache-2.0
# Writers that stay open while the cluster forgets their transactional ids and their producer ids.
#
#   check_idle_writers BROKERS MOUNT...   the cluster has $expiring_settings
# shellcheck shell=bash disable=SC2016,SC2034 # An inner shell expands them, and the scripts read the settings.

expiring_settings=(transactional.id.expiration.ms=4000 transaction.remove.expired.transaction.cleanup.interval.ms=200
    producer.id.expiration.ms=1000 producer.id.expiration.check.interval.ms=200
    transaction.state.log.num.partitions=1 offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0)

# The last record of each id is a tombstone.
ids_have_expired() {
    kcat -C -q -e -b "$1" -t __transaction_state -X fetch.wait.max.ms=10 -f '%S %k\n' | tr -cd '[:graph:] \n' |
        awk 'NF > 1 {size[$2] = $1; seen = 1} END {for (id in size) if (size[id] != -1) exit 1; exit !seen}'
}

# commit_line DESCRIPTOR LINE
commit_line() { echo "$2" >&"$1" && echo commit >&"$1"; }
has_records() { [ "$(paste -sd ' ' "$1")" = "$2" ]; }

writers_write() {
    local i
    for i in "${!mounts[@]}"; do
        check "${mounts[i]##*/}: the $1 transaction begins with a record" commit_line "${records[i]}" "{\"topic\":\"idle$i\",\"payload\":\"$1\"}"
        check 'or with an offset' commit_line "${offsets[i]}" "{\"group\":\"idle$i\",\"topic\":\"idle$i\",\"partition\":0,\"offset\":$2}"
        check 'and a line is appended' eval 'echo line >&"${lines[i]}"'
    done
    append_line "${mounts[0]}/idle-in/0" "$1"
}

check_idle_writers() {
    local brokers=$1 mounts=("${@:2}") records=() offsets=() lines=() i one two three worker
    needs kcat
    mkdir "${mounts[0]}"/idle-{in,out}
    "$TOPICFS" pipe -b "$brokers" --view values idle-in idle-out -- tee -a "$TEST_DIR/runs" 2> "$TEST_DIR/pipe.log" &
    worker=$!
    for i in "${!mounts[@]}"; do
        mkdir "${mounts[i]}/idle$i"
        exec {one}> "${mounts[i]}/.tx" {two}> "${mounts[i]}/.tx" {three}>> "${mounts[i]}/idle$i/0"
        records+=("$one") offsets+=("$two") lines+=("$three")
    done
    writers_write first 1
    check 'a pipe commits' wait_for 60 has_records "${mounts[0]}/idle-out/0" first
    check 'all ids expire' wait_for 30 ids_have_expired "$brokers"
    writers_write later 2
    for i in "${!mounts[@]}"; do
        check "${mounts[i]##*/}: each record is stored once" wait_for 10 has_records "${mounts[i]}/idle$i/0" 'first line later line'
        check_equal 'and the offset is committed' 2 "$(cat "${mounts[i]}/.groups/idle$i/idle$i/0")"
        one=${records[i]} two=${offsets[i]} three=${lines[i]}
        exec {one}>&- {two}>&- {three}>&-
    done
    check 'the pipe goes on' wait_for 60 has_records "${mounts[0]}/idle-out/0" 'first later'
    check 'and has run its program once for each record' has_records "$TEST_DIR/runs" 'first later'
    check_empty 'without a warning' grep 'trying again' "$TEST_DIR/pipe.log"
    kill "$worker"
    check 'and ends well' wait "$worker"
}
