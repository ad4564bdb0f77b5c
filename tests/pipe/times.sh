#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Totals are whole although a file is unsorted or a clock is wrong, or else the worker says why they are not.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
counts() { jq -r '"\(.start[11:16])=\(.count)\(if .partial then "?" else "" end)"' "$MOUNT/$1/0" | xargs; }
# at TOPIC/PARTITION HH:MM...
at() { printf '{"at":"2025-03-01T%s:00Z"}\n' "${@:2}" >> "$MOUNT/$1"; }
says() { "${@:2}" 2> said && grep -e "$1" said; }
by_field=(--by all --time .payload.at --count)

# ---- an unsorted file ----
topic file 2
at file/0 12:10 09:10 10:50
at file/1 11:30 10:25
hours=(file hours "${by_field[@]}" --window 1h)
visits=(file visits "${by_field[@]}" --expire 30m --unsorted --dead bad)
check_error 'the stop at a late record proposes --unsorted' 'begin again with --unsorted' pipe "${hours[@]/hours/short}"
check_error 'and tells how to begin again' 'topicfs pipes reset file:short short short.open' pipe "${hours[@]/hours/short}"
check_error '--unsorted takes no --idle' 'takes no --idle' pipe "${hours[@]}" --unsorted --idle 1s
check 'it holds all windows' says '4 windows are still open in hours.open, until you add --close' pipe "${hours[@]}" --unsorted
echo '{}' >> "$MOUNT/file/1"
check 'and all records of sessions' says '5 records are held for --unsorted' pipe "${visits[@]}"
at file/1 09:55 09:30
check 'a later run takes older records' pipe "${hours[@]}" --unsorted --close --skip 1@2
check_equal 'and gives the whole counts' '09:00=3 10:00=2 11:00=1 12:00=1' "$(counts hours)"
check 'the sessions close' pipe "${visits[@]}" --close
check_equal 'as if the file were sorted, and a bad record is set aside once' '09:10=5 11:30=1 12:10=1 {}' "$(counts visits) $(values bad)"
at file/0 10:00
check_error 'a closed window stays closed' 'An earlier run has closed' pipe "${hours[@]}" --unsorted
topic plans
printf '{"at":"%s-01-01T00:00:00Z"}\n' 2999 2025 >> "$MOUNT/plans/0"
pipe plans planned "${by_field[@]}" --window 1h --unsorted --close
check_equal 'a time in the future counts' '00:00=1 00:00=1' "$(counts planned)"
finish
