#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A read that loses records to retention fails and says why. Compaction and a start below the log's are no failure.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

start_http_node topicfs.files.anonymous=true log.retention.check.interval.ms=200 log.cleaner.backoff.ms=200 \
    log.segment.bytes=2000000 # A reader keeps its open segment.
cd "$TEST_DIR" || exit 1
files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
fill() { yes "$(printf 'key\t%09999d' 0)" | head -n 3200 >> "$MOUNT/$1/.kv/0"; }
mkdir "$MOUNT"/{t,keyed,marked}

fill t
paths=(0 .json/0 .raw/0 0@0:3200 .all .follow/0@start .follow/all@start)
for i in "${!paths[@]}"; do hold "http$i" get "t/${paths[i]}"; done
hold events events t/.follow/.json/0@start
for name in 0 .all; do hold "command$name" files cat t/$name; done
hold mount cat "$MOUNT/t/0"
hold follower timeout $((60 * ${PATIENCE:-1})) "$TOPICFS" files -b "$BOOTSTRAP" cat t/.follow/0@start
put t/.config/retention.ms 0
wait_for 20 is_empty t
for name in 0 .all; do
    check_not "topicfs files cat $name does not end early with success" resume "command$name"
    check 'and says why' grep -q 'retention or a deletion' "command$name.err"
done
put t/.config/retention.ms -1
post t/0 later
for i in "${!paths[@]}"; do
    check_not "GET ${paths[i]} fails" resume "http$i"
    check_not 'before the gap' grep -aq later "http$i.out"
    check 'with the reason in .errors' grep -q "t/${paths[i]}.*retention or a deletion" <(get .errors)
done
check_not 'events fail too' resume events
check_not 'before the gap' grep -q later events.out
check 'a reader on the mount goes on' resume mount
check 'so does a follower of topicfs files' grep -qx later <&"${held_pipes[follower]}"
for name in 0 0@0 0@0:9999 .all .follow/0@0; do check_equal "$name begins at the new start" later "$(get "t/$name?lines=1")"; done

declare -A followers
post .tx '{"topic":"marked","payload":"first"}\ncommit\n'
for name in 0 all; do
    events "marked/.follow/.json/$name@start?lines=2" > "marked.$name" &
    followers[$name]=$!
    wait_for 20 grep -qs first "marked.$name"
done
# The aborted record and its marker come while the followers wait.
exec {transaction}> "$MOUNT/.tx"
echo '{"topic":"marked","payload":"aborted"}' >&$transaction
check 'a transaction is open' wait_for 20 grep -Eq '^0\s.*\s3(\s|$)' "$MOUNT/marked/.info"
echo abort >&$transaction
exec {transaction}>&-
for name in 0 all; do check "the id of $name moves past markers and aborted records" wait_for 30 grep -q '^id: .*\.4$' "marked.$name"; done
put marked/.config/retention.ms 0
wait_for 20 is_empty marked
put marked/.config/retention.ms -1
post marked/0 second
for name in 0 all; do check "a removed transaction marker is no gap in $name" wait "${followers[$name]}"; done
for name in 0 all; do
    check_equal "nor for a resumed stream of $name" second \
        "$(events "marked/.follow/.json/$name?lines=1" -H "Last-Event-ID: $(ids < "marked.$name" | grep '\.4$')" | payloads)"
    check_equal 'a filter of lines sees only the start, the records and the end' 4 "$(grep -c '^data: ' "marked.$name")"
    check_equal 'a parser of events finds JSON in each' "$(grep -c '^$' "marked.$name")" "$(sed -n 's/^data://p' "marked.$name" | jq -s length)"
done

fill keyed
for name in 0 .all; do hold "keyed$name" get keyed/$name; done
put keyed/.config/cleanup.policy compact
is_compacted() { [ "$(get 'keyed/.json/0?lines=1' | jq .offset)" -gt 2800 ]; }
check 'compaction passes two readers' wait_for 30 is_compacted
for name in 0 .all; do check "and the one of $name goes on" resume "keyed$name"; done
stop_node
finish
