#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Groups and queues on a mount without a node: beside kcat, under access rules, and with a coordinator that is killed.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$(dirname "$0")/mounts.bash"
# shellcheck source=tests/foreign/groups.bash
. "$(dirname "$0")/groups.bash"
needs kcat

settings=(num.partitions=1 offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1
    group.initial.rebalance.delay.ms=0 topicfs.insecure=true allow.everyone.if.no.acl.found=true
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
start_node "${settings[@]}"
mount_remote afar "$BOOTSTRAP" -o write
mount_remote compat "$BOOTSTRAP" -o write,compat
mount_remote ro "$BOOTSTRAP"
afar=$TEST_DIR/afar compat=$TEST_DIR/compat ro=$TEST_DIR/ro

for kind in afar compat; do
    check_offsets "$TEST_DIR/$kind" "$kind-offsets"
    check_workers "$TEST_DIR/$kind" "$kind-workers"
    check_queue "$TEST_DIR/$kind" "$kind-queue"
    check_delay "$TEST_DIR/$kind" "$kind-delay"
done

# ---- a read-only mount has not seen the topic before ----
group=.groups/afar-workers
check_equal 'a read-only mount shows the lag' "$(cat "$MOUNT/$group/.lag")" "$(cat "$ro/$group/.lag")"
check_equal 'and the topics of a group' compat-workers "$(ls "$ro/.groups/compat-workers")"
check_error 'it joins no group' 'Read-only' head -n 1 "$ro/$group/afar-workers/take"
check_error 'and commits nothing' 'Read-only' append_line "$ro/$group/afar-workers/0" 0

# ---- rights ----
echo 'GROUP LITERAL afar-workers ALLOW DESCRIBE * User:ANONYMOUS' > "$MOUNT/.acls"
echo 'GROUP LITERAL compat-workers ALLOW ALL * User:ann' > "$MOUNT/.acls"
check_error 'a reader needs READ on the group' 'Permission denied' within head -n 1 "$afar/$group/afar-workers/take"
check 'which .errors names' grep -q 'READ on the group afar-workers' "$afar/.errors"
check_error 'a commit is refused at the write, since shells ignore close' 'Permission denied' \
    append_line "$afar/$group/afar-workers/0" 0
check_error 'and so is none' 'Permission denied' append_line "$afar/$group/afar-workers/0" none
check_error 'a look needs DESCRIBE' 'Permission denied' cat "$afar/.groups/compat-workers/.lag"
check 'which .errors names too' grep -q 'DESCRIBE on the group compat-workers' "$afar/.errors"

# ---- two workers on one mount beside kcat, which also reads a topic that the mount has not seen ----
mkdir "$MOUNT/jobs" "$MOUNT/other" "$compat/.groups/"{team,queue}
touch "$MOUNT/jobs/"{1,2}
echo other >> "$MOUNT/other/0"
make_plain_queue "$compat/.groups/queue"
team=$compat/.groups/team got=$TEST_DIR/got readers=()
for name in one two; do
    cat "$team/jobs/take" > "$got.$name" &
    readers+=($!)
done
cat "$compat/.groups/queue/jobs/next" > "$TEST_DIR/queued" &
readers+=($!)
wait_for 20 eval "[ \"\$(wc -l < $team/.members)\" = 3 ]"
kcat -b "$BOOTSTRAP" -G team -u -q -X auto.offset.reset=earliest -X heartbeat.interval.ms=100 -X fetch.wait.max.ms=50 \
    jobs other > "$got.kcat" &
kcat_pid=$!
check 'a worker that leads the group assigns that topic too' wait_for 30 has_line other "$got.kcat"
jobs_add() { for number in 0 1 2; do echo "$1$number" >> "$MOUNT/jobs/$number"; done; }
all_got() { [ "$(cat "${@:2}" | grep -v other | sort | joined_lines)" = "$1" ]; }
jobs_add a
check 'each record goes to one member' wait_for 20 all_got 'a0 a1 a2' "$got".*
check_equal 'and each member has a partition' '1 1 1' "$(grep -hc '^a' "$got".* | joined_lines)"
kill "$kcat_pid"
wait "$kcat_pid"
check 'the workers take over when kcat leaves' wait_for 20 state_is "$team" Stable 2

# ---- the coordinator is killed ----
check 'the queue has them too' wait_for 20 eval "[ \"\$(cat $MOUNT/.groups/queue/jobs/[012] | joined_lines)\" = '1 1 1' ]"
kill_node
start_node "${settings[@]}"
jobs_add b
check 'the workers go on without a gap or a double' wait_for 40 all_got 'a0 a1 a2 b0 b1 b2' "$got".*
check 'and so does the queue' wait_for 40 all_got 'a0 a1 a2 b0 b1 b2' "$TEST_DIR/queued"
touch "$compat/jobs/3"
echo c3 >> "$MOUNT/jobs/3"
check 'a new partition gets a worker' wait_for 40 has_line c3 "$got.one" "$got.two"

mount_remote short "$BOOTSTRAP" -o write,timeo=3 # Tests timeo: its one ack has to fail.
exec 7<> "$TEST_DIR/short/.groups/afar-offsets/afar-offsets/next"
read -r _ <&7
kill_node
check_error 'without a coordinator ack fails within timeo' 'timed out' eval 'echo ack >&7'
check 'and .errors names the address' grep -q "next.*$BOOTSTRAP" "$TEST_DIR/short/.errors"
exec 7<&-
kill "${readers[@]}"
wait "${readers[@]}"
pass 'readers that wait can be killed'
start_node "${settings[@]}" # The members try to leave their groups.
for name in afar compat ro short; do unmount_remote $name; done
finish
