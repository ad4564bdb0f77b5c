#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While a node runs 0.4.0, acks pass between the others, and one for a claim of the old node is refused with its reason.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/web/cluster.bash"
release=11230b2b . "$source_root/tests/released.sh"

TOPICFS=$TOPICFS_OLD start_http_cluster
for node in 1 2; do
    member_stop $node
    member_start $node
    await_http $node
done
make_placed jobs 1,2,3
make_queue crew
queue=.groups/crew/jobs
at 3 post jobs/0 one
check_equal 'a new node reads what the old one has stored' one "$(at 2 get jobs/0)"
check_status 'the old node refuses a batch' '400 unknown parameter' at 3 post "$queue/claim?max=1" ''
line=$(at 1 post "$queue/claim?wait=50" '')
check_status 'and the ack of a claim elsewhere' '410 no reader of claim' at 3 post $queue/ack "$line"
check 'which the other new node takes' at 2 post $queue/ack "$line"

at 3 post $queue/claim '' > claimed 2> /dev/null &
at 3 post jobs/0 two
wait_for 30 grep -q two claimed
check_status 'a new node names the old one' '410 node 3 may hold the claim, but its release' at 1 post $queue/ack 0:1
check_status 'a delay for that claim is refused too' 410 at 1 post $queue/ack 'release 1h 0:1'
check 'where the ack works' at 3 post $queue/ack 0:1

make_placed old 3
make_placed new 1
for topic in old new; do at 1 post $topic/0 'one\ntwo\n'; done
line=$(at 1 post '.groups/crew/old/claim?wait=50' '')
check_status 'an old leader takes no delay' '400 cannot delay' at 2 post .groups/crew/old/ack "release 1h $line"
check 'and the record is still held' at 2 post .groups/crew/old/ack "$line"
line=$(at 1 post '.groups/crew/new/claim?wait=50' '')
check_status 'a delay behind the line is refused through another node' '400 right after release' \
    at 2 post .groups/crew/new/ack "release $line 1h"
check 'a new leader takes one through another node' at 2 post .groups/crew/new/ack "release 1h $line"
check_equal 'and the next record passes' $'0:1\ttwo' "$(at 2 post '.groups/crew/new/claim?wait=50' '')"
check 'a note that ends like a delay is ignored' at 1 post .groups/crew/new/ack 'release 0:1\tfailed after 1h'
finish
