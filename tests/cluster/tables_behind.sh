#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .keys and .parquet never answer from a replica that lacks acknowledged records, and they drop what a setback has lost.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

put() { printf 'k\t%s\n' "$2" >> "$(mount_of "$1")/t/.kv/0"; }
value_on() { cat "$(mount_of "$1")/t/.keys/k"; }
rows_on() { query "$(mount_of "$1")/t" 'count(*), max(_text::int)'; }
isr_is() { [ "$(isr_of t 0)" = "$1" ]; }

cluster_open 3
cluster_start min.insync.replicas=1 replica.lag.time.max.ms=2000 # Tests replica.lag.time.max.ms: a replica leaves the ISR.
make_placed t 1,2
two=$(mount_of 2) short=
for round in {10..29}; do
    put 1 "$round"
    names=("$two"/t/.parquet/*)
    [[ ${names[-1]} =~ -0*$((round - 10))-[0-9a-f]+-[0-9a-f]+\.prov ]] || short+=" $round"
done
check_equal 'a follower lists an acknowledged record at once' '' "$short"
check_equal 'and has its key' 29 "$(value_on 2)"

cut_between 2 1
put 1 30
value_on 2 > "$TEST_DIR/value" 2>&1 &
asker=$!
check_error 'a query fails on a replica that is out of sync' 'timed out' rows_on 2
check_not 'and so does a look-up' wait $asker
for name in keys parquet; do check ".errors says why for .$name" grep -q "\.$name.*use another node" "$two/.errors"; done
member_stop 2
heal 2
put 1 31
member_start 2
check_equal 'both wait for a replica that catches up' '31 22,31' "$(value_on 2) $(rows_on 2)"

echo true > "$two/t/.config/unclean.leader.election.enable"
member_stop 2
put 1 98
for node in 1 3; do check_equal "node $node shows a record that one replica has" '98 23,98' "$(value_on $node) $(rows_on $node)"; done
member_kill 1
member_start 2
check 'the other replica is elected' wait_for 60 isr_is 2
put 2 32
member_start 1
for node in 1 2 3; do check_equal "node $node shows the record that has its offset now" '32 23,32' "$(value_on $node) $(rows_on $node)"; done
finish
