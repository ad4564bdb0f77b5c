#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Readers on three nodes share a queue, and lose no job when a leader is killed.
limit_seconds=180
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3
cd "$TEST_DIR" || exit 1
one=$(mount_of 1)
queue_at() { echo "$(mount_of "$1")/.groups/work/$2"; }
has_lines() { [ "$(sort -u done.* | wc -l)" -ge "$1" ]; }
make_queue() { make_plain_queue "$one/.groups/work" 2> /dev/null; }

# An election ends the locks, and then a job can be done twice. So these leaders stay until one is killed.
make_placed wide 1,2,3 2,3,1 3,1,2
make_placed jobs "$(printf '%s\n' 1 2 3 | shuffled | paste -sd ,)"
mkdir "$one/.groups/work"
check 'a group becomes a queue' wait_for 30 make_queue

# With two deliveries a record, acquiring one too many at each leader would soon drop records.
echo 2 > "$one/.groups/work/.config/share.delivery.count.limit"
for partition in 0 1 2; do seq -f "$partition-%g" 6 >> "$one/wide/$partition"; done
exec 5< "$(queue_at 1 wide)/next"
for round in $(seq 18); do timeout 20 head -n 1 "$(queue_at $((round % 2 + 2)) wide)/take"; done > taken
check_equal 'short readers take every record of three leaders, beside an idle member' \
    "$(sort "$one/wide/.all")" "$(sort taken)"
exec 5<&-
echo default > "$one/.groups/work/.config/share.delivery.count.limit"

wait_for 20 isr_is_full jobs 0 3
leader=$(settled leader_of jobs 0)
near=$((leader % 3 + 1)) far=$(((leader + 1) % 3 + 1))
seq 300 >> "$(mount_of "$near")/jobs/0"
exec 5<> "$(queue_at "$near" jobs)/next"
read -r -u 5 held
workers=()
for number in 1 2 3; do
    : > "done.$number"
    while read -r job; do echo "$job" >> "done.$number"; done < "$(queue_at "$number" jobs)/next" 5<&- &
    workers+=($!)
done
check 'readers on all nodes share one partition' wait_for 30 has_lines 299
check_equal 'each job goes to one' "$(seq 2 300)" "$(sort -n done.*)"
only_held_is_left() { [ "$(awk '$1 == "jobs" { print $5 }' "$one/.groups/work/.lag")" = 1 ]; }
check 'their accepts are stored' wait_for 30 only_held_is_left
seq 301 1200 >> "$(mount_of "$near")/jobs/0"
wait_for 30 has_lines 400
member_kill "$leader"
check 'they go on when the leader is killed' wait_for 60 has_lines 1199
echo "$held" > done.held
echo ack >&5 2> ack.err || check 'a lost lock is named' grep -q 'lock was lost' "$(mount_of "$near")/.errors"
all_settled() { [ "$(cat "$(queue_at "$far" jobs)/0" 2> /dev/null)" = 1200 ]; }
check 'every job is settled' wait_for 60 all_settled
check_equal 'and none is lost' "$(seq 1200)" "$(sort -nu done.*)"
repeated_jobs() {
    sort -n done.* | uniq -d | awk '$1 > 1 && $1 <= 300'
}
check_empty 'no job whose accept was stored is done again' repeated_jobs
# A reader goes on while up to 100 of its accepts are being stored (CLAIMS_MAX). The held job may also come again.
twice=$(($(cat done.* | wc -l) - 1200))
check "at most 100 jobs of each reader are done twice ($twice)" test $twice -le $((3 * 100 + 1))
exec 5>&-
kill -KILL "${workers[@]}" 2> /dev/null
wait "${workers[@]}" 2> /dev/null
finish
