#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Under the service's user and rights every user has the guarantees of root's node, and only the inspector may trace.
# shellcheck disable=SC2016 # The commands are expanded by the writer's shell.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
needs pgrep tar /usr/bin/python3

as_user() { setpriv --reuid=61002 --regid=61002 --clear-groups "$@"; }
companion() { pgrep -P "$NODE_PID" -x "topicfs-$1"; }
status_of() { sed -n "s/^$2:[[:blank:]]*//p" "/proc/$1/status"; }
# Reads the log itself: a reader of the mount would wait for a late store.
is_in_log() { grep -qa "$2" "$TEST_DIR/data/$1-0"/*.log; }
# The opener closes its copy before a script writes both pieces.
script_writes() {
    as_user /usr/bin/python3 -c 'import subprocess, sys
with open(sys.argv[1], "w") as file:
    script = subprocess.Popen(["sh", "-c", "read go; printf $0; /bin/true; printf $1", *sys.argv[2:]], stdin=subprocess.PIPE, stdout=file)
script.communicate()' "$setting" "$@"
}
restores() {
    rmdir "$MOUNT/orders"
    as_user "$@" && [ "$(cat "$MOUNT/orders/0" "$MOUNT/orders/.config/retention.ms" | xargs)" = '1 2 3 604800000' ]
}

# The first node is the release before, if there is one.
new=$TOPICFS
TOPICFS=${TOPICFS_OLD:-$new}
use_service_rights
start_node
mkdir "$MOUNT/orders" "$MOUNT/blobs"
setting=$MOUNT/orders/.config/retention.ms
seq 3 >> "$MOUNT/orders/0"
mkfifo -m 666 "$TEST_DIR/go"
as_user /usr/bin/python3 -uc 'import subprocess, sys
with open(sys.argv[1], "wb", buffering=0) as file:
    file.write(b"604800000")
    print("begun")
    open(sys.argv[2]).close()
    subprocess.run("/bin/true", stdout=file)
    file.write(b"0")' "$setting" "$TEST_DIR/go" > "$TEST_DIR/writer.out" &
writer=$!
wait_for 10 grep -q begun "$TEST_DIR/writer.out"
kill -USR2 "$NODE_PID"
wait "$NODE_PID"
TOPICFS=$new
use_service_rights
start_node
: > "$TEST_DIR/go"
check 'a writer goes on after the hand-over' wait "$writer"
check_equal 'and its value is whole' 6048000000 "$(cat "$setting")"
echo 7d > "$setting"

inspector=$(companion inspect)
check_equal 'the node has no capability' 0000000000000000 "$(status_of "$NODE_PID" CapPrm)"
check_equal 'nor has the notifier' 0000000000000000 "$(status_of "$(companion notify)" CapPrm)"
check_equal 'the mounter may only mount' 0000000000200000 "$(status_of "$(companion mounter)" CapPrm)"
check_equal 'the inspector may only read and trace' 0000000000080004 "$(status_of "$inspector" CapPrm)"
check_equal 'under a filter of system calls' $(($(status_of $$ Seccomp_filters) + 1)) "$(status_of "$inspector" Seccomp_filters)"
check_equal 'with its socket as its only file' 3 "$(ls "/proc/$inspector/fd")"

cp -r "$MOUNT/orders" "$TEST_DIR/saved"
tar -C "$MOUNT" -cf "$TEST_DIR/saved.tar" orders
check 'cp -r puts a saved topic back' restores cp -r "$TEST_DIR/saved" "$MOUNT/orders"
check 'so does tar x' restores tar -C "$MOUNT" -xf "$TEST_DIR/saved.tar"
echo 'a picture' > "$TEST_DIR/picture"
as_user cp "$TEST_DIR/picture" "$MOUNT/blobs/.blob/0"
check 'a blob is stored when cp ends' is_in_log blobs 'a picture'
as_user bash -c '{ printf one; /bin/true; printf two; } > "$0"' "$MOUNT/blobs/.blob/0"
check 'as one record, also in pieces' is_in_log blobs onetwo
check_error 'the last close refuses a wrong value, also in another process than the opener' 'Invalid argument' \
    as_user /usr/bin/python3 -c 'import subprocess, sys
with open(sys.argv[1], "w") as file:
    cat = subprocess.Popen("cat", stdin=subprocess.PIPE, stdout=file)
cat.communicate(b"soon")
sys.exit(cat.returncode)' "$setting"
script_writes 8640 0000
check_equal 'a script that was left alone with the file writes one value' 86400000 "$(cat "$setting")"
check 'a program that executes another closes its value' timeout -s KILL 20 setpriv --reuid=61002 /usr/bin/python3 -c 'import os, sys
os.write(os.open(sys.argv[1], os.O_WRONLY), b"604800000")
os.execv("/bin/true", ["true"])' "$setting"
check_equal 'which is stored' 604800000 "$(cat "$setting")"
as_user bash -c '{ echo "{\"type\":"; /bin/true; echo "\"string\"}"; } > "$0"' "$MOUNT/.schemas/lines/new"
check 'a schema of several lines is one value' grep -q string "$MOUNT/.schemas/lines/1"
as_user bash -c '{ echo "{"; /bin/true; echo more; /bin/true; echo "\"long\""; } > "$0"' "$MOUNT/.schemas/broken/new" 2> /dev/null
check_not 'and no line of a refused one is' test -e "$MOUNT/.schemas/broken/1"
as_user bash -c '{ sh -c "printf 8640; kill -9 \$\$"; /bin/true; echo 0000; } > "$0"' "$setting" 2> /dev/null
check_equal 'the rest after a killed command is no value' 604800000 "$(cat "$setting")"
check_not 'the inspector answered all of that' grep event=inspector_failed "$NODE_LOG"

kill -STOP "$inspector"
as_user bash -c '{ printf 70000; /bin/true; printf 0000; } > "$0"' "$setting"
check_equal 'values stay whole while the inspector hangs' 700000000 "$(cat "$setting")"
check 'which is reported' wait_for 5 grep -q 'event=inspector_failed.*does not answer' "$NODE_LOG"
as_user bash -c 'printf 604800000 > "$0"' "$setting"
kill -CONT "$inspector"
check 'it is asked again when it has caught up' wait_for 10 restores cp -r "$TEST_DIR/saved" "$MOUNT/orders"

kill -STOP "$inspector"
stop_node
check_not 'it ends with the node, even if it hangs' test -e "/proc/$inspector"

# With hidepid the inspector sees other users' processes, and the node does not.
mountpoint -q "$TEST_DIR" || { mount --bind "$TEST_DIR" "$TEST_DIR" && mount --make-shared "$TEST_DIR"; }
cat > "$TEST_DIR/hidden" << SCRIPT
#!/bin/sh
exec unshare --mount --propagation unchanged sh -c \\
    'mount --make-rslave /proc && mount -t proc -o hidepid=2 proc /proc && exec "\$0" "\$@"' "$TOPICFS" "\$@"
SCRIPT
chmod 755 "$TEST_DIR/hidden"
TOPICFS=$TEST_DIR/hidden start_node
script_writes 50000 0000
check_equal 'hidepid: a value stays whole' 500000000 "$(cat "$setting")"
check 'hidepid: cp -r puts a saved topic back' restores cp -r "$TEST_DIR/saved" "$MOUNT/orders"
stop_node
finish
