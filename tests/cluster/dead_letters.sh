#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records that a share group gives up reach its dead letter topic, although the topic refuses at first and leaders are
# killed. Meanwhile the operator is told.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"
worker=$source_root/tests/cluster/share_worker.py

is_everywhere() { for number in 1 2 3; do [ -e "$(mount_of "$number")/$1" ] || return 1; done; }
has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
starts_at() { [ "$(cat "$(mount_of "$(living)")/.groups/work/jobs/0" 2> /dev/null)" = "$1" ]; }
health_has() { grep -q "$1" "$(mount_of "$leader")/.health"; }
# Value and headers of each letter, once.
letters() { timeout 30 kcat -C -q -e -b "$(address_of "$(living)")" -t dlq.jobs -f '%s %h\n' | sed 's/__dlq.errors.//g' | sort -u; }
letter() { echo "$1 topic=jobs,partition=0,offset=$(($1 - 1)),group=work,delivery.count=$2,message=Offset $3."; }

cluster_open 3
cluster_start offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3
cd "$TEST_DIR" || exit 1
one=$(mount_of 1)
mkdir "$one"/{jobs,dlq.jobs}
wait_for 10 is_everywhere jobs/0 && wait_for 10 is_everywhere dlq.jobs/0
check 'a share group starts at 0' wait_for 30 python3 -B "$worker" make "$BOOTSTRAP"
echo dlq.jobs > "$one/.groups/work/.config/errors.deadletterqueue.topic.name"
echo true > "$one/.groups/work/.config/errors.deadletterqueue.copy.record.enable"
wait_for 20 isr_is_full jobs 0 3
pin_leaders jobs
leader=$(settled leader_of jobs 0)
wait_for 10 grep -qsx true "$(mount_of "$leader")/.groups/work/.config/errors.deadletterqueue.copy.record.enable"
seq 100 >> "$one/jobs/0"

python3 -B "$worker" hold "$BOOTSTRAP" > held 2> hold.err &
holder=$!
wait_for 30 has_lines held 10
python3 -B "$worker" work "$BOOTSTRAP" > delivered 2> work.err &
member=$!
check 'a second member gets the other jobs' wait_for 30 has_lines delivered 90
kill -KILL "$holder"
wait "$holder" 2> /dev/null
check 'the jobs of a killed member come again before their locks end' wait_for 5 grep -qx '1 2' delivered

check 'the health names letters that the topic does not allow' wait_for 20 health_has '^dead letters: 11 records'
# The line names offset 6 only when its outcome, the last of all, is stored. So the kill below loses none.
check 'the errors say why' wait_for 20 \
    grep -q 'share_dead_letter_failed.* offset=6 .*lacks errors.deadletterqueue.group.enable' "$(mount_of "$leader")/.errors"
check 'and name the record at its limit' grep -q 'share_delivery_limit topic=jobs partition=0 group="work" offset=6 ' "$(mount_of "$leader")/.errors"
check 'the metrics count it' grep -qx 'topicfs_share_records_total{event="delivery_limit"} 1' "$(mount_of "$leader")/.metrics"
check 'the group waits at the first letter' wait_for 10 starts_at 6
check_empty 'no letter is written yet' letters

member_kill "$leader"
echo true > "$(mount_of "$(living)")/dlq.jobs/.config/errors.deadletterqueue.group.enable"
check 'the next leader finishes the letters' wait_for 60 starts_at 100
check_equal 'each has its value and headers' "$({
    letter 7 5 'delivery count exceeded the threshold'
    letter 10 2 'rejected by client'
    for job in $(seq 20 10 100); do letter "$job" 1 'rejected by client'; done
} | sort)" "$(letters)"
check_equal 'and no job that was given up came again' "$((90 + 10 + 3))" "$(wc -l < delivered)"

member_start "$leader"
wait_for 30 isr_is_full jobs 0 3 && wait_for 30 isr_is_full dlq.jobs 0 3
seq 101 3000 >> "$(mount_of "$((leader % 3 + 1))")/jobs/0"
wait_for 30 has_lines delivered 400
member_kill "$(settled leader_of jobs 0)"
check 'the group finishes when its leader is killed between letters' wait_for 90 starts_at 3000
check_equal 'and every rejected job has one' "$(seq 10 10 3000)" "$(letters | cut -d ' ' -f 1 | sort -nu | grep -vx 7)"
check_equal 'no job is left out' "$(seq 3000)" "$(cut -d ' ' -f 1 delivered | sort -nu)"
kill -KILL "$member"
wait "$member" 2> /dev/null
finish
