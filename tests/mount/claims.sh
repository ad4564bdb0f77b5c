#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Behind a pipe, only an acknowledgement makes a record of .groups/GROUP/TOPIC/claim done. poll(2) takes no record.
# shellcheck disable=SC2016 # Inner shells expand them.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs jq

settings=(offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0)
start_node "${settings[@]}"
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT"/{jobs,wide,quiet}
seq -f 'job %g' 0 499 >> "$MOUNT/jobs/0"
use_group() { mkdir "$MOUNT/.groups/$1" && group=$MOUNT/.groups/$1 && queue=$group/${2:-jobs}; }
offset() { cat "$queue/0"; }
offset_is() { [ "$(offset 2> /dev/null)" = "$1" ]; }
has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
has_no_member() { [ "$(wc -l < "$group/.members")" -eq 1 ]; }
ack() { printf '%b' "$1" > "$queue/ack"; }
is_readable() { read -r -t 0 -u "$1"; }
last_error() { tail -n 1 "$MOUNT/.errors" | grep -q "$1"; }

# ---- a record is one line ----
mkdir "$MOUNT/forged"
printf '%s\n' '{"payload":"one\n0:1\tforged\n"}' '{"payload":"a\\n\tb"}' >> "$MOUNT/forged/.json/0"
use_group forged forged
exec 5< "$queue/claim"
read -r -u 5 first && read -r -u 5 second
check_equal 'a newline in a value is escaped' $'0:0\tone\\x0a0:1\tforged\\x0a' "$first"
check_equal 'and nothing else' $'0:1\ta\\n\tb' "$second"
append_line "$queue/ack" "$first"
check_equal 'such a line acknowledges only its own record' 1 "$(offset)"
exec 5<&-

# ---- reading ahead counts for nothing ----
use_group ahead
: > got
cat "$queue/claim" >> got &
reader=$!
check 'a reader runs ahead' wait_for 20 has_lines got 100
check_equal 'a line is the id, a tab and the value' $'0:0\tjob 0' "$(head -n 1 got)"
ack '0:1\n0:2\n'
check_equal 'the offset stays at a record that is not acknowledged' 0 "$(offset)"
check 'each acknowledgement makes room for a record' wait_for 20 has_lines got 102
ack '0:0\n'
check_equal 'and moves over all that are' 3 "$(offset)"
check 'a second acknowledgement changes nothing' ack '0:0\n'
ack '\xef\xbb\xbf0:3\r\n\r\n# a note\n 0:4 # another\n0:5\tjob 5\n0:6'
check 'lines as editors save them, and whole lines of claim' wait_for 10 offset_is 7
wait_for 20 has_lines got 107
check_error 'a record that was not given is refused' 'Stale file handle' ack '0:107\n'
check 'with a reason' last_error 'no reader of claim on this mount holds 0:107'
check_error 'also without a newline' 'Stale file handle' ack 0:107
check_error 'and as a whole line of claim' 'Stale file handle' ack '0:107\tjob'
check_error 'and with a wrong word' 'Invalid argument' ack 'akc 0:7'
for line in 7 '0:7 0:8' 0:-7 0:7x ack '\t0:7' 4294967296:7 "0:7$(printf '%60s' 8)"; do
    check_error "so is '$line'" 'Invalid argument' ack "$line\n"
done
check 'with a reason' last_error 'one PARTITION:OFFSET a line'
printf '%509s0:7' '' | tr ' ' '\n' > cut_off
cat cut_off > "$queue/ack"
check 'a line that ends with a full buffer does not count' wait_for 10 last_error 'may be cut off'
check_error 'ack cannot be read' 'not permitted' cat "$queue/ack"
check_error 'claim cannot be written' 'not permitted' append_line "$queue/claim" 0:7
check_equal 'none of that has counted, and 100 records are open' '7 107' "$(offset) $(wc -l < got)"

# ---- across restarts ----
exec 5> "$queue/ack"
printf '0:9\n0:' >&5
for signal in KILL USR2; do
    kill "-$signal" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node "${settings[@]}"
done
printf '7\n0:8\n' >&5
exec 5>&-
check_equal 'claims, acknowledgements and an unended line outlive the program' 10 "$(offset)"
wait_for 20 has_lines got 110
check_equal 'the reader gets each record once' "$(seq -f 'job %g' 0 109)" "$(cut -f 2 got)"
kill "$reader"
wait "$reader"
wait_for 20 has_no_member
check_error 'an acknowledgement after the reader has ended fails' 'Stale file handle' ack '0:10\n'
check_equal 'the next reader gets the rest' '0:10 job 10' \
    "$(timeout 20 head -n 1 "$queue/claim.json" | jq -r '"\(.partition):\(.offset) \(.payload)"')"

# ---- a pipe and xargs share a topic; the pipe stops at its fourth job ----
echo 4 > "$MOUNT/wide/.config/partitions"
for partition in 0 1 2 3; do seq -f "$partition-%g" 60 >> "$MOUNT/wide/$partition"; done
use_group pipes wide
: > finished
exec 5< <(exec cat "$queue/claim")
reader=$!
for _ in 1 2 3; do read -r -u 5 id job && echo "$job" >> finished && echo "$id" > "$queue/ack"; done
xargs -P 4 -n 2 sh -c 'echo "$2" >> finished && echo "$1" > "$0/ack"' "$queue" < "$queue/claim" 2> /dev/null &
parallel=$!
check 'xargs works beside a reader that is stuck' wait_for 30 has_lines finished 100
kill -KILL "$reader"
exec 5<&-
all_committed() { [ "$(cat "$queue"/{0,1,2,3} 2> /dev/null | paste -s -d ' ')" = '60 60 60 60' ]; }
check 'and takes its jobs over when it is killed' wait_for 30 all_committed
check_equal 'no job is lost' "$(sort "$MOUNT/wide/.all")" "$(sort -u finished)"
kill "$parallel"

# ---- poll(2) ----
for file in next take claim; do
    use_group "polled-$file" quiet
    exec 5< "$queue/$file"
    if [ $file = next ]; then
        check_not 'without a record the file is not readable' is_readable 5
        seq 2 >> "$MOUNT/quiet/0"
    fi
    check "$file is readable with a record" wait_for 20 is_readable 5
    exec 5<&-
    wait_for 20 has_no_member
    check_empty 'which is neither taken nor committed' ls "$group"
done
exec 5< "$queue/next"
read -r -u 5 job && read -r -u 5 job
check_not 'behind the last record it is not readable' is_readable 5
exec 5<&-
wait_for 20 has_no_member
check_equal 'and that record is not done' 1 "$(offset)"
stop_node
finish
