#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Retention deletes no result of an old record without a stop or a warning.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin log.retention.hours=168
configure() { echo "$3" > "$MOUNT/$1/.config/$2"; }
old() { echo "{\"ts\":1600000000000,\"key\":\"k\",\"payload\":$2}" >> "$MOUNT/$1/.parsed/0"; }
for name in history existing stamped today letters days brief; do topic $name; done
configure history retention.ms -1
old history 1
lost='deletes records after 7 days'

check_error 'an existing output stops a backfill' "existing $lost" pipe history existing -- cat
check_error 'also in the first run of a service' "existing $lost" timeout 60 "$TOPICFS" pipe -b "$BOOTSTRAP" history existing -- cat
check_error 'and a second output' "existing $lost" pipe history routed,existing --group routes -- jq -c '.topic = "existing"'
check_error 'and a topic of results' "days $lost" pipe history days --window 1d --count --close
echo 1 >> "$MOUNT/today/0"
check_error 'and a time that the program has set' "dated $lost" pipe today dated -- jq -c '.ts = 1600000000000'
check_error 'a time in seconds is named' 'looks like seconds' pipe today dated -- jq -c '.ts = 1600000000'
for name in existing days; do configure $name retention.ms -1; done
pipe history existing -- cat
pipe history days --window 1d --count --close
check_equal 'with a longer retention the same commands give each result once' '1 1' "$(values existing) $(jq .count "$MOUNT/days/0")"
configure stamped message.timestamp.type LogAppendTime
check 'a topic that sets the time takes them' pipe history stamped -- cat
configure brief retention.ms 86400000
pipe history created --dead created.dead -- cat
pipe brief,history merged -- cat
pipe brief usual -- cat
check_equal "a new topic keeps records as long as each input, and for the cluster's default at least" '-1 -1 -1 604800000' \
    "$(cat "$MOUNT"/{created,created.dead,merged,usual}/.config/retention.ms | xargs)"

configure existing retention.ms 604800000
old history 2
check_error 'a service that is behind stops' "existing $lost" timeout 60 "$TOPICFS" pipe -b "$BOOTSTRAP" history existing -- cat
configure existing retention.ms -1
pipe history existing -- cat
configure existing retention.ms 604800000
has_read() { grep -qx "$1" "$MOUNT/.groups/history:existing/history/0"; }
echo 3 >> "$MOUNT/history/0"
worker_start history existing -- cat
check 'one that keeps up' wait_for 30 has_read 3
old history 4
check 'warns of a stray old record' wait_for 30 grep -q "existing $lost" workers.log
check 'and goes on' wait_for 30 has_read 4
worker_stop "$WORKER"
old letters 1
pipe letters overdue -- cat 2> said
check_equal 'so does a pipe whose input is overdue too' '0 1' "$? $(grep -c "overdue $lost" said)"

for name in days letters; do configure $name cleanup.policy compact; done
check_equal 'compacted results and dead letters are named' 2 \
    "$(pipe history days --window 1d --count --dead letters 2>&1 | grep -c 'is compacted')"
finish
