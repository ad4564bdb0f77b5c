#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A planned leader move loses no record with acks=1, also when the next leader hangs.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

leads() {
    [ "$(leader_of port 0)" = "$1" ]
}

moved_to() {
    check "$2: node $1 leads" wait_for 30 leads "$1"
    clients_work 100 "$2"
}

clients_build
cluster_open 3
cluster_start
make_placed port 1,2,3
# Without syncs the leader acknowledges long before its followers have a record.
echo replicated > "$(mount_of 1)/port/.config/topicfs.durability"
# journal.h: a retry may be on its way to the old leader when the client turns to the new one.
start_port_producer port 1 p1 unordered acks=1 linger.ms=0
start_port_producer port 1 p2 unordered acks=1 linger.ms=0
clients_work 100 'at the start'

echo drain > "$(mount_of 2)/.brokers/1/.ctl"
moved_to 2 'node 1 is drained'
placing 3 move port 0=2,3,1 # Or balancing may give the partition back to node 1, which the next move keeps.
echo undrain > "$(mount_of 2)/.brokers/1/.ctl"
placing 3 move port 0=3,1
moved_to 3 "the leader's replica is removed"
placing 3 move port 0=2,1
moved_to 2 "the leader's replica is moved"
placing 3 move port 0=2,1,3
check 'three replicas are in sync' wait_for 30 all_in_sync port 1 3
member_stop 2
moved_to 1 'node 2 stops'
member_start 2
moved_to 2 'balancing elects the first replica'

# The node that hangs is not the controller, or the move would only begin after an election.
if [ "$(settled controller)" = 1 ]; then hung=3 other=1; else hung=1 other=3; fi
placing 2 move port "0=2,$hung,$other"
member_pause "$hung"
clients_work 1 'while a follower hangs'
echo drain > "$(mount_of 2)/.brokers/2/.ctl"
moved_to "$other" 'the next replica hangs'
member_resume "$hung"

stop_producers
replicas_agree port 1
check_topic port 1
finish
