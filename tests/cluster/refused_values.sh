#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Without a controller nothing can be changed, and echo says so: a shell never sees an error of close(2).
# shellcheck disable=SC2034,SC2317 # The harness reads variables and calls functions.
# shellcheck source=/dev/null
. "$(dirname "$0")/../harness.sh"
# shellcheck source=/dev/null
. "$(dirname "$0")/cluster.sh"

cluster_open 3
node_options=(-o timeo=1) # Tests timeo: without a controller a change fails after it.
cluster_start authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
one=$(mount_of 1)
say() { echo "$2" > "$one/$1"; }
say_unended() { printf %s "$2" > "$one/$1"; }
has_topic() { mkdir -p "$one/orders" 2> /dev/null; }
has_rule() { say .acls 'TOPIC LITERAL orders ALLOW READ * User:ann' 2> /dev/null && grep -q ann "$one/.acls"; }
check 'a topic is made' wait_for 30 has_topic
check 'and a rule' wait_for 30 has_rule

reasons() { grep -c 'no controller, so nothing was changed' "$one/.errors"; }
before=$(reasons) # An attempt above may have met an election.
member_kill 2
member_kill 3
check_error 'a write fails before the node has noticed that' 'timed out' say_unended .users/ann/password secret
check 'node 1 has no controller' wait_for 30 grep -qx -- -1 "$one/.cluster/controller"
while read -r file value; do
    check_error "echo into $file fails" 'timed out' say "$file" "$value"
    check_error 'and so does printf' 'timed out' say_unended "$file" "$value"
done << 'VALUES'
.acls TOPIC LITERAL orders DENY READ * User:ann
.users/ann/password secret
.users/ann/quota producer_byte_rate=1000
.brokers/1/.ctl drain
orders/.config/retention.ms 7d
orders/.config/partitions 2
orders/.config/replication.factor 1
VALUES
check_error 'even a full buffer fails' 'timed out' say_unended .users/ann/password "$(printf %1024s secret)"
check_equal 'each with the reason' 16 $(($(reasons) - before))
finish
