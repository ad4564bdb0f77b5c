#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Programs that look at a size before they read get every record, and those that restore a copy are told the way.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
needs busybox python3 rsync

start_node
mount_remote far "$BOOTSTRAP"
mount_remote any "$BOOTSTRAP" -o compat
mount_remote writable "$BOOTSTRAP" -o compat,write
far=$TEST_DIR/far any=$TEST_DIR/any writable=$TEST_DIR/writable

# ---- followers ----
followers=()
follow() { # NAME COMMAND...
    "${@:2}" > "$TEST_DIR/follower.$1" 2> "$TEST_DIR/said.$1" &
    followers+=($!)
}
all_have() { # PATTERN LAST
    local file
    for file in "$TEST_DIR"/follower.$1; do
        [ "$(cut -f 2 "$file")" = "$(seq "$2")" ] || return 1
    done
}
all_missed_it() { [ "$(grep -l 'cannot open' "$TEST_DIR"/said.anew_* | wc -l)" = 4 ]; }
shipper=$(dirname "$0")/shipper.py

follow anew_plain tail -s 0.05 -F "$any/late/0"
follow anew_all tail -s 0.05 -F "$any/late/.all"
follow anew_selection tail -s 0.05 -F "$any/late/0@0"
follow anew_view tail -s 0.05 -F "$far/late/.kv/0"
wait_for 10 all_missed_it
mkdir "$MOUNT/late"
wait_for 10 test -e "$any/late/0"
follow empty tail -s 0.05 -n +1 -f "$any/late/0"
follow bytes tail -s 0.05 -c 100 -f "$any/late/0"
follow busybox busybox tail -f "$any/late/0"
seq 2 >> "$MOUNT/late/0"
follow by_descriptor python3 "$shipper" "$any/late/0" fd
follow by_name python3 "$shipper" "$any/late/.kv/0" name
check 'followers get the records of a file that has appeared' wait_for 10 all_have '*' 2
before=$(stat -c %y "$any/late/0")
append_line "$MOUNT/late/0" 3
check 'and each new record once' wait_for 10 all_have '*' 3
check 'the time of a followed file moves' test "$(stat -c %y "$any/late/0")" != "$before"
rmdir "$MOUNT/late"
mkdir "$MOUNT/late"
seq 4 5 >> "$MOUNT/late/0"
check 'tail -F goes on in a topic that was made again' wait_for 10 all_have 'anew_*' 5
kill "${followers[@]}" 2> /dev/null
wait "${followers[@]}" 2> /dev/null

# ---- copies ----
mkdir "$writable/keyed" "$writable/back"
touch "$writable"/{keyed,back}/1
printf 'a\t1\nb\t\xff\n' >> "$writable/keyed/.kv/0"
printf 'c\t3\n' >> "$writable/keyed/.kv/1"

cp "$any/keyed/0" "$TEST_DIR/same"
check 'rsync --inplace may write the same bytes again' rsync -I --inplace "$TEST_DIR/same" "$writable/keyed/0"
check_same 'which changes nothing' "$TEST_DIR/same" "$MOUNT/keyed/0"
head -n 1 "$TEST_DIR/same" > "$TEST_DIR/shorter"
check_error 'but not fewer' 'Operation not permitted' rsync -I --inplace "$TEST_DIR/shorter" "$writable/keyed/0"

cp -r "$any/keyed" "$TEST_DIR/saved"
check_error 'cp -r does not restore the copy of a read-only mount' 'File exists' cp -r "$TEST_DIR/saved" "$writable/restored"
check 'and .errors names the way' grep -qF 'cp SAVED/.json/* TOPIC/.json/' "$writable/.errors"
check 'which works' cp "$TEST_DIR"/saved/.json/* "$writable/back/.json/"
check_same 'and keeps the keys' <(cat "$MOUNT"/keyed/.kv/{0,1}) <(cat "$MOUNT"/back/.kv/{0,1})

# ---- settings ----
check_error 'sed -i changes no setting' 'Invalid argument' sed -i s/6/7/ "$writable/keyed/.config/retention.ms"
check 'and .errors names the way' grep -qF 'echo VALUE >' "$writable/.errors"
check_equal '.help does not offer to change the number of replicas' 0 "$(grep -c replication.factor "$writable/.help")"

for name in far any writable; do unmount_remote "$name"; done
stop_node
finish
