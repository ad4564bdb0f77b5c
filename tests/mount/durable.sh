#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each way to ask for durability waits for the commit, also in a buffered file and through another descriptor.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
needs /usr/bin/python3 strace
if ! strace -D -qq -o /dev/null true; then skip_all 'strace cannot trace here'; fi

durable() { /usr/bin/python3 -S "$source_root/tests/mount/durable.py" "$@"; }
count_syncs() { grep -c '/relaxed-0/[0-9]*\.log>' "$TEST_DIR/syncs"; }
is_synced_by() {
    local before
    before=$(count_syncs)
    "$@" && [ "$(count_syncs)" -gt "$before" ]
}
put_key() { echo value | dd of="$1" oflag=dsync status=none; }

cat > "$TEST_DIR/traced" << WRAPPER
#!/bin/sh
exec strace -D -qq -f --seccomp-bpf -y -o "$TEST_DIR/syncs" -e trace=fdatasync,fsync "$TOPICFS" "\$@"
WRAPPER
chmod +x "$TEST_DIR/traced"
# Without a journal each sync is of the segment.
TOPICFS=$TEST_DIR/traced start_node topicfs.journal.bytes=0
mkdir "$MOUNT"/{refusing,relaxed,ordered,frozen,other,unended}
mount_remote remote "$BOOTSTRAP" -o write
mount_remote synced "$BOOTSTRAP" -o write,sync

# Only the leader refuses these lines, so a write that fails has waited for it.
echo true > "$MOUNT/refusing/.config/confluent.value.schema.validation"
for at in "$MOUNT" "$TEST_DIR/remote"; do
    check "${at##*/}: a buffered write does not wait" durable write plain "$at/refusing/.buffered/0"
    for way in RWF_DSYNC RWF_SYNC O_DSYNC AIO; do
        check_error "one with $way does" 'Invalid argument' durable write $way "$at/refusing/.buffered/0"
    done
done
check_error 'so does each write with -o sync' 'Invalid argument' durable write plain "$TEST_DIR/synced/refusing/.buffered/0"

check 'durable and buffered writes of one file take turns' /usr/bin/python3 -c '
import os, sys
file = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
for n in range(1, 301):
    os.pwritev(file, [b"%d\n" % n], -1, os.RWF_DSYNC if n % 10 == 0 else 0)
os.close(file)' "$MOUNT/ordered/.buffered/0"
check_same 'and keep their order' <(seq 300) "$MOUNT/ordered/0"

echo replicated > "$MOUNT/relaxed/.config/topicfs.durability"
for way in O_SYNC RWF_DSYNC; do
    check "$way syncs a topic whose commits need no sync" is_synced_by durable write $way "$MOUNT/relaxed/0"
done
check 'also through topicfs mount' is_synced_by durable write O_DSYNC "$TEST_DIR/remote/relaxed/0"
check 'and for a key' is_synced_by put_key "$MOUNT/relaxed/.keys/key"
unmount_remote remote
unmount_remote synced
stop_node

node_options+=(-o "buffered,sync")
start_node
check_error "a node's mount obeys -o sync too" 'Invalid argument' durable write plain "$MOUNT/refusing/0"

# Tests timeo: a sync has waited if it ends with the timeout of the write.
mount_remote impatient "$BOOTSTRAP" -o write,compat,timeo=4
check_equal 'a sync through another descriptor or a directory waits for the buffered records of its topic, and a close hears of the outage' \
    'file=ETIMEDOUT fdatasync=ETIMEDOUT aio=ETIMEDOUT topic=ETIMEDOUT root=ETIMEDOUT other=done unended=ETIMEDOUT' \
    "$(durable sync "$NODE_PID" "$TEST_DIR/impatient" frozen)"
unmount_remote impatient
stop_node
finish
