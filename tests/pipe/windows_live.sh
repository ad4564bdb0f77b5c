#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A running merged pipe waits for open transactions, finds new partitions, has a standby, and closes windows when idle.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic a 2
topic b
# A value is the record's time, given here in seconds behind a full minute.
put() { echo $((1788256800 + $2)) >> "$MOUNT/$1"; }
has_counts() { [ "$(jq .count "$MOUNT/$1/0" 2> /dev/null | xargs)" = "$2" ]; }
line=(--by all --time .payload:s --window 1m --grace 0 --count)

exec 3> "$MOUNT/.tx"
echo '{"topic":"b","partition":0,"payload":"1788256801"}' >&3
has_open_record() { kcat -C -eq -b "$BOOTSTRAP" -t b -X isolation.level=read_uncommitted | grep -q .; }
check 'a transaction is open in one input' wait_for 30 has_open_record
put a/0 2
put a/0 61
worker_start a,b minutes "${line[@]}" 3>&-
first=$WORKER
check 'the worker waits for it' wait_for 40 grep -q 'open transaction at offset 0 of b/0' workers.log
echo commit >&3
exec 3>&-
check 'and counts its record, but waits for no empty partition' wait_for 20 has_counts minutes 2
check 'it says why a window stays open' wait_for 30 grep -q '1 window is still open.*--idle' workers.log

worker_start a copy -- cat
check 'a plain worker runs' wait_for 30 has_values copy '1788256802 1788256861'
check_error 'a merged one cannot join its group' 'in another way' pipe a copy --by all -- cat
check 'the plain worker stops' worker_stop "$WORKER"

worker_start a,b minutes "${line[@]}"
echo 3 > "$MOUNT/a/.config/partitions"
put a/2 62
put a/1 63
put b/0 121
check 'a record in a new partition is not late' wait_for 30 has_counts minutes '2 3'
kill -KILL "$first"
put a/0 181
check 'the other worker goes on' wait_for 60 has_counts minutes '2 3 1'
check 'and stops' worker_stop "$WORKER"

check '--until-end waits for --idle' pipe a,b minutes "${line[@]}" --idle 1s
check 'which closes the last window' has_counts minutes '2 3 1 1'
worker_start a,b minutes "${line[@]}" --idle 1s
put a/0 241
check 'a later window still takes old records, and closes too' wait_for 30 has_counts minutes '2 3 1 1 1'
check 'the worker stops' worker_stop "$WORKER"

topic clicks
worker_start clicks sessions --by all --expire 1s --grace 1s --idle 1s --count
echo click >> "$MOUNT/clicks/0"
check 'the wall clock releases a held record and ends its session' wait_for 30 has_counts sessions 1
check 'the worker stops' worker_stop "$WORKER"

# The outage lasts as long as --idle. The result's timestamp tells when the window has closed.
put a/0 301
worker_start a,b minutes "${line[@]}" --idle 10s
check 'a window is open' wait_for 30 test -e "$MOUNT/minutes.open/.keys/all@2026-09-01T10:05:00Z"
kill_node
has_passed() { ((EPOCHSECONDS >= $1)); }
wait_for 20 has_passed $((EPOCHSECONDS + 10))
back=$EPOCHSECONDS
start_node
check 'it closes after an outage' wait_for 60 has_counts minutes '2 3 1 1 1 1'
check 'which does not count as idleness' test "$(jq -s '.[-1].ts / 1000 | floor' "$MOUNT/minutes/.json/0")" -ge $((back + 10))
check 'the worker stops' worker_stop "$WORKER"
finish
