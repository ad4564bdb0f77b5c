#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The size of a view is not counted again after a restart, and a saved count that no longer fits is not used.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs python3

settings=(log.retention.check.interval.ms=100 log.retention.ms=-1 log.cleaner.backoff.ms=100)
data=$TEST_DIR/data
topic=$MOUNT/orders
marks=$data/orders-0/topicfs.marks.json

restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node "${settings[@]}"
}

# Appends COUNT records of 1000 bytes with KEYS different keys. Each value begins with PREFIX, of 4 bytes.
append() { # COUNT KEYS PREFIX
    python3 -c '
import sys
count, keys = int(sys.argv[1]), int(sys.argv[2])
sys.stdout.writelines(f"{n % keys:05}\t{sys.argv[3]}{n:0996}\n" for n in range(count))' "$@" >> "$topic/.kv/0"
}

# The threads of upkeep are left out: the scrub reads 4 MiB each second after a start.
bytes_read() {
    local thread name bytes sum=0
    for thread in "/proc/$NODE_PID"/task/*; do
        if read -r name < "$thread/comm" && [ "$name" != upkeep ] && read -r _ bytes < "$thread/io"; then
            sum=$((sum + bytes))
        fi
    done 2> /dev/null
    echo "$sum"
}

# Checks the size of a view, and whether the node read the partition to learn it.
check_size() { # WORDS saved|counted [FORMAT]
    local view=$topic/.${3:-json} before size how=saved
    head -c 1 "$topic/0" > /dev/null # The log is open after this.
    before=$(bytes_read)
    size=$(stat -c %s "$view/0")
    [ $(($(bytes_read) - before)) -lt 3000000 ] || how=counted
    # shellcheck disable=SC2002 # Given a file, wc asks for its size.
    check_equal "$1" "$(cat "$view/0@start" | tee "$TEST_DIR/whole" | wc -c) $2" "$size $how"
}

start_node "${settings[@]}"
mkdir "$topic"
echo 2000000 > "$topic/.config/segment.bytes"
append 100 99999 tiny
check_size 'a small partition is quick to count' saved
check_not 'and gets no file' test -e "$marks"
append 8000 99999 abcd
for format in json kv bin; do check_size ".$format is counted the first time" counted "$format"; done
for signal in TERM KILL USR2; do
    restart "$signal"
    for format in bin kv json; do check_size ".$format is not counted after SIG$signal" saved "$format"; done
done
check_equal 'a seek by saved marks finds the right bytes' "$(tail -c +5000001 "$TEST_DIR/whole" | md5sum)" \
    "$(tail -c +5000001 "$topic/.json/0" | md5sum)"
append 100 99999 more
restart KILL
check_size 'records behind the saved marks are added' saved

# ---- a damaged file ----
stop_node
printf '\xff' | dd of="$marks" bs=1 seek=$(($(stat -c %s "$marks") - 23)) conv=notrunc status=none
truncate -s 150 "${marks%json}kv"
cp "${marks%json}kv" "${marks%json}bin"
truncate -s 1G "${marks%json}bin"
start_node "${settings[@]}"
check_size 'a changed byte is noticed' counted
check_size 'so is a file that is cut short' counted kv
check_size 'and one that is too large' counted bin
stop_node
cp "${marks%json}kv" "${marks%json}bin"
start_node "${settings[@]}"
check_size 'the file of another format is not used' counted bin
check_size 'a damaged file was replaced' saved

# ---- an old copy of the disk, as after a truncation ----
stop_node
cp -a "$data" "$TEST_DIR/old"
start_node "${settings[@]}"
append 5000 99999 '""""'
check_size 'new records are counted' counted
stop_node
cp "$marks" "$TEST_DIR/newer"
rm -r "$data"
mv "$TEST_DIR/old" "$data"
cp "$TEST_DIR/newer" "$marks"
start_node "${settings[@]}"
check_size 'marks beyond the end of the log are not used' counted
append 5000 99999 abcd
stop_node
cp "$TEST_DIR/newer" "$marks"
start_node "${settings[@]}"
check_size 'nor are those of other records with the same offsets and lengths' counted

# ---- isolation ----
printf '{"topic":"orders","payload":"%s"}\n%s\n' aborted abort committed commit > "$MOUNT/.tx"
append 5000 99999 abcd
check_size 'records behind a transaction are counted' counted
restart TERM
check_size 'an aborted transaction does not void the marks' saved
node_options=(-o isolation=read_uncommitted)
restart TERM
check_size 'another isolation level does' counted

# ---- names ----
rmdir "$topic"
topic=$MOUNT/renamed-orders
mv "$MOUNT"/.trash/orders@* "$topic"
check_size 'a renamed topic is counted, because its lines hold the name' counted
restart TERM
check_size 'and only once' saved

# ---- retention and compaction ----
is_below() { [ "$(stat -c %s "$topic/0")" -lt "$1" ]; }
echo 13000000 > "$topic/.config/retention.bytes"
check 'retention removes records' wait_for 20 is_below 15100000
echo -1 > "$topic/.config/retention.bytes"
restart TERM
check_size 'the rest is counted after retention' counted

check 'the file is there' cp "$data"/*/topicfs.marks.json "$TEST_DIR/other"
rmdir "$topic"
rmdir "$MOUNT"/.trash/renamed-orders@*
is_gone() { [ ! -e "$data/orders-0" ]; }
check 'and goes with its partition' wait_for 20 is_gone
topic=$MOUNT/orders
mkdir "$topic"
echo 2000000 > "$topic/.config/segment.bytes"
append 8000 5000 abcd
append 3000 99999 last
stop_node
check 'a new topic has the directory' cp "$TEST_DIR/other" "$marks"
start_node "${settings[@]}"
check_size 'the file of an earlier topic of that name is not used' counted
echo compact > "$topic/.config/cleanup.policy"
check 'compaction removes records' wait_for 30 is_below 10000000
echo delete > "$topic/.config/cleanup.policy"
restart TERM
check_size 'the rest is counted after compaction' counted
stop_node
finish
