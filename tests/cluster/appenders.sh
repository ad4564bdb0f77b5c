#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Appends to leaders elsewhere are applied once across restarts. A writer that waits for a leader holds up no other.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs python3

cluster_open 3
cluster_start default.replication.factor=3
here=$(mount_of 1)
appenders() { python3 "$source_root/tests/mount/appenders.py" "$1" "$here" "$TEST_DIR"; }
have_gone_on() { [ -e "$TEST_DIR/stop" ] || [ "$(sort -u "$TEST_DIR/progress" | wc -l)" -ge 11 ]; }
are_exact() { [ -z "$(appenders check | tee "$TEST_DIR/wrong")" ]; }
waits() { [ "$(cat "/proc/$1/wchan")" = request_wait_answer ]; }
has_ended() { ! kill -0 "$1" 2> /dev/null; }

if printf '6.9\n%s\n' "$(uname -r)" | sort -CV; then
    : > "$TEST_DIR/progress"
    appenders write &
    writers=$!
    for _ in 1 2 3; do
        wait_for 60 have_gone_on || break
        member_kill 1
        member_start 1
        : > "$TEST_DIR/progress"
    done
    : > "$TEST_DIR/stop"
    wait $writers
    wait_for 20 are_exact
    check_empty 'every record is there once' cat "$TEST_DIR/wrong"
else
    skip 'a kernel before 6.9 does not send a request again'
fi

make_placed spread 1 2 3 1 2 3 1 2 3 1 2 3
for number in $(seq 200); do printf 'k%s\tfirst\n' "$number"; done >> "$here/spread/.kv/all"
lost=2 # It is on node 3.
lost_key=$(head -n 1 "$here/spread/.kv/$lost" | cut -f 1)
good_key=$(head -n 1 "$here/spread/.kv/1" | cut -f 1)
member_stop 3
has_no_leader() { [ "$(leader_of spread "$lost")" = -1 ]; }
check 'a partition has no leader' wait_for 30 has_no_leader

# put NAME KEY VALUE
put() {
    exec python3 -c '
import os, sys
path, key, value = sys.argv[1:]
with open(path, "a") as file:
    if ".blob" in path:
        os.setxattr(path, "user.kafka.key", key.encode())
        file.write(value)
    else:
        file.write(f"{key}\t{value}\n")
    print("ready", flush=True)' "$here/spread/$1" "$2" "$3" > "$TEST_DIR/$3.out"
}
is_stuck() { grep -qs ready "$TEST_DIR/$2.out" && waits "$1"; }
for name in .kv/all .blob/all; do
    put $name "$lost_key" "first${name%/*}" &
    first=$!
    check "$name: a writer waits for it" wait_for 10 is_stuck $first "first${name%/*}"
    put $name "$good_key" "beside${name%/*}" &
    check "$name: another one ends meanwhile" wait_for 20 has_ended $!
    check "$name: and succeeds" wait $!
    put $name "$lost_key" "second${name%/*}" &
    second=$!
    check "$name: a second writer waits too" wait_for 10 is_stuck $second "second${name%/*}"
    disown $first $second
    kill -9 $second
    check "$name: and can be killed" wait_for 10 has_ended $second
    check_not "$name: the first one still waits" has_ended $first
    kill -9 $first
done
check '.errors says that a killed write stored nothing' \
    grep -q "spread/.kv/all.ETIMEDOUT.partition $lost: a signal ended .*; nothing is stored" "$here/.errors"
for number in $(seq 20); do append_line "$here/spread/.all" "$number" || break; done
check_equal '.all avoids the partition' 20 "$number"
finish
