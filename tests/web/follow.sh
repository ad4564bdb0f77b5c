#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A follower goes on behind any event without a gap or a repeat, or is told why not. A slow one costs little.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

start_http_node topicfs.files.anonymous=true log.retention.check.interval.ms=200 topicfs.clients.bytes.max=16000000 \
    socket.request.max.bytes=1000000
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT"/{t,wide,large}
put large/.config/segment.bytes 4000000 # A reader keeps its open segment through retention.
put t/.config/partitions 3
now=$((EPOCHSECONDS * 1000))
add() { post "t/.json/$1" "{\"ts\":$((now + $2)),\"payload\":\"$2\"}"; }
# after ID FILE COUNT
after() { events "t/.follow/.json/$2?lines=$3" -H "Last-Event-ID: $1" | payloads | xargs; }
for number in 1 2 3 4 5 6; do add $((number % 2)) $number; done

events 't/.follow/.json/all@-3?lines=3' > newest
check_equal 'each record is an event' '4 5 6' "$(payloads < newest | xargs)"
mapfile -t id < <(ids < newest)
declare -A readers
for name in all 1; do
    events t/.follow/.json/$name > "live.$name" 2> /dev/null &
    readers[$name]=$!
    check "$name has an id before its first record" wait_for 10 grep -qs '^data' "live.$name"
done
get t/.follow/1@-1 > plain 2> /dev/null &
readers[plain]=$!
wait_for 10 grep -qs 5 plain
add 2 7 && add 1 8
check 'a plain stream gets a new record' wait_for 10 grep -q 8 plain
check_equal 'the first id stays where @-3 was' '4 5 6 7 8' "$(after "${id[0]}" all@-3 5)"
check_equal 'a later one covers the silent partition' '6 7 8' "$(after "${id[2]}" all@-3 3)"
check_equal 'the first id stays where the end was' '7 8' "$(after "$(ids < live.all | head -n 1)" all 2)"
single=$(ids < live.1 | head -n 1)
check_equal 'also for one partition' 8 "$(after "$single" 1 1)"
check_status 'the query may have the id' '200 "partition":2' events "t/.follow/.decoded/all?lines=1&after=${id[3]}"
put t/.config/partitions 4 && add 3 9
check 'a new partition is followed' wait_for 10 grep -q '^id: .*all.3.4.1.1$' live.all
check_equal 'also from an older id' '7 8 9' "$(after "${id[3]}" all 3)"
check_status 'a range ends' '200 event: end' events t/.follow/.json/0@0:2

put .schemas/wide-value/new '{"schemaType":"JSON","schema":"{}"}'
put wide/.blob/0 '\0\0\0\0\01{"a":\r\n1}'
check_status 'a line break in a record does not end its event' '200 "payload":{"a":1}' events wide/.follow/.decoded/0@0:1
check_status 'events need JSON' '406 .json' events t/.follow/0
check_status 'an id is for one file' '400 not the id' events "t/.follow/.json/0?after=$single"
check_status 'and needs events' '400 text/event-stream' get "t/.follow/.json/1?after=$single"
check_status 'and one topic' '410 another topic' events "wide/.follow/.json/all?after=${id[0]}"
check_status 'an id behind the end is refused' '410 it ends at 4' events "t/.follow/.json/1?after=${single}00"
put wide/.config/partitions 201
check_status 'a wide topic is followed by partition' '400 200 partitions' events wide/.follow/.json/all
check 'a silent stream gets comments' wait_for 15 grep -qx : live.1

put t/.config/retention.ms 0
wait_for 20 is_empty t
check_status 'an id that retention has passed is refused' '410 retention' events "t/.follow/.json/all?after=${id[0]}"
check_status 'also for one partition' '410 retention' events "t/.follow/.json/1?after=$single"
get t -X DELETE
for name in "${!readers[@]}"; do check_not "the stream $name fails with its topic" wait "${readers[$name]}"; done
check 'and an event says why' grep -q '^data: {"status":410' live.all

# ---- readers that stall ----
yes "$(printf '%01023d' 0)" | head -n 64000 >> "$MOUNT/large/0"
stall() {
    exec {socket}<> "/dev/tcp/127.0.0.1/${URL##*:}"
    printf 'GET /files/%s HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n' "$1" >&$socket
    read -r -u $socket _
}
stall large/.follow/.json/all@start
overtaken=$socket
stall large/.follow/.json/0@start
check_equal 'another reader passes a stalled one' 64000 "$(get large/0 | wc -l)"
put large/.config/retention.ms 0
wait_for 20 is_empty large
check 'which had not read ahead, and is told that it misses records' grep -aq '^event: failure' <&$overtaken
check 'so is the reader of one partition' grep -aq '^data: {"status":410' <&$socket
put large/.config/retention.ms -1
yes "$(printf '%01023d' 0)" | head -n 32000 >> "$MOUNT/large/0"
for _ in {1..20}; do stall large/0; done
check "stalled readers count towards the clients' memory" wait_for 20 grep -q 'clients hold too much memory' "$NODE_LOG"
check 'and keep no small request out' get large/.config/retention.ms -o /dev/null
stop_node
finish
