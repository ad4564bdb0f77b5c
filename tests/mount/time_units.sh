#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A time in seconds, microseconds or nanoseconds is refused with its right form, unless the topic has such timestamps.
# So are a date in digits, and a time of day that would pass for offsets.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/foreign/mounts.bash"

start_http_node offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1 log.retention.ms=-1
cd "$MOUNT" || exit 1
echo secret > .users/ann/password
curl_options=(-u ann:secret)
s=$(($(date +%s) - 100))
ms=${s}000
date=$(date -ud "@$s" +%FT%TZ)
fill() { printf '{"ts":%s,"payload":"%s"}\n' $(($2 - 1)) old "$2" new >> "$1"; }
mkdir usual early late empty many .groups/{crew,queue}
seq 0 99 >> many/0
touch usual/1 early/1
echo share > .groups/queue/.type
echo 9223372036854775807 > late/.config/message.timestamp.after.max.ms
fill usual/.json/0 "$ms"
fill early/.json/0 "$s"
fill early/.json/1 "$ms"
fill late/.json/0 "${ms}000"
mount_remote any "$BOOTSTRAP" -o write,compat

# refused PATTERN COMMAND...: the command fails, and the last failure in .errors is new and has the pattern.
failures() { grep -v event= .errors; }
refused() {
    local before error='No such file'
    [ "$2" != append_line ] || error='Invalid argument'
    before=$(failures)
    check_error "${*:2} is refused" "$error" "${@:2}"
    check 'with the right form' grep -q "$1" <<< "$(comm --nocheck-order -13 <(echo "$before") <(failures) | tail -n 1)"
}
moves() { check_equal "$2 moves $1" "$3" "$(append_line ".groups/$1" "$2" && cat ".groups/$1")"; }
reads() { check_equal "$1 is read" "$2" "$(paste -sd ' ' "$1" 2>&1)"; }

for mount in "$MOUNT" "$TEST_DIR/any"; do
    cd "$mount" || exit 1
    for group in crew queue; do moves "$group/usual/0" "@$ms" 1; done
    for wrong in "$s seconds" "${ms}000 microseconds" "${ms}000000 nanoseconds"; do
        read -r number unit <<< "$wrong"
        advice="like $unit.*@$ms,.*@$date"
        for file in crew/usual/{0,all} queue/usual/0; do refused "$advice" append_line ".groups/$file" "@$number"; done
        for file in 0@ .all@ .json/0@start:; do refused "$advice" cat "usual/$file@$number"; done
    done
    for group in crew queue; do reads ".groups/$group/usual/0" 1; done
    refused 'like seconds' head -n 1 "usual/.follow/all@@$s"
    for number in "$s" "$ms"; do refused "is an offset.*0@$date.*0@@$ms" cat "usual/0@$number"; done

    for time in 09:30 10:05 14:00 15:10 00:00; do refused "0@20..-..-..T${time}Z is in UTC" cat "many/0@$time"; done
    for file in 0@{0930,@0930,-01:30} .json/0@09:30 .follow/0@09:30; do refused 'no leading zero.*T09:30Z' head -n 1 "many/$file"; done
    for file in 0@{200:100,-1:-5,-1h:-2h} .all@2026-08-24:2026-08-23; do refused 'ends before it begins' cat "many/$file"; done
    refused 'T09:30Z' cat many/.all@09:30
    for text in 09:30 0030 @0930; do refused '@2026-08-23T' append_line .groups/crew/many/0 "$text"; done
    refused 'without leading zeros' append_line .groups/crew/many/all 00:30
    for wrong in '2025 01-01T00:00' '20250330 03-30T00:00' '202503300900 03-30T09:00' '20250330090000 03-30T09:00'; do
        read -r number meant <<< "$wrong"
        refused "like a date.*@2025-$meant:00Z" append_line .groups/crew/many/0 "@$number"
        refused "like a date.*@2025-$meant:00Z" cat "many/0@@$number"
    done
    refused "is an offset.*0@${date%T*}T00:00:00Z" cat "many/0@$(date -ud "@$s" +%Y%m%d)"
    reads many/0@10:30 "$(seq -s ' ' 10 29)"
    for file in 98:2025 000000000098:000000000100 -2:end; do reads "many/0@$file" '98 99'; done
    for file in 5:5 2025 2100-01-01:-1h; do check_empty "0@$file has no records" cat "many/0@$file"; done

    for time in 0 1 1970-01-21; do moves crew/usual/0 "@$time" 0; done
    moves crew/usual/0 @9223372036854775807 2
    moves crew/early/0 "@$s" 1
    moves crew/early/0 "@$((s - 50))" 0
    moves crew/early/1 "@$s" 0
    moves crew/late/0 "@${ms}000" 1
    moves crew/empty/0 "@$s" 0
    for file in usual/0@{"@$ms","$date",1:9999999999} "early/0@@$s" late/{0,.all}"@@${ms}000"; do reads "$file" new; done
done

cd "$TEST_DIR" || exit 1
check_status 'HTTP refuses a read' "404 use @$ms" get "usual/.json/all@@$s"
check_status 'and a reset' "400 use @$ms" put .groups/crew/usual/all "@$s"
check_error 'so does topicfs files' "use @$ms" "$TOPICFS" files cat -b "$BOOTSTRAP" "usual/0@@$s"
check_status 'HTTP refuses a time of day' '404 T09:30Z is in UTC' get many/0@09:30
check_error 'so does topicfs files' 'T09:30Z is in UTC' "$TOPICFS" files cat -b "$BOOTSTRAP" many/0@09:30
for times in "@$s:@$((s + 60))" @20250330:@20250331; do
    check_status "a search refuses between=$times" '400 like milliseconds' get "usual/0?between=$times"
done
check_equal 'and takes milliseconds' new "$(get "usual/0?between=@$ms:@$((ms + 1))")"
check_error 'no records are deleted before a time of day' 'Invalid argument' append_line "$MOUNT/many/.ctl" 'delete-before 00:30'
check_error 'a pipe takes no number' 'a time such as' "$TOPICFS" pipe -b "$BOOTSTRAP" usual out --until-end --from "@$s" -- cat
check_not 'a record cannot have nanoseconds' fill "$MOUNT/usual/.json/0" "${ms}000000"

# ---- a record's time in seconds ----
mkdir "$MOUNT"/{week,stamped,state}
echo 7d | tee "$MOUNT"/{week,stamped,state}/.config/retention.ms > /dev/null
echo LogAppendTime > "$MOUNT/stamped/.config/message.timestamp.type"
echo compact > "$MOUNT/state/.config/cleanup.policy"
line() { printf '{"topic":"week","key":"k","ts":%s,"payload":"x"}' "$1"; }
for root in "$TEST_DIR/any" "$MOUNT"; do
    for file in .tx week/{.json/{0,all},.parsed/0}; do
        check_not "${root##*/}/$file refuses seconds" append_line "$root/$file" "$(line "$s")" 2> /dev/null
        check 'with the right form' grep -q "$file.*ts $s looks like seconds.*write $ms" "$root/.errors"
    done
    for topic in empty stamped state; do
        check "$topic does not remove them, and takes them" append_line "$root/$topic/.json/0" "$(line "$s")"
    done
done
check_error 'topicfs files refuses them' 'like seconds' "$TOPICFS" files -b "$BOOTSTRAP" append week/.json/0 "$(line "$s")"
check_status 'so does HTTP' '400 like seconds' post week/.json/all "$(line "$s")\n"
check 'milliseconds pass' append_line "$MOUNT/week/.json/0" "$(line "$ms")"
check_equal 'and nothing else was stored' "$ms" "$(jq .ts "$MOUNT/week/.json/0")"
unmount_remote any
stop_node
finish
