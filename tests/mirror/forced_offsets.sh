#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A switch without the source skips no work: offsets wait for the results, and the start of the log stands in for none.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

settings=(offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 share.coordinator.state.topic.num.partitions=1)
for site in east west; do site_start $site "${settings[@]}"; done
east=$TEST_DIR/east/mount west=$TEST_DIR/west/mount
# offsets SITE PATH...
offsets() { "$TOPICFS" files -b "${site_address[$1]}" cat "${@:2}" | xargs; }
are() { [ "$(offsets "$2" "${@:3}" 2> /dev/null)" = "$1" ]; }
commit() { printf '{"group":"%s","topic":"in","partition":0,"offset":%d}\ncommit\n' "$2" "$3" > "$TEST_DIR/$1/mount/.tx"; }
take() { for _ in $(seq "$3"); do head -n 1 "$TEST_DIR/$1/mount/.groups/$2/in/take"; done | tail -n 1; }
share() { mkdir "$east/.groups/$1" && make_plain_queue "$east/.groups/$1"; }

mkdir "$east"/{in,out}
seq 10 >> "$east/in/0"
share queue
commit east job 3
check_equal 'the groups begin on east' 2 "$(take east queue 2)"
check 'west stands by' at west mirror start east
check 'and gets their offsets' wait_for 20 are '3 2' west .groups/{job,queue}/in/0

# This result is as good as one whose marker has not been copied yet.
exec 5> "$east/.tx"
echo '{"topic":"out","payload":"result"}' >&5
check 'a transaction is open in the copy' wait_for 15 says west '^out +0 copying +1 ' east --partitions
commit east job 8
share late_queue
check_equal 'the groups go on' '4 1' "$(take east queue 2) $(take east late_queue 1)"
commit east late 5
check 'new groups get the start of the log' wait_for 20 are '0 0' west .groups/{late,late_queue}/in/0
check 'the status says why' wait_for 15 says west 'offsets .* are held back.* out/0 has an open transaction'
touch "$east/in/1" && echo unread >> "$east/in/1"
check 'a new partition is copied' wait_for 20 holds "$west/in/1" unread

check 'the copy falls behind' at west mirror pause east
echo commit >&5
exec 5>&-
site_kill east
site_kill west
site_start west "${settings[@]}"
at west mirror switch east --without-source > "$TEST_DIR/said"
check_equal 'after a restart west switches without it' 0 $?
check_equal 'the groups keep their safe offsets' '3 2 0 0' "$(offsets west .groups/{job,queue,late,late_queue}/in/0)"
check_equal 'and begin the new partition at its start' '0 0' "$(offsets west .groups/{job,queue}/in/1)"
check 'the output says so' grep -Eq '^repeated: +in: 4 groups begin at the start of the log.*late_queue' "$TEST_DIR/said"

# East has done more of the work, and loses those results in the rewind.
echo other >> "$west/out/0"
site_start east "${settings[@]}"
check 'east goes back' at east mirror start west
check 'its own offsets stay while its results do' are '8 4' east .groups/{job,queue}/in/0
check 'it rewinds' at east mirror rewind west --topics '*'
check 'and switches' at east mirror switch west
check_equal 'no group counts as having read further there' '3 2 0 0' "$(offsets east .groups/{job,queue,late,late_queue}/in/0)"
finish
