#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records as files, in .kv, .json, .bin, .blob and .raw: exact in both directions, beside kcat, for every tool, also where records went.
. "$(dirname "$0")/../harness.sh"
needs kcat python3 setfattr tar

start_node log.retention.check.interval.ms=100 log.cleaner.backoff.ms=200
cd "$MOUNT" || exit 1
mkdir orders copy state

# As kcat prints them, but for the node that it asked.
printed() { kcat -C -b "$BOOTSTRAP" -t "$1" -p 0 -e -q -J | sed 's/"broker":[0-9]*,//'; }
size_is_right() { [ "$(stat -c %s "$1")" = "$(cat "$1" | wc -c)" ]; }
last_error() { tail -n 1 "$MOUNT/.errors" | cut -f 3-; }

# What clients write, read here; and what is written here, read by clients.
printf 'k1|one\n' | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -K'|' -H trace=1 -H trace=2 -H none
printf 'k2|tab\tquote" back\\slash d\303\251j\303\240\n' | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -K'|'
printf 'k3|\n' | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -K'|' -Z
check_equal '.json is what kcat -J prints' "$(printed orders)" "$(cat orders/.json/0)"
check_equal '.kv is what COPY writes' $'k1\tone\nk2\ttab\\tquote" back\\\\slash déjà\nk3\t\\N' "$(cat orders/.kv/0)"
check 'what kcat -J prints can be written' bash -c "kcat -C -b $BOOTSTRAP -t orders -p 0 -e -q -J >> copy/.json/0"
check_equal 'and is the same for clients: keys, headers, timestamps, nulls' "$(printed orders | sed s/orders/copy/)" "$(printed copy)"
python3 -c 'import sys; sys.stdout.buffer.write(bytes(range(256)) * 9)' > "$TEST_DIR/bytes"
kcat -P -b "$BOOTSTRAP" -t orders -p 0 "$TEST_DIR/bytes"
cat orders/.json/0@-1 >> copy/.json/0
cat orders/.kv/0@-1 >> copy/.kv/0
kcat -C -b "$BOOTSTRAP" -t copy -p 0 -o -2 -e -q -D '' > "$TEST_DIR/back"
check_same 'any bytes, through both' <(cat "$TEST_DIR/bytes" "$TEST_DIR/bytes") "$TEST_DIR/back"
printf 'from a file\tto a client' >> orders/.kv/0
is_last() { [ "$(kcat -C -b "$BOOTSTRAP" -t orders -p 0 -o -1 -e -q -f '%k=%s' | tr -d '\0')" = "$1" ]; }
check 'a line that was not ended is a record after close' wait_for 10 is_last 'from a file=to a client'

# Any bytes: behind their lengths in .bin, one record an open file in .blob.
mkdir any
check_equal '.bin is what kcat prints as %R%s' "$(kcat -C -b "$BOOTSTRAP" -t orders -p 0 -e -q -f '%R%s' | md5sum)" "$(md5sum < orders/.bin/0)"
check 'it is written in pieces of any size' dd if=orders/.bin/0 of=any/.bin/0 bs=97 oflag=append conv=notrunc status=none
check_same 'and is the same' orders/.bin/0 any/.bin/0
check_equal 'a place in it' $'\tquote" back\\slash déjà' "$(tail -c +8 any/.bin/0@1:2)"
check_equal 'followed' 'one' "$(head -c 7 any/.follow/.bin/0@start | tail -c 3)"
head -c -1 orders/.bin/0 > "$TEST_DIR/cut"
check_error 'one that is cut short is no record' 'Bad message' dd if="$TEST_DIR/cut" of=any/.bin/0 oflag=append conv=notrunc,fsync status=none
is_refused() { last_error | grep -q 'any/.bin/0.EBADMSG.record 5: it is cut short after 14 bytes'; }
check 'which close tells, too' is_refused
mkdir short
check_error 'so cp of it fails' 'Bad message' cp "$TEST_DIR/cut" short/.bin/0
head -c -1 orders/.raw/0 > "$TEST_DIR/cut.raw"
check_error 'and cat of a batch that is cut short' 'Bad message' bash -c 'exec cat "$0" >> short/.raw/0' "$TEST_DIR/cut.raw"
check 'but not a command that writes a piece of one' bash -ec \
    '{ head -c 20 orders/.raw/0; tail -c +21 orders/.raw/0; } >> short/.raw/0'
check_error 'a length beyond max.message.bytes is refused' 'Message too long' bash -c 'echo "some text" >> any/.bin/0'
check 'a file is one record' cp "$TEST_DIR/bytes" any/.blob/0
check_same 'of the same bytes' "$TEST_DIR/bytes" <(tail -c +5 any/.bin/0@-1)
exec 5> any/.blob/0
head -c 1000 "$TEST_DIR/bytes" >&5
setfattr -n user.kafka.key -v photo-1 any/.blob/0
tail -c +1001 "$TEST_DIR/bytes" >&5
exec 5>&-
check_equal 'with its key, also from several programs' 'photo-1 2304' "$(kcat -C -b "$BOOTSTRAP" -t any -p 0 -o -1 -e -q -f '%k %S')"
mkdir spread
echo 7 > spread/.config/partitions
for key in a b c d; do
    exec 5> spread/.blob/all
    setfattr -n user.kafka.key -v "$key" spread/.blob/all
    echo "of $key" >&5
    exec 5>&-
    printf '%s\tof %s\n' "$key" "$key" >> spread/.kv/all
done
check_equal 'one for the whole topic goes where its key says' 4 \
    "$(kcat -C -b "$BOOTSTRAP" -t spread -e -q -f '%p %k\n' | sort | uniq -c | grep -c '^ *2 ')"
check 'and one without a key somewhere' cp "$TEST_DIR/bytes" spread/.blob/all
check_error 'one that is too large is refused' 'Message too long' bash -c 'head -c 2000000 /dev/zero > any/.blob/0'
is_killed() {
    timeout -s KILL 1 bash -c 'exec cat <(echo begun; sleep 9) > any/.blob/0' 2> /dev/null
    grep -q 'any/.blob/0.EINTR' .errors
}
check 'of a writer that is killed nothing is stored' wait_for 10 is_killed
check_equal 'nor of the one before' 'photo-1 2304' "$(kcat -C -b "$BOOTSTRAP" -t any -p 0 -o -1 -e -q -f '%k %S')"
check_error 'it is not read' 'Operation not permitted' cat any/.blob/0

# Whoever walks through a topic meets its records once.
check_equal 'views are not listed' '.config 0' "$(ls -A orders | xargs)"
check_equal 'they list the partitions' '0' "$(ls -A orders/.kv)"
check_equal 'grep -r counts a record once' 1 "$(grep -rl 'from a file\|to a client' orders | wc -l)"
check_equal 'tar saves it once' 2 "$(tar cf - --exclude=.config orders | tar tf - | wc -l)"

# Places, and sizes that nobody can know without counting.
check_equal 'a range' "$(sed -n 2,3p orders/.kv/0)" "$(cat orders/.kv/0@1:3)"
check 'as large as it is' size_is_right orders/.kv/0@1:3
python3 - > "$TEST_DIR/many" << 'PYTHON'
for number in range(40000):
    print(f"key{number}\tvalue {number}", "x" * (number % 300) + "\\t" * (number % 9), sep="\\n")
PYTHON
touch orders/1
many=orders/.kv/1
check 'a file as large as several writes' cp "$TEST_DIR/many" "$many"
check_same 'comes back' "$TEST_DIR/many" "$many"
check 'its size is what is read' size_is_right "$many"
check 'that of .json too' size_is_right orders/.json/1
check_equal 'wc' "$(wc < "$TEST_DIR/many")" "$(wc < "$many")"
check_equal 'wc -c' "$(wc -c < "$TEST_DIR/many")" "$(wc -c < "$many")"
check_equal 'tail -n' "$(tail -n 700 "$TEST_DIR/many" | md5sum)" "$(tail -n 700 "$many" | md5sum)"
check_equal 'tail -c' "$(tail -c 2000000 "$TEST_DIR/many" | md5sum)" "$(tail -c 2000000 "$many" | md5sum)"
check_equal 'dd from the middle' "$(dd if="$TEST_DIR/many" bs=5000 skip=700 count=9 2> /dev/null | md5sum)" "$(dd if="$many" bs=5000 skip=700 count=9 2> /dev/null | md5sum)"
check_equal 'tac' "$(tac "$TEST_DIR/many" | md5sum)" "$(tac "$many" | md5sum)"
if command -v busybox > /dev/null; then
    ln -s "$(command -v busybox)" "$TEST_DIR/busybox-copy" # Under its own name it would get EINVAL, and then read.
    check_equal 'a program that reads with sendfile' "$(md5sum < "$TEST_DIR/many")" "$("$TEST_DIR/busybox-copy" cat "$many" | md5sum)"
fi
check 'tar takes it as it is' bash -c "tar cf - $many | tar xOf - | cmp - '$TEST_DIR/many'"
tail -n 1 -s 0.1 -f "$many" > "$TEST_DIR/followed" &
follower=$!
follows() { grep -qx "$1" "$TEST_DIR/followed"; }
appended() { printf 'new\tone\n' >> "$many" && follows $'new\tone'; }
check 'tail -f sees what comes' wait_for 10 appended
kill $follower
wait $follower 2> /dev/null
check_error 'it is append only' 'Operation not permitted' bash -c "echo > $many"
check_error 'also in place' 'Operation not permitted' dd if="$TEST_DIR/many" of="$many" conv=notrunc status=none

# A wrong line: those before it are stored, and the reason names it.
before=$(wc -l < orders/.kv/0)
{ head -n 5000 "$TEST_DIR/many" && echo 'no tab' && echo 'never	there'; } > "$TEST_DIR/wrong"
check_error 'a wrong line is an error' 'Bad message' bash -c "cat '$TEST_DIR/wrong' >> orders/.kv/0"
check_equal 'with its number' $'orders/.kv/0\tEBADMSG\tline 5001: there is no tab between a key and a value' "$(last_error)"
check_equal 'those before it are there' $((before + 5000)) "$(wc -l < orders/.kv/0)"
check_error 'JSON too' 'Bad message' bash -c 'echo "{\"key\":\"a\",\"payload\":{}}" >> orders/.json/0'
check_equal 'it says what helps' $'orders/.json/0\tEBADMSG\tline 1: payload is neither a string nor null: jq'"'"'s tojson makes one of it' "$(last_error)"
check_error 'a record that is too large' 'Message too long' bash -c 'head -c 2000000 /dev/zero | tr "\0" x | sed "s/^/k\t/;s/$/\n/" >> orders/.kv/0'
check_equal 'nothing of them is stored' $((before + 5000)) "$(wc -l < orders/.kv/0)"

# Compacted topics are written, copied out and put back.
echo compact > state/.config/cleanup.policy
echo 1 > state/.config/segment.ms
echo 0.01 > state/.config/min.cleanable.dirty.ratio
check_error 'a record needs a key' 'Invalid argument' bash -c 'printf "\\N\tvalue\n" >> state/.kv/0'
check_equal 'and the reason says so' $'state/.kv/0\tEINVAL\tline 1: the topic is compacted: its records need a key' "$(last_error)"
exec 5< state/.kv/0
first_number=$(stat -c %i state/.kv/0)
for value in 1 2 3; do printf 'a\t%s\nb\t%s\n' $value $value >> state/.kv/0; done
is_compacted() { printf 'c\tnew\n' >> state/.kv/0 && [ "$(grep -c '^[ab]' state/.kv/0)" = 2 ]; }
check 'older records of their keys go' wait_for 30 is_compacted
check_equal 'the newest stay' $'a\t3 b\t3' "$(grep '^[ab]' state/.kv/0 | xargs -d '\n')"
# cp gives up if the inode number changes between its stat and its open. It changes with each compaction.
# One record of the key c stays in the active segment, and one before it.
is_settled() { [ "$(grep -c '^c' state/.kv/0)" -le 2 ]; }
has_new_number() { [ "$(stat -c %i state/.kv/0)" != "$first_number" ]; }
wait_for 30 is_settled
check 'the size is what is left' wait_for 10 size_is_right state/.kv/0
check_equal 'who had it open misses none of them' 2 "$(grep -c '^[ab].3' <&5)"
exec 5<&-
wait_for 10 has_new_number
check 'it is copied out' cp -r state/.kv "$TEST_DIR/saved"
mkdir state2
echo compact > state2/.config/cleanup.policy
check 'and put back' cp -r "$TEST_DIR/saved/." state2/.kv/
check_same 'as it was' "$TEST_DIR/saved/0" state2/.kv/0

# A partition as it is stored.
mkdir orders2 state3
echo compact > state3/.config/cleanup.policy
cp orders/.raw/0 "$TEST_DIR/raw"
check 'as large as what is read' size_is_right orders/.raw/0
check 'batches are put into an empty partition' cp "$TEST_DIR/raw" orders2/.raw/0
check_same 'and are the same there' "$TEST_DIR/raw" orders2/.raw/0
check_equal 'clients see the same, with offsets, times and headers' "$(printed orders | sed 's/"orders"/"orders2"/' | md5sum)" "$(printed orders2 | md5sum)"
check_error 'which is empty no more' 'Operation not permitted' cp "$TEST_DIR/raw" orders2/.raw/0
check 'so that they go behind the others' bash -c "cat '$TEST_DIR/raw' >> orders2/.raw/0"
check_equal 'once' "$(cat orders/0 orders/0 | md5sum)" "$(md5sum < orders2/0)"
cp state/.raw/0 "$TEST_DIR/raw_state"
check 'a compacted topic is put back' cp "$TEST_DIR/raw_state" state3/.raw/0
check_same 'with its gaps' "$TEST_DIR/raw_state" state3/.raw/0
mkdir halves shared_copy
echo one >> halves/0 && echo two >> halves/0
exec 5> shared_copy/.raw/0
cat halves/.raw/0@0:1 >&5 && echo other >> shared_copy/0
check_error 'another writer ends a copy that keeps its offsets' 'File exists' bash -c 'exec cat halves/.raw/0@1:2 >&5'
exec 5>&-
check 'and the reason names it' grep -q 'shared_copy/.raw/0.EEXIST.another writer' .errors
check_error 'a damaged batch is refused' 'Bad message' bash -c "tail -c +9 '$TEST_DIR/raw' >> orders2/.raw/0"

# Retention.
echo 1 > copy/.config/segment.ms
exec 5< copy/.kv/0
read -r first <&5
trims() { printf 'last\tone\n' >> copy/.kv/0 && echo 1B > copy/.config/retention.bytes && ! grep -aqvx $'last\tone' copy/.kv/0; }
check 'retention removes the oldest' wait_for 20 trims
check_equal 'a new reader begins at the new start' $'last\tone' "$(head -n 1 copy/.kv/0)"
check 'the size is what is read' wait_for 10 size_is_right copy/.json/0
check_equal 'who reads goes on at the new start' $'last\tone' "$(tail -n 1 <&5)"
exec 5<&-
tail -n 1 -s 0.1 -f copy/.kv/0 > "$TEST_DIR/followed" 2>&1 &
follower=$!
turns() { echo 1B > copy/.config/retention.bytes && [ "$(cat copy/.kv/0)" = "$1" ]; }
check 'a follower begins' wait_for 10 follows $'last\tone'
: > "$TEST_DIR/expected"
for number in 1 2 3; do
    printf 'key\t%s\n' $number | tee -a copy/.kv/0 >> "$TEST_DIR/expected"
    check "a record comes, all others go: $number" wait_for 20 turns $'key\t'$number
    check 'the follower sees it' wait_for 10 follows $'key\t'$number
done
check_same 'once, and in order' "$TEST_DIR/expected" <(grep -v last "$TEST_DIR/followed")
kill $follower
wait $follower 2> /dev/null

# head does not count a view, even while another program has it open.
mkdir large
seq -f '%01023.0f' 20000 >> large/0
bytes_read() { awk '$1 == "rchar:" { print $2 }' "/proc/$NODE_PID/io"; }
for view in .json/0 .kv/0 .bin/0 .raw/0 .json/all; do
    exec 5< large/$view
    before=$(bytes_read)
    check_equal "head of $view" 100 "$(head -c 100 large/$view | wc -c)"
    check 'reads a small part of the log' [ $(($(bytes_read) - before)) -lt 10000000 ]
    check_equal 'the other program is told the real size' "$(cat large/$view | wc -c)" "$(wc -c <&5)"
    exec 5<&-
done

# Python's open asks for the size with fstat(2) and lseek(2). A program that only appends has no use for it.
mkdir appended
seq -f '%01023.0f' 20000 >> appended/0
before=$(bytes_read)
check 'a view is opened to append' python3 -c 'open("appended/.kv/0", "a").close()'
check 'and is not counted for that' [ $(($(bytes_read) - before)) -lt 10000000 ]
for view in .kv/0 .all .kv/all; do
    topic=sized${view//[.\/]/-}
    mkdir "$topic"
    check_equal "stat of $view by the program that appends to it" '4 8' "$(python3 -c '
import os, sys
with open(sys.argv[1], "ab", buffering=0) as file:
    print(*(file.write(b"k\tv\n") and os.stat(sys.argv[1]).st_size for _ in range(2)))' "$topic/$view")"
done

cd / || exit 1
stop_node
finish
