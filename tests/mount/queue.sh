#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# In a share group, next, take and claim give each record of one partition to one of any number of readers.
# shellcheck disable=SC2016 # Inner shells expand them.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs kcat jq dash

settings=(offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1
    group.initial.rebalance.delay.ms=0 group.share.min.record.lock.duration.ms=1000)
start_node "${settings[@]}"
cd "$TEST_DIR" || exit 1

# A queue NAME with a topic of that name, which has the lines of standard input.
use_queue() {
    group=$MOUNT/.groups/$1 topic=$MOUNT/$1 queue=$MOUNT/.groups/$1/$1
    mkdir "$group" "$topic" && make_plain_queue "$group" && cat >> "$topic/0"
}
start_is() { [ "$(cat "$queue/0" 2> /dev/null)" = "$1" ]; }
has_lines() { [ "$(wc -l < "$1")" -ge "$2" ]; }
has_no_member() { [ "$(wc -l < "$group/.members")" -eq 1 ]; }
first() { timeout 20 head -n 1 "$queue/$1" && wait_for 20 has_no_member; }
ack() { printf '%b' "$1" > "$queue/ack"; }
put() { printf '%b' "$2" > "$1"; }
has_error() { grep -q "$1" "$MOUNT/.errors"; }
is_readable() { read -r -t 0 -u "$1"; }
ended() { kill -KILL "$@" && wait "$@" 2> /dev/null; }

# ---- .type ----
group=$MOUNT/.groups/typed
mkdir "$group" "$MOUNT/.groups/used" "$MOUNT/plain"
echo one >> "$MOUNT/plain/0"
check_equal 'mkdir makes a classic group' classic "$(cat "$group/.type")"
check 'its own type can be written' put "$group/.type" 'classic\n'
check_error 'no other but share' 'Invalid argument' put "$group/.type" 'streams\n'
check 'with a reason' has_error 'typed/.type.*only share can be written'
check 'share, as an editor saves it' put "$group/.type" '\xef\xbb\xbfshare\r\n'
check_equal 'makes a queue that reads as files do' 'share earliest read_committed' \
    "$(cat "$group"/{.type,.config/share.auto.offset.reset,.config/share.isolation.level} | paste -s -d ' ')"
check 'a second time changes nothing' put "$group/.type" 'share\n'
check_error 'there is no way back' 'Invalid argument' put "$group/.type" 'classic\n'
group=$MOUNT/.groups/used queue=$MOUNT/.groups/used/plain
exec 5<> "$queue/next" 6< "$MOUNT/.groups/typed/plain/claim"
read -r -u 5 job
check_error 'a group with members stays as it is' 'busy' put "$group/.type" 'share\n'
check 'with a reason' has_error 'used/.type.*has members'
check_error 'and has no release' 'Invalid argument' bash -c 'echo release >&5'
check 'with a reason' has_error 'used/plain/next.*need a share group'
echo ack >&5
exec 5>&- 6<&-
wait_for 20 has_no_member
check_error 'so does one with offsets' 'busy' put "$group/.type" 'share\n'
check_equal 'which it keeps' 'classic 1' "$(cat "$group/.type" "$queue/0" | paste -s -d ' ')"

# ---- a new queue keeps the jobs that fail ----
letters=errors.deadletterqueue.topic.name delay=topicfs.share.retry.delay.ms
group=$MOUNT/.groups/crew queue=$MOUNT/.groups/crew/jobs
mkdir "$group" "$MOUNT/jobs" && echo share > "$group/.type"
printf 'k%s\tjob %s\n' 1 1 2 2 3 3 >> "$MOUNT/jobs/.kv/0"
exec 5<> "$queue/next"
read -r -u 5 job && echo release >&5 && read -r -u 5 job && echo reject >&5
check_equal 'a released job waits' 'job 2 10000' "$job $(cat "$group/.config/$delay")"
for _ in 1 2 3 4 5; do
    while read -r -u 5 job && [ "$job" != 'job 3' ]; do echo 'release 1h' >&5; done
    echo 'release 0' >&5
done
exec 5>&-
check_equal 'a rejected one and one at the limit are kept with key and value' $'k2\tjob 2\nk3\tjob 3' \
    "$(timeout 20 head -n 2 "$MOUNT/dlq.crew/.follow/.kv/0@start")"
wait_for 20 has_no_member
rmdir "$group" "$MOUNT/dlq.crew" && mkdir "$group" && echo share > "$group/.type"
check 'a queue that is made again gets its topic again' test -d "$MOUNT/dlq.crew"
group=$MOUNT/.groups/own
mkdir "$group" "$MOUNT/dlq.all" && echo 1m > "$group/.config/$delay" && echo dlq.all > "$group/.config/$letters"
echo share > "$group/.type"
check_equal "the group's own settings stay, and its topic takes the letters" '60000 dlq.all true' \
    "$(cat "$group"/.config/{"$delay","$letters"} "$MOUNT/dlq.all/.config/errors.deadletterqueue.group.enable" | paste -s -d ' ')"
group=$MOUNT/.groups/a:b
mkdir "$group"
check_error 'a name that no topic can have is refused' 'Invalid argument' put "$group/.type" 'share\n'
check 'with the way out' has_error "dlq.a:b .*empty line.*$letters"
check_equal 'and nothing is changed' 'classic 0' "$(cat "$group"/{.type,".config/$delay"} | paste -s -d ' ')"
echo > "$group/.config/$letters"
check 'a queue may do without dead letters' put "$group/.type" 'share\n'
for prefix in failed. ''; do
    "${TOPICFS%/*}/topicfs-tools" kafka-configs --bootstrap-server "$BOOTSTRAP" --alter --entity-type brokers --entity-default \
        --add-config "$letters.prefix=$prefix" > /dev/null
    mkdir "$MOUNT/.groups/${prefix}x" && echo share > "$MOUNT/.groups/${prefix}x/.type"
    check "the topic's name suits the prefix '$prefix'" test -d "$MOUNT/${prefix:-dlq.}${prefix}x"
done

# ---- next and take ----
use_queue single < <(seq 9)
check_equal 'take gives each record once' '1 2' "$(first take) $(first take)"
check_equal 'a close releases the record of next' '3 3' "$(first next) $(first next)"
exec 5<> "$queue/next" 6<> "$queue/next"
read -r -u 5 a && read -r -u 6 b
check_equal 'two readers of one partition' '3 4' "$a $b"
check_equal 'are one member' 2 "$(wc -l < "$group/.members")"
echo release >&5
echo reject >&6
read -r -u 6 b && read -r -u 5 a
check_equal 'a released record comes again, a rejected one does not' '3 5' "$b $a"
echo ack >&6
check 'the start offset stays at the record that is held' start_is 4
read -r -u 5 a
check 'the next read accepts it' wait_for 10 start_is 5
check_error 'release needs a record' 'Invalid argument' bash -c 'echo release >&6'
exec 5>&- 6>&-
wait_for 20 has_no_member
check_equal 'next.json gives what .json shows' "$(cat "$topic/.json/0@5:6")" "$(first next.json)"
check_equal 'dash reads byte by byte' '6 7' "$(dash -c 'read -r a; read -r b; echo $a $b' < "$queue/next")"
check 'which accepts only the first' wait_for 10 start_is 6
wait_for 20 has_no_member
for _ in 2 3 4 5; do first next; done > got
check_equal 'a record is given five times' '7 7 7 7 8' "$(paste -s -d ' ' got) $(first take)"
check 'and its end is reported' wait_for 10 has_error 'share_delivery_limit.*single'

use_queue odd < <(head -c 100000 /dev/zero | tr '\0' x; echo)
printf 'two\nlines|' | kcat -P -b "$BOOTSTRAP" -t odd -p 0 -D '|' -z zstd
printf '%s\n' '{"topic":"odd","payload":"aborted"}' abort '{"topic":"odd","payload":"committed"}' commit > "$MOUNT/.tx"
check_equal 'long records, two lines, and no aborted record or marker' '100000 two lines committed' \
    "$(timeout 20 bash -c 'read -r a; read -r b; read -r c; read -r d; echo ${#a} $b $c $d' < "$queue/next")"

# ---- lag, transactions, copies ----
use_queue unread < <(seq 5)
mkdir -p "$queue" && echo 0 > "$queue/0"
check_equal 'a start offset gives a queue its lag before the first read' 5 "$(tail -n 1 "$group/.lag" | cut -f 5)"
check_not 'a transaction takes no offset of a queue' put "$MOUNT/.tx" '{"group":"unread","topic":"unread","partition":0,"offset":1}\ncommit\n'
check 'with a reason' has_error 'a queue cannot be used in a transaction$'
exec 5<> "$MOUNT/.tx"
echo '{"group":"unread","topic":"unread"}' >&5
check_error 'and does not read one' 'Invalid argument' bash -c 'read -r job <&5'
check 'with a reason' wait_for 5 has_error 'a queue cannot be used in a transaction, nor'
exec 5>&-
echo 2 > "$queue/0"
echo 1 > "$group/single/0"
cp -r "$group" saved
check 'cp puts a saved queue back' cp -r saved "$group.cp"
mkdir "$group.made" && echo share > "$group.made/.type"
check 'also into a queue' cp -r saved/. "$group.made/"
tar c --no-recursion --transform 's/^saved/unread.tar/' -f saved.tar saved saved/{single,single/0,unread,unread/0,.type}
check 'so does tar, with the offsets before the type' tar x -f saved.tar -C "$MOUNT/.groups"
for copy in cp made tar; do
    check_equal "$copy: it is a queue again" 'share 1 2' "$(cat "$group.$copy"/{.type,single/0,unread/0} | paste -s -d ' ')"
done
check_equal 'which goes on where it was' 3 "$(timeout 20 head -n 1 "$group.tar/unread/take")"
mkdir "$group.new" && echo share > "$group.new/.type" && cp -r "$group.new" saved-unused && cp -r saved-unused "$group.unused"
check_equal 'so is one without offsets' share "$(cat "$group.unused/.type")"
check 'which rm -r deletes, like any such group' rm -r "$group.unused"
check_equal 'other groups list no type' plain "$(ls -A "$MOUNT/.groups/used")"

# ---- records that are given up ----
use_queue failing < <(seq 10)
echo 2 > "$group/.config/share.delivery.count.limit"
exec 5<> "$queue/next"
for _ in $(seq 20); do read -r -u 5 job && echo release >&5; done
exec 5>&-
# After a stall of a second the rate limit lets the record's own line through, and no sum is due.
check 'the rate limit does not hide the last record' wait_for 10 \
    has_error 'share_delivery_limit\(_sum\)\? topic=failing partition=0 group="failing" \(first=[0-9] last\|offset\)=9 records='

use_queue gone < <(seq 1)
echo dlq.gone > "$group/.config/errors.deadletterqueue.topic.name"
(read -r job && echo reject >&0) <> "$queue/next"
has_letters() { grep -q 'dead letters' "$MOUNT/.health"; }
has_no_letters() { ! has_letters; }
check 'a letter waits for its topic' wait_for 10 has_letters
wait_for 20 has_no_member
rmdir "$group"
check 'until its group is deleted' wait_for 10 has_no_letters

# ---- poll(2), signals, a deleted topic ----
use_queue quiet < /dev/null
exec 5< "$queue/take"
check_not 'without a record the file is not readable' is_readable 5
echo one >> "$topic/0"
check 'with one it is' wait_for 20 is_readable 5
exec 5<&-
check_equal 'and the record is not taken' one "$(first take)"
check_error 'O_NONBLOCK does not wait' 'temporarily unavailable' dd if="$queue/next" iflag=nonblock status=none
timeout 0.2 cat "$queue/next"
check_equal 'a signal ends the wait' 124 $?
exec 5< "$queue/next"
rmdir "$topic"
check_error 'so does the deletion of the topic' 'Stale file handle' bash -c 'read -r job <&5'
exec 5<&-

use_queue probed < <(seq 2)
exec 5< "$queue/take"
read -r -u 5 job # The node is a member now, and would acquire at once.
for _ in $(seq 10); do
    read -r -t 0 < "$queue/take"
    dd if="$queue/next" iflag=nonblock status=none
done 2> /dev/null
echo 3 >> "$topic/0"
check_equal 'opening, asking once and closing uses up no delivery' 2 "$(timeout 20 head -n 1 <&5)"
exec 5< "$queue/claim"
read -r -u 5 id job
yes "$id" | head -c 1048576 > ids
timeout 20 dd if=ids of="$queue/ack" bs=1M 2> /dev/null # If the kernel splits it, the second part is refused.
check 'a write of many equal ids does not stall the node' test $? -ne 124
check 'and settles the record' wait_for 10 start_is 3
exec 5<&-

# ---- a lock lasts as long as its reader ----
use_queue slow < <(seq 300)
# Tests share.record.lock.duration.ms: the node renews a lock. A stall of this length would make take skip a record.
echo 4000 > "$group/.config/share.record.lock.duration.ms"
echo 100 > "$group/.config/share.partition.max.record.locks"
: > slow.got
(read -r job && echo "$job" > slow.held && exec tail -f /dev/null) < "$queue/next" &
holder=$!
wait_for 20 test -s slow.held
cat "$queue/take" >> slow.got &
reader=$!
check 'another reader goes on to the end of the window' wait_for 20 has_lines slow.got 99
check '.errors names the record that holds it up' has_error 'record 0:0 is still held'
PATIENCE=1 check_not 'which stays locked beyond one duration' wait_for 5 has_lines slow.got 100
ended "$holder"
check 'and is given at once when its reader is killed' wait_for 10 has_lines slow.got 300
check_equal 'each record once' "$(seq 2 100; echo 1; seq 101 300)" "$(cat slow.got)"
ended "$reader"

# ---- claim and ack ----
use_queue piped < <(seq -f 'job %g' 0 299)
: > got
cat "$queue/claim" >> got &
reader=$!
check 'a pipe reads 100 records ahead' wait_for 20 has_lines got 100
ack '0:1\nack 0:2\r\nreject 0:3\tjob 3\n'
check 'the start offset stays at a record that is not acknowledged' start_is 0
wait_for 20 has_lines got 103
ack 'release 0:0\n'
wait_for 20 has_lines got 104
check_equal 'a released record comes again' $'0:0\tjob 0' "$(tail -n 1 got)"
ack '0:0\n'
check 'and the start offset moves over all that are settled' start_is 4
check_error 'a record that is not held is refused' 'Stale file handle' ack '0:200\n'
check_error 'so is another word' 'Invalid argument' ack 'retry 0:4\n'
wait_for 20 has_lines got 105
for signal in KILL USR2; do
    kill "-$signal" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node "${settings[@]}"
done
check 'claims outlive the program' ack "$(seq -f '0:%g' 4 103)\n"
check 'and count' start_is 104
wait_for 20 has_lines got 205
check_equal 'no other record came twice' "$(echo 'job 0'; seq -f 'job %g' 0 203)" "$(cut -f 2 got | sort -k 2n)"
ended "$reader"
for round in 2 3 4 5; do
    wait_for 20 has_no_member
    : > got
    cat "$queue/claim" >> got &
    wait_for 20 has_lines got $((round < 4 ? 100 : 1))
    ended $!
done
wait_for 20 has_no_member
check_equal 'five killed pipes use up the deliveries of their first record only' '0:105' \
    "$(first claim.json | jq -r '"\(.partition):\(.offset)"')"

# ---- more readers than a group has members ----
use_queue crowd < <(seq 300)
echo 3 > "$topic/.config/partitions"
files=()
for _ in $(seq 300); do exec {file}< "$queue/next" && files+=("$file"); done
for file in "${files[@]}"; do read -r -u "$file" job && echo "$job"; done > got
check_equal '300 readers hold a record each' "$(seq 300)" "$(sort -n got)"
echo late >> "$topic/2"
check_equal 'a new partition is read from its start' late "$(timeout 20 head -n 1 "$queue/take")"
check_error 'their group cannot be deleted' busy rmdir "$group"
for file in "${files[@]}"; do exec {file}<&-; done
wait_for 20 has_no_member
check 'until they have ended' rmdir "$group"
stop_node
finish
