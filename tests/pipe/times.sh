#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Totals are whole although a file is unsorted or a clock is wrong, or else the worker says why they are not.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"
. "$source_root/tests/delete_records.bash"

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
check 'which works' "$TOPICFS" pipes reset -b "$BOOTSTRAP" file:short short short.open
check 'with that option' pipe "${hours[@]/hours/short}" --unsorted --close
check_equal 'and counts each record once' '09:00=1 10:00=2 11:00=1 12:00=1' "$(counts short)"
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

# ---- wrong clocks ----
# written TOPIC/PARTITION HH:MM[=HH:MM]...: a record with that timestamp, and with the same or another time in its field.
written() {
    local one
    for one in "${@:2}"; do
        printf '{"ts":"2025-03-01T%s:00Z","key":"k","payload":{"at":"2025-03-01T%s:00Z"}}\n' "${one%=*}" "${one#*=}"
    done >> "$MOUNT/${1%/*}/.parsed/${1#*/}"
}
lasting() { topic "$@" && echo -1 > "$MOUNT/$1/.config/retention.ms"; }
lasting fast 2
written fast/0 09:00 09:10=12:10
written fast/1 09:05
fast() { pipe fast fast.hours "${by_field[@]}" --window 1h "$@" && pipe fast fast.visits "${by_field[@]}" --expire 1h "$@"; }
check 'a clock is ahead' fast
written fast/0 09:11=12:11 09:12=12:12 09:20 10:10
written fast/1 09:30 10:20 11:15
check 'and the next worker does not believe it either' fast
check_equal 'sound records close the windows' '09:00=4 10:00=2' "$(counts fast.hours)"
fast --close
check_equal 'and all records count' '09:00=4 10:00=2 11:00=1 12:00=3, 09:00=10' "$(counts fast.hours), $(counts fast.visits)"

lasting due
written due/0 01:00=09:10 01:01=10:10 01:02=11:10
pipe due due.hours "${by_field[@]}" --window 1h
check_equal 'due dates close their windows' '09:00=1 10:00=1' "$(counts due.hours)"

topic loaded 2
at loaded/0 09:10
echo '{"at":"2026-03-01T08:15:00Z"}' >> "$MOUNT/loaded/0"
at loaded/0 09:20 10:20
at loaded/1 09:15 10:15 11:15
check 'a mistyped year makes no row of a file late' pipe loaded loaded.hours "${by_field[@]}" --window 1h --close
check_equal 'and counts' '09:00=3 10:00=2 11:00=1 08:00=1' "$(counts loaded.hours)"

# ---- a writer that is in the middle of a transaction ----
topic moving 2
moving=(moving moving.hours "${by_field[@]}" --window 1h)
line() { jq -nc --arg at "2025-03-01T$2:00Z" "{topic: \"moving\", partition: $1, payload: ({\$at} | tojson)}"; }
has_open_record() { kcat -C -eq -b "$BOOTSTRAP" -t moving -X isolation.level=read_uncommitted | grep -q 11:10; }
at moving/0 09:10
exec 3> "$MOUNT/.tx"
line 0 11:10 >&3
wait_for 30 has_open_record
worker_start "${moving[@]}" --until-end 3>&-
check 'a pipe with --until-end reaches the transaction' wait_for 30 test -e "$MOUNT/moving.hours.open/.keys/all@2025-03-01T09:00:00Z"
{ line 1 09:20 && echo commit; } >&3
exec 3>&-
check 'and ends' wait "$WORKER"
check_equal 'with the records that came behind its ends, but are earlier' '09:00=2' "$(counts moving.hours)"

# ---- dead letters ----
lasting sales
sales=(sales sales.hours --by all --window 1h --count --dead sales.bad)
written sales/0 09:10 10:10 09:20
pipe "${sales[@]}"
copy_back() { pipe sales.bad sales --view json -- cat; }
copy_back && pipe "${sales[@]}" && copy_back && pipe "${sales[@]}"
check_equal 'a late letter that is copied back is late again, and closes nothing' '3 09:00=1' "$(wc -l < "$MOUNT/sales.bad/0") $(counts sales.hours)"
pipe sales again --by all --window 1h --count --unsorted --close --skip 0@2 --skip 0@3
check_equal 'in an open window it counts at its own time' '09:00=2 10:00=1' "$(counts again)"
pipe sales.bad failures --by all --window 1d --count --close
check_equal 'but in the dead letter topic at the time of its failure' true "$(jq -s 'all(.start > "2026")' "$MOUNT/failures/0")"
jq -c 'select(.offset == 0) | .headers |= .[:12]' "$MOUNT/sales.bad/.json/0" >> "$MOUNT/sales/.json/0"
check_error 'a letter without its time is refused' 'has lost its time' pipe "${sales[@]:0:7}"

# ---- a first window that is not whole ----
lasting log
written log/0 09:10 09:50 10:10 10:30 11:20 12:40
log() { pipe log "$1" --by all --count "${@:2}"; }
check '--from says that a window is partial' says 'starts before 2025-03-01T09:30:00Z' log cut --window 1h --from 2025-03-01T09:30:00Z --close
check_equal 'and so does its result' '09:00=1? 10:00=2 11:00=1 12:00=1' "$(counts cut)"
log whole --window 1h --from 2025-03-01T10:00:00Z --close
check_equal 'but not at the start of a window' '10:00=2 11:00=1 12:00=1' "$(counts whole)"
log visited --expire 30m --from 2025-03-01T10:00:00Z --close
check_equal 'a session may have begun before' '10:10=2? 11:20=1 12:40=1' "$(counts visited)"
log gap --window 1h
log latest --window 1h --from end
written log/0 12:50 13:10 13:20 14:10
log latest --window 1h --close
check_equal 'a later worker knows where the group began' '12:00=1? 13:00=2 14:00=1' "$(counts latest)"
delete_records "$BOOTSTRAP" log 8
log gap --window 1h --skip 0@6
log gap --window 1h --close
check_equal 'the windows on both sides of a gap are partial' '09:00=2 10:00=2 11:00=1 12:00=1? 13:00=1? 14:00=1' "$(counts gap)"
log rest --window 1h --close
check_equal 'and so is the first one behind deleted records' '13:00=1? 14:00=1' "$(counts rest)"
finish
