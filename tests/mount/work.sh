#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shells share the records of a topic by reading .groups/GROUP/TOPIC/next and take, beside Kafka consumers.
. "$(dirname "$0")/../harness.sh"
needs kcat

start_node offsets.topic.num.partitions=3
cd "$MOUNT" || exit 1
mkdir jobs .groups/w
seq 9 >> jobs/0
next=.groups/w/jobs/next take=.groups/w/jobs/take
check_empty 'they are reached by name only' ls .groups/w

# take: committed before it is given.
popped() { timeout 10 head -n 1 $take; }
check_equal 'one job is taken' 1 "$(popped)"
check_equal 'once' 2 "$(popped)"
check_equal 'the group has it' 2 "$(cat .groups/w/jobs/0)"

# next: a job counts as done when the one behind it is asked for, or by "ack".
check_equal 'what was not confirmed' 3 "$(timeout 10 head -n 1 $next)"
check_equal 'comes again' 3 "$(timeout 10 head -n 1 $next)"
acknowledge() { exec 3<> $next && read -r job <&3 && echo ack >&3 && echo "$job" && exec 3>&-; }
check_equal 'ack confirms it' 3 "$(acknowledge)"
check_equal 'and it is done' 4 "$(timeout 10 head -n 1 $next)"
check_error 'nothing else can be written' 'Invalid argument' bash -c "echo done > $next"
check 'with a reason' grep -q 'w/jobs/next.*only the line ack' .errors
check_error 'who does not wait is told so' 'Resource temporarily unavailable' \
    timeout 10 dd if=$next iflag=nonblock of=/dev/null status=none

# Whole records, with their offsets.
printf 'k|v\n' | kcat -P -b "$BOOTSTRAP" -t jobs -p 0 -K'|' -H trace=1
wait_for 20 grep -q ^Empty .groups/w/.state # The last reader leaves after its close has returned.
echo 9 > .groups/w/jobs/0
check_equal 'next.json gives what .json shows' "$(cat jobs/.json/0@9)" "$(timeout 10 head -n 1 $next.json)"
check_equal 'take.json too' "$(cat jobs/.json/0@9)" "$(timeout 10 head -n 1 $take.json)"
check_equal 'and commits it before' 10 "$(cat .groups/w/jobs/0)"

# Long and odd records come whole, whatever the reader asks for at a time.
mkdir odd && head -c 100000 /dev/zero | tr '\0' x > "$TEST_DIR/long" && { cat "$TEST_DIR/long"; echo; } >> odd/0
printf 'two\nlines|' | kcat -P -b "$BOOTSTRAP" -t odd -p 0 -D '|'
check_equal 'a long one' 100000 "$(timeout 10 bash -c 'read -r line && echo ${#line}' < .groups/w/odd/next)"
check_equal 'one of two lines' $'two\nlines' "$(timeout 10 bash -c \
    'read -r a; read -r a; read -r b; printf "%s\n%s" "$a" "$b"' < .groups/w/odd/next)"

# Four shells and a Kafka consumer share a topic. One shell is killed in the middle: nothing is lost.
mkdir many && echo 4 > many/.config/partitions
for partition in 0 1 2 3; do seq -f "$partition-%g" 250 >> many/$partition; done
next=.groups/w/many/next
cat > "$TEST_DIR/worker" <<'WORKER'
#!/usr/bin/env bash
while read -r job; do echo "$job" >> "$1"; done < "$2"
WORKER
workers=()
for name in a b c d; do
    bash "$TEST_DIR/worker" "$TEST_DIR/done.$name" "$PWD/$next" &
    workers+=($!)
done
done_jobs() { cat "$TEST_DIR"/done.* 2> /dev/null | sort -u; }
some_done() { [ "$(done_jobs | wc -l)" -gt 100 ]; }
check 'four shells work' wait_for 20 some_done
kill -KILL "${workers[0]}"
kcat -G w -q -u -b "$BOOTSTRAP" -X auto.offset.reset=earliest many > "$TEST_DIR/done.kafka" 2> /dev/null &
consumer=$!
members() { [ "$(wc -l < .groups/w/.members)" -eq "$1" ]; }
check 'a Kafka consumer joins the three that are left' wait_for 30 members 5
for partition in 0 1 2 3; do seq -f "$partition-%g" 251 500 >> many/$partition; done
all_done() { [ "$(done_jobs | wc -l)" -ge 2000 ]; }
check 'every job is done' wait_for 60 all_done
kill "${workers[@]:1}" $consumer
wait "${workers[@]}" $consumer 2> /dev/null
check 'they have left' wait_for 20 members 1
missing_jobs() {
    (done_jobs; for p in 0 1 2 3; do seq -f "$p-%g" 500; done) | sort | uniq -u
}
check_empty 'none is missing' missing_jobs

cat $next > "$TEST_DIR/last" 2> "$TEST_DIR/stale" &
reader=$!
check 'somebody waits for more' wait_for 20 members 2
check 'and has the partitions' wait_for 20 grep -q '^many.*topicfs-mount-' .groups/w/.lag
touch many/4
echo late >> many/4
check 'and reads a partition that is added' wait_for 20 grep -qx late "$TEST_DIR/last"
check 'a topic that is deleted' rmdir many
wait $reader
check 'ends its readers' grep -q 'Stale file handle' "$TEST_DIR/stale"
cd / && finish
