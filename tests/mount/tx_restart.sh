#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Across kill -9 and SIGUSR2 each commit of .tx and each change of .schemas reports the truth, and nothing stays open.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
needs python3

IFS=.- read -r major minor _ <<< "$(uname -r)"
((major * 1000 + minor >= 6009)) || skip_all 'tx_restart: a kernel before 6.9 does not repeat requests'

restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node 5>&- 6>&- 7>&-
}
record() { printf '{"topic":"%s","payload":"%s"}' "$1" "$2"; }

start_node
mkdir "$MOUNT/open" "$MOUNT/busy"

# The idle file has the first transactional id, so the next program has to remember the others.
exec 5> "$MOUNT/.tx" 6> "$MOUNT/.tx" 7> "$MOUNT/.tx"
{ record open aborted; echo; } >&6
record open 'in two pieces' >&7
exec 5>&-
echo behind >> "$MOUNT/open/0"
restart KILL
check 'readers do not wait for a transaction that was left open' wait_for 10 grep -qx behind "$MOUNT/open/0"
check_error 'its commit fails' 'Input/output error' bash -c 'echo commit >&6'
check 'with the reason' grep -q 'the node restarted and aborted the transaction' "$MOUNT/.errors"
check 'an unended line is kept' eval 'printf "\ncommit\n" >&7'
check_equal 'and stored once' $'behind\nin two pieces' "$(cat "$MOUNT/open/0")"
exec 6>&- 7>&-

# Each writer commits in another way, and notes the commits that succeeded.
cat > "$TEST_DIR/writer.py" << 'PYTHON'
import contextlib, itertools, os, sys
mount, way, stop = sys.argv[1:]
tx = os.open(mount + "/.tx", os.O_WRONLY)
for number in itertools.count():
    if os.path.exists(stop):
        break
    name = f"{way}-{number}"
    line = b'{"topic":"busy","payload":"%s"}\n' % name.encode()
    try:
        if way == "schema":
            with open(mount + "/.schemas/.compatibility", "w") as level:
                level.write(["NONE\n", "FULL\n"][number % 2])
            continue
        if way == "whole":
            os.write(tx, line + b"commit\n")
        else:
            with contextlib.suppress(OSError):
                os.write(tx, line)
            os.write(tx, b"commit\n" if way == "apart" else b"commit")
            os.fsync(tx)
        print(name, flush=True)
    except OSError:
        assert way in ("apart", "fsync")
PYTHON
writers=()
for way in whole apart fsync schema; do
    python3 "$TEST_DIR/writer.py" "$MOUNT" "$way" "$TEST_DIR/stop" > "$TEST_DIR/$way.said" &
    writers+=($!)
done
has_more() { [ "$(wc -l < "$TEST_DIR/whole.said")" -gt "$1" ]; }
for signal in KILL USR2 KILL KILL USR2 KILL KILL KILL; do
    wait_for 20 has_more $(($(wc -l < "$TEST_DIR/whole.said") + 20)) || fail 'the writers go on'
    restart "$signal"
done
touch "$TEST_DIR/stop"
for writer in "${writers[@]}"; do check 'a writer saw no failure that the restart does not explain' wait "$writer"; done
are_stored() { [ "$(sort "$TEST_DIR"/*.said)" = "$(sort "$MOUNT/busy/0")" ]; }
wait_for 10 are_stored # Commits stay hidden behind a transaction that the last restart is still aborting.
check_equal 'exactly the commits that succeeded are stored, once' "$(sort "$TEST_DIR"/*.said)" "$(sort "$MOUNT/busy/0")"
stop_node
finish
