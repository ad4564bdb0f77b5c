#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No host without the token joins containers that enforce access rules. A cluster of release abed9fd9 gets its token
# node by node, with the step of releases.md.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/kafka_keys.sh"
release=abed9fd9 . "$(dirname "$0")/../released.sh"

both=broker,controller
rules_on=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer

# needs_token NODE ROLES [KEY=VALUE...]
needs_token() {
    : > "$TEST_DIR/$1/node.log"
    kafka_launch "$@"
    wait_for 30 member_ended "$1" && has_reported "$1" 'needs a token.*KAFKA_TOPICFS_TOKEN_FILE'
}
# The newcomer lacks the rules too, so nothing in its own settings stops it.
newcomer_stays_out() {
    : > "$TEST_DIR/4/node.log"
    kafka_launch 4 broker authorizer.class.name=
    wait_for 20 has_reported 4 'node_not_reached.*node1:9093' && [ ! -e "$(mount_of 1)/.brokers/3" ]
    local status=$?
    wipe 4
    return "$status"
}
start() { kafka_launch "$@" && { member_await "$1" || finish; }; }
# roll SETTING...
roll() {
    local number
    for number in 1 2 3; do
        member_stop $number
        start $number $both "$@"
        check "node $number returns" wait_for 30 isr_is_full pay 0 3
        check 'and takes a record' append_line "$(mount_of $number)/pay/0" record
    done
}

cluster_open 4
name_known 1 2 3 4

cluster_settings=(controller.quorum.voters=0@node1:9093 "$rules_on")
start 1 $both
check 'a single container with rules needs no token' mkdir "$(mount_of 1)/pay"
check 'but nobody joins it' newcomer_stays_out
member_stop 1
start 1 $both super.users=User:ANONYMOUS
start 4 broker super.users=User:ANONYMOUS
check 'unless a client without a login may do everything too' test -e "$(mount_of 1)/.brokers/3"
member_stop 4
check 'and may come from other hosts' needs_token 4 broker super.users=User:ANONYMOUS topicfs.insecure=false
cluster_settings=(controller.quorum.voters=0@node1:9093)
check 'a node that enforces without the key needs the token' needs_token 4 broker
rm -r "$TEST_DIR/4/data"
member_stop 1
check 'so does the first node, now that it has a member' needs_token 1 $both "$rules_on"
rm -r "$TEST_DIR/1/data"

cluster_settings=("controller.quorum.voters=0@node1:9093,1@node2:9093,2@node3:9093" "$rules_on")
for number in 1 2 3; do TOPICFS=$TOPICFS_OLD kafka_launch $number $both; done
for number in 1 2 3; do member_await $number || finish; done
mkdir "$(mount_of 1)/pay"
member_stop 1
check 'an upgraded node without a token refuses to start' needs_token 1 $both
TOPICFS=$TOPICFS_OLD start 1 $both

echo 'topicfs nodes without a token' > "$TEST_DIR/token.retiring"
TOPICFS=$TOPICFS_OLD roll "topicfs.token.file=$TEST_DIR/token"
rm "$TEST_DIR/token.retiring"
roll "topicfs.token.file=$TEST_DIR/token"
check 'nobody joins without the token' newcomer_stays_out
finish
