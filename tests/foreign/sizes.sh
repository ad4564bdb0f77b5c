#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A size that would cost more download than its budget is 0 or exact for ls and tail, and they get every record.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
needs busybox python3 ss tar

# The bytes that the connections of a mount have received.
received() {
    ss -Htinp "dport = :$PORT" | grep -A 1 "pid=${REMOTE_PID[$1]}," | grep -o 'bytes_received:[0-9]*' | awk -F: '{ sum += $2 } END { print sum + 0 }'
}
downloads_little() { # MOUNT BYTES COMMAND...: its output is in $TEST_DIR/out.
    local before
    before=$(received "$1")
    "${@:3}" > "$TEST_DIR/out" && [ "$before" -gt 0 ] && [ $(($(received "$1") - before)) -lt "$2" ]
}
size() { stat -c %s "$@" | paste -sd ' '; }
listed_size() { find "$@" -printf '%s\n' | paste -sd ' '; }
# What fstat(2) says of the standard input to a program that reads to the end.
readers_size() { (exec -a stat "$TEST_DIR/cat" -c %s -); }
ln -s "$(command -v stat)" "$TEST_DIR/cat"
records() { awk -v from="$1" -v to="$2" 'BEGIN { for (i = from; i <= to; i++) printf "%d %01000d\n", i, 0 }'; }

start_node
mkdir "$MOUNT/big" "$MOUNT/live"
records 1 18000 >> "$MOUNT/big/0"
seq 100 >> "$MOUNT/live/0"
mount_remote far "$BOOTSTRAP"
mount_remote any "$BOOTSTRAP" -o compat
mount_remote sized "$BOOTSTRAP" -o compat,sizes
far=$TEST_DIR/far any=$TEST_DIR/any

check 'ls -l downloads nothing for plain files of topicfs' downloads_little far 20000 ls -l "$far"/{big,live}
check_equal 'listed sizes are 0' '0 0 0 0' "$(listed_size "$any"/big/{0,.kv/0,0@1,.all})"
check_equal 'but those of plain files of topicfs are exact' "$(size "$MOUNT"/big/{0,0@-1,.all}) 0" "$(listed_size "$far"/big/{0,0@-1,.all,.kv/0})"
check 'tail of a selection is quick' downloads_little any 3000000 tail -n 1 "$any/big/0@-10"

exec 3< "$any/big/0"
head -c 2000000 <&3 > /dev/null
check_equal 'a part that was read is no size' '0 0' "$(listed_size "$any/big/0") $(readers_size <&3)"
exec 3<&-
for round in first second; do
    cp --sparse=auto "$any/big/0" "$TEST_DIR/copy"
    check_same "cp copies all the $round time" "$MOUNT/big/0" "$TEST_DIR/copy"
    append_line "$MOUNT/big/0" "after the $round"
done
check 'a file that was read to its end is not read again by tail' downloads_little any 3000000 tail -n 1 "$any/big/0"
check_equal 'which has the newest record' 'after the second' "$(cat "$TEST_DIR/out")"
check_equal 'wc -c is exact' "$(wc -c < "$MOUNT/big/0")" "$(wc -c < "$any/big/0")"
records 18001 54000 >> "$MOUNT/big/0"
check_equal 'fstat does not count all that has come since' 0 "$(readers_size < "$any/big/0")"
check_equal 'tail then reads the file' "$(records 54000 54000)" "$(tail -n 1 "$any/big/0")"

# sendfile(2) stops at the size that the kernel holds, which other programs must not lower.
exec 3< "$any/live/0"
size "$any/live/0" > /dev/null
cat "$any/live/0" > /dev/null
check_same 'sendfile gets all beside other programs' "$MOUNT/live/0" <(busybox cat <&3)
exec 3<&-
python3 -c 'import shutil, sys; [shutil.copyfile(f"{sys.argv[1]}/{name}", f"{sys.argv[2]}/copy{name}") for name in ("0", ".all")]' "$any/live" "$TEST_DIR"
check_equal 'and after fstat' "$(seq 100; seq 100)" "$(cat "$TEST_DIR"/copy{0,.all})"

# lseek(2) returns that size too.
check_equal 'tails that start together all find the end' 48 \
    "$(for _ in 1 2 3 4 5 6; do for _ in 1 2 3 4 5 6 7 8; do tail -n 1 "$any/live/0" & done; wait; done | grep -cx 100)"

followers=()
follow() { # NAME OPTION FILE
    tail -n 2 -s 0.05 "$2" "$3" > "$TEST_DIR/tail.$1" 2>&1 &
    followers+=($!)
}
all_have() {
    local file
    for file in "$TEST_DIR"/tail.*; do
        [ "$(cut -f 2 "$file")" = "$(seq 99 "$1")" ] || return 1
    done
}
follow plain -f "$any/live/0"
follow name -F "$any/live/0"
follow view -f "$any/live/.kv/0"
follow selection -f "$any/live/0@-10"
follow all -f "$any/live/.all@-10"
follow far -F "$far/live/0"
follow far_view -f "$far/live/.kv/0"
follow far_selection -f "$far/live/0@-10"
follow sized -f "$TEST_DIR/sized/live/0@-10"
check 'followers begin with the last lines' wait_for 10 all_have 100
for last in 115 130; do
    seq $((last - 14)) "$last" >> "$MOUNT/live/0"
    check 'and get each new record once' wait_for 10 all_have "$last"
done
check_equal 'a followed file has its size by name too' "$(size "$MOUNT/live/0")" "$(size "$any/live/0")"
check_equal 'a followed selection begins anew for others' "$(seq 121 130)" "$(cat "$any/live/0@-10")"
kill "${followers[@]}"
wait "${followers[@]}" 2> /dev/null

check_equal 'with sizes all are exact' "$(size "$MOUNT"/live/{0,.json/0,0@-3,.all,.all@-3})" "$(size "$TEST_DIR"/sized/live/{0,.json/0,0@-3,.all,.all@-3})"
check_same 'and tar finds no holes' "$MOUNT/live/0" <(tar -C "$TEST_DIR/sized" -c --sparse live | tar -xO live/0)

for name in far any sized; do unmount_remote "$name"; done
stop_node
finish
