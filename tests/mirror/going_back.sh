#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A chain of three sites: loops are refused, a forced switch names its losses, and a new mirror goes back.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

settings=(offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1)
for site in east west north; do site_start $site "${settings[@]}"; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount north=$TEST_DIR/north/mount
mkdir "$east"/{orders,paid,drill}
seq 3 >> "$east/orders/0"
echo rare >> "$east/drill/0"

check 'west mirrors east' at west mirror start east
check 'and north mirrors west' at north mirror start west --topics orders
check 'records pass along the chain' wait_for 15 holds "$north/orders/0" '1 2 3'
check 'west has compared every partition' wait_for 15 says west '^lag: +0 records'
check 'and copied the offsets' wait_for 15 says west '^groups: '
for site in east west north; do
    check_error "east cannot mirror $site" 'would be a loop' at east mirror start $site
done
check_empty 'and has no mirror' at east mirror list
check_error 'two mirrors cannot have one topic' 'the mirror west already has' at north mirror start east --topics orders

mkdir "$west/own"
check 'both directions work for different topics' at east mirror start west
check 'a drill opens one topic' at west mirror switch east --topics drill --without-source
check 'the mirror in the other direction notices' wait_for 15 says east 'topic drill is skipped: the source has switched'
check 'it is started again' at east mirror start west
check_error 'a topic that is written rarely is a doubt' 'doubt writes: topic drill' at east mirror start west --topics own,drill
check 'and leaves the live topic open' append_line "$east/drill/0" live
# The read is the writer's pace: it ends when the pipe is closed.
exec 6> >(while read -r -t 0.1 || [ $? -gt 128 ]; do echo tick >> "$east/drill/0" || exit 1; done)
writer=$!
check_error 'no start takes over a topic that is being written' 'drill/0 is still written here' at east mirror start west --topics own,drill
exec 6>&-
check 'and its producer is not disturbed' wait $writer
check 'it pauses' at east mirror pause west
rmdir "$east/own" "$west/own"
check 'and can be removed without its topics' at east mirror remove west

exec 5> "$east/.tx"
echo '{"topic":"paid","payload":"torn"}' >&5
check 'an open transaction is copied' wait_for 15 says west '^paid +0 copying +1 ' east --partitions
check 'the copy falls behind' at west mirror pause east
echo commit >&5
exec 5>&-
echo lost >> "$east/orders/0"
kill -STOP "${site_pid[east]}"
check 'a switch without the source does not wait for it' at west mirror switch east --without-source
check 'and the topics take records' append_line "$west/orders/0" 4
check_error 'no planned switch calls that exact' 'already switched without' at west mirror switch east
site_kill east
site_kill west
site_start west "${settings[@]}"
says west '^state: +switched'
for line in 'missing: +orders/0: records written after 2.*Z may be missing, from offset 3' 'torn: +paid/0: .* aborted: producer' \
    'torn: +a transaction that ended on the source after 2' 'missing: +group offsets .* s old at the switch'; do
    check "after a restart the status says $line" grep -Eq "^$line" "$TEST_DIR/status"
done
check 'the chain goes on' wait_for 30 holds "$north/orders/0" '1 2 3 4'

site_start east "${settings[@]}"
check 'the source that is back tells the loss' wait_for 30 says west 'orders/0: 1 late record on the source from offset 3'
check_error 'a record since the drill is a doubt' 'doubt writes: topic drill' at east mirror start west
check 'east mirrors west' at east mirror start west --accept writes
check_error 'and closes its topics' 'Read-only' append_line "$east/orders/0" no
check_error 'a record that west lacks forbids the switch' 'orders/0 is stopped' at east mirror switch west
check 'and is kept' holds "$east/orders/0" '1 2 3 lost'
check 'until a rewind' at east mirror rewind west --topics '*'
check 'east switches' at east mirror switch west
check 'with the records of west' holds "$east/orders/0" '1 2 3 4'
check 'and drops its mirror' at east mirror remove west
echo 5 >> "$east/orders/0"
check 'west takes none of this for late writes' wait_for 15 at west mirror status --check
check_error 'the older topic never replaces the newer' 'doubt switch: topic orders is switched to this' at east mirror start west
check 'west stands by again' at west mirror start east
check 'for the whole chain' wait_for 30 holds "$north/orders/0" '1 2 3 4 5'
finish
