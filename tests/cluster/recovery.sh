#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that starts without a majority keeps its access rules, and goes on when the majority returns. Two survivors of five
# nodes are recovered by one command. Two survivors that are recovered apart never join each other.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

reads() {
    [ "$(timeout 10 cat "$1")" = "$2" ]
}

sees_topic() {
    kcat -L -b "$(address_of 1)" | grep -q "topic \"$1\""
}

node_1_leads() {
    kcat -L -b "$(address_of 1)" | grep -q 'leader 1,'
}

has_logged() {
    grep -q "event=$2" "$TEST_DIR/$1/node.log"
}

is_whole() {
    local health
    health=$(cat "$(mount_of "$1")/.health") && [[ $health != *'recovered apart'* ]]
}

lists_nodes() {
    [ "$(timeout 10 ls "$(mount_of "$1")/.brokers" | xargs)" = "$2" ]
}

cluster_open 5
cluster_start num.partitions=5 default.replication.factor=5 min.insync.replicas=2 allow.everyone.if.no.acl.found=true \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
one=$(mount_of 1)
two=$(mount_of 2)
mkdir "$one/orders" "$one/secret"
check 'five replicas in sync' wait_for 30 isr_is_full orders 0 5
seq 10 >> "$one/orders/0"
check 'a rule hides a topic' wait_for 20 append_line "$one/.acls" 'TOPIC LITERAL secret DENY ALL * User:ANONYMOUS'
check 'node 1 has the records' wait_for 10 reads "$one/orders/0" "$(seq 10)"

check 'and leads a partition' wait_for 20 node_1_leads
for number in 3 4 5; do member_kill "$number"; done
member_stop 1
member_start 1
check 'without a majority clients see an open topic' sees_topic orders
check_not 'and not the hidden one' sees_topic secret
check_not 'it claims no leadership' node_1_leads
exec 5< "$one/orders/0"
member_start 3
check 'with the majority back writes go on' wait_for 60 append_line "$one/orders/0" 11
# Nodes 2 and 3 can acknowledge the record before node 1 is in sync again.
check 'node 1 gets the record' wait_for 20 reads "$one/orders/0" "$(seq 11)"
check_equal 'a file that was open all along is read' "$(seq 11)" "$(timeout 10 cat <&5)"
exec 5<&-

# Node 1 misses a topic and records that node 2 has.
member_start 4
member_stop 1
check 'records are written without node 1' wait_for 60 append_line "$two/orders/0" 12
check 'node 2 has them' wait_for 10 reads "$two/orders/0" "$(seq 12)"
mkdir "$two/later"
check 'and a new topic' wait_for 30 append_line "$two/later/0" late
check 'whose record is on its disk' wait_for 10 grep -rqsa late "$TEST_DIR/2/data/later-0"
for number in 3 4; do member_kill "$number"; done
check 'node 2 finds that it has no majority' wait_for 30 grep -q '^no majority' "$two/.health"
check 'node 1 is recovered' member_recover 1
check 'the plan points out the newer metadata' grep -q 'node 2 .*NEWER METADATA' "$TEST_DIR/plan"
pid=$(pid_of 2)
member_start 1
check 'node 2 follows by itself' wait_for 30 has_logged 2 recovery_followed
check 'and takes writes' wait_for 30 append_line "$two/orders/0" 13
check 'in the same process' kill -0 "$pid"
check 'the records that only node 2 had are kept' wait_for 10 reads "$one/orders/0" "$(seq 13)"
check 'so are the files of the topic that node 1 never knew' grep -rqa late "$TEST_DIR"/2/data/later-0*
check 'the two are the cluster' lists_nodes 2 '1 2'
check_not 'the rule still holds' sees_topic secret

# A third node makes three voters again. Then each of two is recovered without the other.
rm -r "$TEST_DIR/3/data"
member_start 3
check 'an empty node gets replicas' wait_for 60 isr_is_full orders 0 3
for number in 1 2; do
    check "node $number knows of three voters" wait_for 30 has_voters "$number" 3
done
for number in 3 2 1; do member_kill "$number"; done
for number in 1 2; do check "node $number is recovered alone" member_recover "$number"; done
for number in 1 2; do member_start "$number"; done
check 'the second one reports the split' wait_for 20 has_logged 2 recovered_apart
for number in 1 2; do
    check "node $number takes a write" wait_for 30 append_line "$(mount_of "$number")/orders/0" "only $number"
    check 'its health tells of the split' \
        wait_for 20 grep -q "^recovered apart: .* $(address_of $((3 - number))) " "$(mount_of "$number")/.health"
    check 'alone' lists_nodes "$number" "$number"
done
check 'node 1 has its own record only' reads "$one/orders/0" "$(seq 13; echo only 1)"
member_kill 2
check 'the line goes with the other node' wait_for 20 is_whole 1
rm -r "$TEST_DIR/4/data"
member_start 4
check 'an empty node joins after the second recovery too' wait_for 60 isr_is_full orders 0 2
finish
