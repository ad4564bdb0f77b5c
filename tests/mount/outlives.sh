#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The mount outlives the program: who follows, writes, works or stands in a directory goes on with the next one.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
needs python3 jq

start_node
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT/orders" "$MOUNT/jobs" "$MOUNT/wide" "$MOUNT/results"
echo 2 > "$MOUNT/wide/.config/partitions"
append_line "$MOUNT/orders/0" one

# ---- kill -9 with everything open ----
exec 5>> "$MOUNT/orders/0" 6< "$MOUNT/orders/0"
printf two >&5
read -r first <&6
mkfifo go
# Of these two every close(2) is a question, also that of a copy which the shell gave to a command.
python3 -u - "$MOUNT/orders/.config/retention.ms" "$MOUNT/orders/.blob/0" go > slow << 'PYTHON' &
import sys
value, blob = (open(path, "wb", buffering=0) for path in sys.argv[1:3])
value.write(b"360000000")
blob.write(b"a blob ")
print("begun")
open(sys.argv[3]).close()
value.write(b"0")
blob.write(b"of two lives")
PYTHON
slow=$!
check 'a program that writes in pieces has begun' wait_for 10 grep -q begun slow
(cd "$MOUNT/orders" && exec tail -n +1 -f 0) > tailed &
tail=$!
# A follower begins where the topic ends at its open, so this shell opens the files.
{ cat <&7 > followed & } 7< "$MOUNT/orders/.follow/0"
{ cat <&7 | jq --unbuffered -r .payload > followed.json & } 7< "$MOUNT/orders/.follow/.json/0"
{ cat <&7 > followed.all & } 7< "$MOUNT/wide/.follow/all"
mkdir -p "$MOUNT/.groups/crew/jobs"
seq 1 4 | sed 's/^/job /' >> "$MOUNT/jobs/0"
exec 9< "$MOUNT/.groups/crew/jobs/next"
read -r job <&9
inode=$(stat -c %i "$MOUNT/orders/0")
check 'a follower follows' wait_for 5 grep -q one tailed

kill_node
check 'the mount point is there meanwhile' timeout 10 mkdir -p "$MOUNT"
ls "$MOUNT" > listed &
listing=$!
printf ' and a half\n' >&5 &
writing=$!
mkdir "$MOUNT/meanwhile" &
making=$!
cat "$MOUNT/orders/0" > /dev/null &
stopped=$!
waits() { grep -q '^State:.*[SD] ' "/proc/$1/status"; }
is_stopped() { wait_for 5 waits "$stopped" && kill -KILL "$stopped" && ! wait "$stopped"; }
check 'who is killed while he waits ends' is_stopped
start_node
wait "$listing"
check_equal 'who listed it is answered by the next program' 0 $?
wait "$writing"
check_equal 'so is who wrote' 0 $?
wait "$making"
check_equal 'and who made a topic' 0 $?
check 'which is there' test -d "$MOUNT/meanwhile"
append_line "$MOUNT/orders/0" three
append_line "$MOUNT/wide/0" first
append_line "$MOUNT/wide/1" second
check_equal 'an unended line is gone on with' $'one\ntwo and a half\nthree' "$(cat "$MOUNT/orders/0")"
check_equal 'the inode is the same' "$inode" "$(stat -c %i "$MOUNT/orders/0")"
read -r second <&6
check_equal 'a reader goes on' 'one two and a half' "$first $second"
check 'tail -f goes on in its directory' wait_for 10 grep -q three tailed
check_equal 'with every line, once' $'one\ntwo and a half\nthree' "$(cat tailed)"
check 'so does a follower' wait_for 10 grep -q three followed
check_equal 'with every line, once' $'two and a half\nthree' "$(cat followed)"
check 'and one of records' wait_for 10 grep -q three followed.json
check_equal 'with every record, once' $'two and a half\nthree' "$(cat followed.json)"
check 'and one of a whole topic' wait_for 10 grep -q second followed.all
check_equal 'with every line' $'first\nsecond' "$(sort followed.all)"
: > go
wait "$slow"
check_equal 'who writes in pieces goes on' 0 $?
check_equal 'a setting that was half written is whole' 3600000000 "$(cat "$MOUNT/orders/.config/retention.ms")"
check_equal 'so is a blob' 'a blob of two lives' "$(tail -n 1 "$MOUNT/orders/0")"
read -r next <&9
check_equal 'a worker gets the next job' 'job 1 job 2' "$job $next"
exec 9<&-
committed() { [ "$(cat "$MOUNT/.groups/crew/jobs/0" 2> /dev/null)" = 1 ]; }
check 'and the one before is done' wait_for 10 committed

# ---- replaced by the next program ----
kill -USR2 "$NODE_PID"
check 'SIGUSR2 ends the program' wait_for 20 node_ended
wait "$NODE_PID"
check_equal 'cleanly' 0 $?
start_node
append_line "$MOUNT/orders/0" four
check 'and everybody goes on' wait_for 10 grep -q four tailed
check 'here, too' wait_for 10 grep -q four followed
kill "$tail"

# ---- each write is applied once ----
cat > writers.py << 'PYTHON'
"""Each writes numbered lines, one a write(2), until there are enough."""
import os
import sys
import threading


def write(path: str, name: int, count: int) -> None:
    """Some are written in two pieces."""
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    for i in range(count):
        line = b"%d-%d\n" % (name, i)
        pieces = [line] if i % 3 else [line[:2], line[2:]]
        for piece in pieces:
            assert os.write(file, piece) == len(piece)
    os.close(file)


threads = [threading.Thread(target=write, args=(sys.argv[1 + i % 2], i, 4000)) for i in range(4)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
PYTHON
python3 writers.py "$MOUNT/results/0" "$MOUNT/meanwhile/0" &
writers=$!
kills=0
stored() { cat data/results-0/*.log 2> /dev/null | wc -c; }
while kill -0 "$writers" 2> /dev/null && [ "$kills" -lt 12 ]; do
    before=$(stored)
    has_grown() { [ "$(stored)" -gt $((before + 20000)) ]; }
    wait_for 5 has_grown || break
    kill_node
    start_node
    kills=$((kills + 1))
done
wait "$writers"
check_equal 'programs that write notice nothing of kill -9' 0 $?
check "it came several times ($kills)" [ "$kills" -ge 3 ]
expected() { for i in $1; do seq 0 3999 | sed "s/^/$i-/"; done | sort; }
check_equal 'each line was stored once' "$(expected '0 2' | md5sum)" "$(sort "$MOUNT/results/0" | md5sum)"
check_equal 'here, too' "$(expected '1 3' | md5sum)" "$(sort "$MOUNT/meanwhile/0" | md5sum)"

# ---- another node takes the place ----
exec 5>> "$MOUNT/orders/0" 6<&-
kill_node
mv data first
start_node
check_disconnected 'a node with other data has another mount' bash -c 'echo lost >&5'
check_empty 'which is its own' ls "$MOUNT"
exec 5>&-
stop_node
start_node topicfs.mount.keep.ms=0
kill_node
check_disconnected 'a mount that is not to wait is dead at once' ls "$MOUNT"
start_node
stop_node
finish
