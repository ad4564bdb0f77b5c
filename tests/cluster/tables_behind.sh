#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .keys and .parquet do not answer from a replica that is behind, and they drop what a setback has lost.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

put() { printf 'k\t%s\n' "$2" >> "$(mount_of "$1")/t/.kv/0"; }
value_on() { cat "$(mount_of "$1")/t/.keys/k"; }
rows_on() { query "$(mount_of "$1")/t" 'count(*), max(_text::int)'; }
isr_is() { kcat -L -b "$(address_of "$follower")" -t t | grep -q "isrs: $1\$"; }

cluster_open 3
# Node 1 is the only voter. Otherwise an election could put the controller behind the cut, and the follower would hear nothing.
cluster_list=''
cluster_settings=("controller.quorum.voters=1@$(address_of 1)" min.insync.replicas=1)
cluster_settings+=(replica.lag.time.max.ms=2000) # Tests replica.lag.time.max.ms: a replica leaves the ISR.
start() { member_start "$1" "node.id=$1" "listeners=PLAINTEXT://$(address_of "$1")" "process.roles=${2:-broker}" || finish; }
leader=2 follower=3
start 1 broker,controller
start $leader
start $follower
make_placed t $leader,$follower
near=$(mount_of $follower) short=
for round in {10..29}; do
    put $leader "$round"
    names=("$near"/t/.parquet/*)
    [[ ${names[-1]} =~ -0*$((round - 10))-[0-9a-f]+-[0-9a-f]+\.prov ]] || short+=" $round"
done
check_empty 'a follower lists an acknowledged record at once' printf %s "$short"
check_equal 'and has its key' 29 "$(value_on $follower)"

cut_between $follower $leader
put $leader 30
check 'a follower hears that it is out of sync' wait_for 10 isr_is $leader
kcat -L -b "$(address_of $follower)" -t t 2>&1 | tail -n 1 | sed 's/^/# /'
value_on $follower > "$TEST_DIR/value" 2>&1 &
asker=$!
check_error 'a query fails on a replica that is out of sync' 'timed out' rows_on $follower
check_not 'and so does a look-up' wait $asker
for name in keys parquet; do check ".errors says why for .$name" grep -q "\.$name.*leader" "$near/.errors"; done
member_stop $follower
heal $follower
put $leader 31
start $follower
check_equal 'both wait for a replica that catches up' '31 22,31' "$(value_on $follower) $(rows_on $follower)"

echo true > "$near/t/.config/unclean.leader.election.enable"
member_stop $follower
put $leader 98
for node in $leader 1; do check_equal "node $node shows a record that one replica has" '98 23,98' "$(value_on "$node") $(rows_on "$node")"; done
member_kill $leader
start $follower
check 'the other replica is elected' wait_for 60 isr_is $follower
put $follower 32
start $leader
for node in 1 2 3; do check_equal "node $node shows the record that has its offset now" '32 23,32' "$(value_on "$node") $(rows_on "$node")"; done
finish
