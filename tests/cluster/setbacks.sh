#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A log loses committed records, by a lost disk and by a recovery. No group skips the new records, and no schema id is given twice.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

# Registers a schema for the topic $2 through node $1, and prints its id.
register() {
    local subject
    subject=$(mount_of "$1")/.schemas/$2-value
    echo "{\"type\":\"record\",\"name\":\"$2\",\"fields\":[]}" > "$subject/new" && awk '$1 == 1 { print $2 }' "$subject/.versions"
}

# Takes $2 jobs through node $1, and prints them.
work() {
    local count job
    exec 5<> "$(mount_of "$1")/.groups/workers/jobs/next"
    for ((count = 0; count < $2; count++)); do
        read -r -t $((20 * PATIENCE)) job <&5 || break
        echo ack >&5 || break
        echo "$job"
    done
    exec 5<&-
}

# Prints $1 lines of the standard input.
lines() {
    local count line
    for ((count = 0; count < $1; count++)); do
        read -r -t $((20 * PATIENCE)) line || break
        echo "$line"
    done
}

has_no_leader() {
    local leader
    leader=$(leader_of "$1" 0) && [[ ! $leader =~ ^[0-9]+$ ]]
}

cluster_open 3
cluster_start
one=$(mount_of 1)
mkdir "$one/.groups/workers"
make_plain_queue "$one/.groups/workers"
make_placed jobs 3
make_placed _schemas 3
make_placed users 3
echo 1 > "$one/users/.keys/lost"
check_equal 'a key is in the index' lost "$(ls "$one/users/.keys")"
echo compact > "$one/_schemas/.config/cleanup.policy"
seq 20 >> "$one/jobs/0"
check_equal 'the partition is read' "$(seq 20)" "$(cat "$one/jobs/0")"
check_equal 'the queue does its jobs' "$(seq 20)" "$(work 1 20)"
check_equal 'the first schema has the id 1' 1 "$(register 1 first)"
mkdir "$one/.groups/idle" "$one/.groups/live"
echo 20 > "$one/.groups/idle/jobs/0"
exec 6< "$one/.groups/live/jobs/next"
check_equal 'a reader stays in its group' "$(seq 10)" "$(lines 10 <&6)"
exec 7< "$one/jobs/0" 8< "$one/jobs/.follow/all" 9< "$one/jobs/.follow/0"
cat <&7 > /dev/null

# ---- the only disk is lost ----
member_kill 3
rm -r "${TEST_DIR:?}/3/data"
for topic in jobs _schemas; do check "$topic has no leader" wait_for 30 has_no_leader "$topic"; done
member_start 3 6<&- 7<&- 8<&- 9<&-
new_id=$(sed -n 's/^node.id=//p' "$TEST_DIR/3/data/meta.properties")
for topic in jobs _schemas users; do
    echo true > "$one/$topic/.config/unclean.leader.election.enable"
    check "$topic starts empty" wait_for 30 is_known leader_of "$topic" 0
done
printf 'new\t1\n' >> "$one/users/.kv/0"
check_equal 'the keys are those of the new log, which is as long' new "$(ls "$one/users/.keys")"
seq 101 130 >> "$one/jobs/0"
check_equal 'the queue gets every new job, though the log has grown past its start offset' "$(seq 101 130)" "$(work 1 30)"
check 'the leader reports that' wait_for 5 grep -q 'event=share_start_moved.* first=0 last=19 ' "$TEST_DIR"/?/node.log
second=$(register 1 second)
check 'the lost schema ids are skipped' test "$second" -gt 100000
check_equal 'once, also for another node' $((second + 1)) "$(register 2 third)"
check_equal 'an offset without an epoch is moved' 0 "$(cat "$one/.groups/idle/jobs/0")"
check 'the coordinator reports that' wait_for 5 grep -q 'event=group_offset_moved.*idle.* from=20 to=0 ' "$TEST_DIR"/?/node.log
check_equal 'the reader gets what it had fetched, and then every new record' "$(seq 11 20; seq 101 130)" "$(lines 40 <&6)"
for file in 7 8 9; do
    check_error 'an open file that was behind lost records fails' 'Stale file handle' timeout 20 bash -c "cat <&$file"
done
exec 6<&- 7<&- 8<&- 9<&-
check_equal 'the text of the partition is that of the new log' "$(seq 101 130)" "$(cat "$one/jobs/0")"

# ---- a recovery on a node that has missed a registration ----
placing 1 move _schemas "0=1,2,$new_id"
check '_schemas gets three replicas' wait_for 30 isr_is_full _schemas 0 3
member_stop 3
check_equal 'a schema is registered without node 3' $((second + 2)) "$(register 1 fourth)"
member_kill 1
member_kill 2
check 'node 3 is recovered' member_recover 3
member_start 3
fifth=$(register 3 fifth)
check 'that id is not given again' test "$fifth" -gt $((second + 100001))
member_stop 3
member_start 3
check_equal 'a restart skips none' $((fifth + 1)) "$(register 3 sixth)"
member_stop 3
finish
