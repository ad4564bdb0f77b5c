#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records of a queue wait for their group's delay or a named one, also through kill -9, and are counted.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=180
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

settings=(offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1 topicfs.files.anonymous=true)
start_http_node "${settings[@]}"
cd "$TEST_DIR" || exit 1
key=topicfs.share.retry.delay.ms

# Makes the queue $1, and a topic of that name with $2 jobs.
use_queue() {
    group=$MOUNT/.groups/$1 queue=$MOUNT/.groups/$1/$1
    mkdir "$group" "$MOUNT/$1" && make_plain_queue "$group" && seq "$2" >> "$MOUNT/$1/0"
}
counts() { tail -n +2 "$group/.queue" | cut -f 3,4 | xargs; }
counts_are() { [ "$(counts)" = "$1" ]; }
answer() { /bin/echo "$1" >&5; }
write() { /bin/echo "$2" > "$1"; }
now_ms() { awk '{ printf "%.0f\n", $1 * 1000 }' /proc/uptime; }
has_metric() { grep -qxF "$1" "$MOUNT/.metrics"; }

# ---- the setting ----
use_queue growing 1
check_error 'a delay beyond the limit is refused' 'Invalid argument' write "$group/.config/$key" 13h
check '.errors names the limit' grep -q "$key.*43200000" "$MOUNT/.errors"
check 'kafka-configs sets it' "${TOPICFS%/*}/topicfs-tools" kafka-configs --bootstrap-server "$BOOTSTRAP" --alter \
    --group growing --add-config $key=7
check_equal 'as the file shows' 7 "$(cat "$group/.config/$key")"
check 'so does HTTP' put .groups/growing/.config/$key 100ms
exec 5<> "$queue/next"
read -r -u 5 job
begun=$(now_ms)
for _ in 1 2 3 4; do answer release && read -r -u 5 job; done
check 'five deliveries take 15 times the first delay' test $(($(now_ms) - begun)) -ge 1480
answer release
check_equal 'then the record counts as dropped' '0 1' "$(counts)"
write "$group/.config/$key" 1h
echo 2 >> "$MOUNT/growing/0"
read -r -u 5 job && answer 'release 0' && read -r -u 5 job
check_equal 'a named delay replaces that of the group' 2 "$job"
exec 5>&-
check 'the record of a closed file waits' wait_for 20 counts_are '1 1'

# ---- a delay in the wrong place ----
use_queue misplaced 0
printf '%s\n' 'sleep 30s' 30s "$(seq -s ' ' 3000) } 5m " >> "$MOUNT/misplaced/0"
printf '%s\n' '{"payload":"two\nlines 30s"}' >> "$MOUNT/misplaced/.json/0"
for file in claim claim.json; do
    exec 5< "$queue/$file"
    for _ in 1 2 3 4; do read -r -u 5 line && echo "$line"; done > lines
    while read -r line; do
        for end in ' 30s' $'\t2d\r'; do
            check_error "a delay behind a line of $file is refused" 'Invalid argument' write "$queue/ack" "release $line$end"
        done
        check 'a value that ends like a delay is released' write "$queue/ack" "release $line"
    done < lines
    exec 5<&-
done
check_equal 'and does not wait' '0 0' "$(counts)"
use_queue noted 3
exec 5<> "$queue/next"
read -r -u 5 job
for bad in soon 0:0; do check_error "next refuses release $bad" 'Invalid argument' answer "release $bad"; done
check 'these are no delays, so reads go on' read -r -u 5 job
exec 6< "$queue/claim"
read -r -u 6 line
check_error 'a delay behind an id and a tab is refused' 'Invalid argument' write "$queue/ack" $'release 0:2\t30s'
check 'a note there is ignored' write "$queue/ack" "release $line failed after 30s"
exec 5>&- 6<&-

# ---- named delays, without the setting ----
use_queue named 250
write "$group/.config/share.partition.max.record.locks" 100
exec 5< "$queue/claim.json"
read -r -u 5 line
for bad in '13h 0:0' '30 0:0' '0:0 30s'; do
    check_error "ack refuses release $bad" 'Invalid argument' write "$queue/ack" "release $bad"
done
check 'a whole line is released with a delay' write "$queue/ack" "release 43200000ms $line"
exec 5<&-
line=$(post '.groups/named/named/claim?wait=50' '')
check_status 'HTTP names the limit' '400 at most 12h' post .groups/named/named/ack "release 2d $line"
check 'and takes a delay within it' post .groups/named/named/ack "release 1h $line"
exec 5<> "$queue/next"
read -r -u 5 job
for bad in 43200001ms -1s 1.5s 30 1h30m '1s 2s' 99999999999999999999h; do
    check_error "next refuses release $bad" 'Invalid argument' answer "release $bad"
done
check_error 'a read does not count that record as done' 'Invalid argument' bash -c 'read -r -u 5'
check_equal 'two records wait' '2 0' "$(counts)"

kill_node
start_node "${settings[@]}" 5>&-
check_error 'nor does a read after kill -9' 'Invalid argument' bash -c 'read -r -u 5'
check 'the record can still get a delay' answer 'release 1h'
for _ in $(seq 247); do read -r -u 5 job && echo "$job"; done > passed
answer ack
check_equal 'all others pass the waiting ones' "$(seq 4 250)" "$(sort -n passed)"
check_equal 'which still wait' '3 0' "$(counts)"
check_equal 'and are the lag' '0 250 3' "$(tail -n 1 "$group/.lag" | cut -f 3-5 | xargs)"
check 'the metrics count them' wait_for 20 has_metric 'topicfs_share_waiting_records{consumergroup="named",topic="named"} 3'
check 'and the record that was dropped before the kill' \
    wait_for 20 has_metric 'topicfs_share_dropped_records_total{consumergroup="growing",topic="growing"} 1'
exec 5>&-
mkdir "$MOUNT/.groups/classic"
check_equal 'another type of group has no counts' $'topic\tpartition\twaiting\tdropped' "$(cat "$MOUNT/.groups/classic/.queue")"
stop_node
finish
