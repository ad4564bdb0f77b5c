#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Across kill -9 and SIGUSR2, every write, fsync and close of a record file succeeds and is applied once.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
needs python3
printf '6.9\n%s\n' "$(uname -r)" | sort -CV || skip_all 'a kernel before 6.9 does not send a request again'

restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node
}
appenders() { python3 "$source_root/tests/mount/appenders.py" "$1" "$MOUNT" "$TEST_DIR"; }
have_gone_on() { [ -e "$TEST_DIR/stop" ] || [ "$(sort -u "$TEST_DIR/progress" | wc -l)" -ge 14 ]; }
are_exact() { [ -z "$(appenders check | tee "$TEST_DIR/wrong")" ]; }

start_node
: > "$TEST_DIR/progress"
appenders write &
writers=$!
for signal in KILL USR2 KILL KILL USR2 KILL KILL KILL USR2 KILL; do
    wait_for 20 have_gone_on || break
    restart $signal
    [ "$(random_below 2)" = 0 ] || restart KILL
    : > "$TEST_DIR/progress"
done
: > "$TEST_DIR/stop"
wait $writers
wait_for 10 are_exact # A record that a close has ended follows a moment later.
check_empty 'every record is there once' cat "$TEST_DIR/wrong"

mkdir "$MOUNT/source" "$MOUNT/copy" "$MOUNT/blobs"
seq 3 >> "$MOUNT/source/0"
seq 4 5 >> "$MOUNT/source/0"
mkfifo "$TEST_DIR/go"
python3 -u - "$MOUNT" "$TEST_DIR/go" > "$TEST_DIR/holder.out" << 'PYTHON' &
import contextlib, os, sys
os.chdir(sys.argv[1])
batches = open("source/.raw/0", "rb").read()
raw, blob, whole = (open(name, "ab", buffering=0) for name in ("copy/.raw/0", "blobs/.blob/0", "source/.all"))
os.setxattr("blobs/.blob/0", "user.kafka.key", b"first")
blob.write(b"one")
os.fsync(blob.fileno())
whole.write(b"unended")
saved = open("source/0", "ab", buffering=0)
with contextlib.suppress(PermissionError):
    saved.truncate(0)
print("begun")
open(sys.argv[2]).close()
raw.write(batches[12 + int.from_bytes(batches[8:12], "big"):])  # Without the first, it begins at offset 3.
blob.write(b"two")
with contextlib.suppress(PermissionError):
    saved.write(b"rewritten\n")
for file in raw, blob, whole:
    file.close()
PYTHON
holder=$!
wait_for 10 grep -q begun "$TEST_DIR/holder.out"
restart KILL
: > "$TEST_DIR/go"
check 'a program goes on with its open files' wait $holder
check_equal 'a copy that was opened before a restart keeps its offsets' 5 "$(cat "$MOUNT/copy/0@4")"
check_equal 'the key of a stored blob is not given to the next' $'first\tone\n\\N\ttwo' "$(cat "$MOUNT/blobs/.kv/0")"
check 'the unended line of .all is stored at close' wait_for 10 grep -qx unended "$MOUNT/source/0"
check_not 'a write after a refused truncation is still refused' grep -qx rewritten "$MOUNT/source/0"

# O_PATH stands for an open(2) that has looked its file up. The kernel repeats it once after ESTALE, and not twice.
restart KILL
python3 -u - "$MOUNT/source/.kv/0" "$TEST_DIR/go" > "$TEST_DIR/finder.out" << 'PYTHON' &
import os, sys
found = os.open(sys.argv[1], os.O_PATH)
print("found")
open(sys.argv[2]).close()
os.write(os.open(f"/proc/self/fd/{found}", os.O_WRONLY | os.O_APPEND), b"key\tlate\n")
PYTHON
finder=$!
wait_for 10 grep -q found "$TEST_DIR/finder.out"
restart KILL
: > "$TEST_DIR/go"
check 'a file that was found right after a restart is opened after the next' wait $finder
check_not 'an open that the kernel repeats is no error' grep 'open.*ESTALE' "$MOUNT/.errors"
stop_node
finish
