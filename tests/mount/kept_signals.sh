#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While no node runs, harmless signals change nothing for a caller that waits, and a fatal one ends it.
. "$(dirname "$0")/../harness.sh"
needs python3

# Opens a file, waits for SIGUSR1, and makes one call through libc, which does not retry after EINTR.
cat > "$TEST_DIR/caller.py" << 'PYTHON'
import ctypes, errno, os, signal, sys
call, path = sys.argv[1:3]
libc = ctypes.CDLL(None, use_errno=True)
for number in signal.SIGALRM, signal.SIGCHLD, signal.SIGINT:
    signal.signal(number, lambda *_: None)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
if call != "mkdir":
    file = os.open(path, os.O_RDONLY if call == "read" else os.O_WRONLY | os.O_APPEND)
print("ready", flush=True)
signal.sigwait([signal.SIGUSR1])
print("calling", flush=True)
if call == "mkdir":
    result = libc.mkdir(path.encode(), 0o777)
elif call == "read":
    result = libc.read(file, ctypes.create_string_buffer(100), 100)
else:
    line = sys.argv[3].encode() + b"\n"
    result = libc.write(file, line, len(line))
print("done" if result >= 0 else errno.errorcode[ctypes.get_errno()], flush=True)
PYTHON

declare -A callers
prepare() {
    local name=$1
    python3 "$TEST_DIR/caller.py" "$2" "$MOUNT/$3" "$name" > "$TEST_DIR/$name.out" &
    callers[$name]=$!
    disown # The shell would report each one that is killed.
    wait_for 20 grep -qs ready "$TEST_DIR/$name.out" || fail "$name is ready"
}
waits() { grep -q calling "$TEST_DIR/$1.out" && grep -q '^State:.[SD]' "/proc/${callers[$1]}/status"; }
call() {
    kill -USR1 "${callers[$1]}"
    wait_for 10 waits "$1" || fail "$1 waits"
}
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/${callers[$1]}/status"; }
result() { wait_for 10 has_ended "$1" && tail -n 1 "$TEST_DIR/$1.out"; }
is_ended_by() { kill "-$1" "${callers[$2]}" && wait_for 5 has_ended "$2"; } 2> /dev/null

# $1: the signal that ends the node.
signals_between_nodes() {
    local topic=$1 name partition=0
    mkdir "$MOUNT/$topic"
    echo 4 > "$MOUNT/$topic/.config/partitions"
    for name in follower interrupted_follower; do
        prepare $name read "$topic/.follow/0"
        call $name
    done
    prepare later_follower read "$topic/.follow/0"
    # The kernel itself queues the appenders of one file, and the callers of mkdir in one directory.
    for name in alarmed killed terminated interrupted; do prepare $name write "$topic/$((partition++))"; done
    prepare maker mkdir "$topic-made"
    prepare killed_maker mkdir "$topic-unmade"
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    for name in alarmed killed terminated interrupted killed_maker later_follower; do call $name; done
    for name in alarmed killed terminated later_follower; do
        kill -ALRM "${callers[$name]}"
        kill -CHLD "${callers[$name]}"
    done

    if [ "$asks_again" = yes ]; then
        check "$1: SIGKILL ends a follower that waited in the node" is_ended_by KILL follower
        kill -INT "${callers[interrupted_follower]}"
        check_equal "$1: SIGINT interrupts one" EINTR "$(result interrupted_follower)"
    fi
    check "$1: SIGKILL ends a writer after a harmless signal" is_ended_by KILL killed
    check "$1: so does SIGTERM" is_ended_by TERM terminated
    check "$1: SIGKILL ends mkdir" is_ended_by KILL killed_maker
    call maker
    kill -ALRM "${callers[maker]}"
    kill -INT "${callers[interrupted]}"
    check_equal "$1: SIGINT interrupts a writer" EINTR "$(result interrupted)"

    start_node
    check_equal "$1: a write goes on after harmless signals" 'done' "$(result alarmed)"
    check_equal "$1: so does mkdir" 'done' "$(result maker)"
    check "$1: the next node hears of a follower's signal" wait_for 10 has_ended later_follower
    check_equal "$1: only that write is stored" alarmed "$(cat "$MOUNT/$topic"/[0-3])"
    check_not "$1: the killed mkdir made nothing" test -e "$MOUNT/$topic-unmade"
    rm "$TEST_DIR"/*.out
}

# Before Linux 6.9 the requests that a node has read fail when it ends.
asks_again=no
! printf '6.9\n%s\n' "$(uname -r)" | sort -CV || asks_again=yes
start_node
signals_between_nodes KILL
signals_between_nodes USR2

# A killed writer closes its file as it exits. That does not wait for a node, and no node stores its piece.
mkdir "$MOUNT/pieces"
for name in .blob/0 .config/retention.ms; do
    { printf 7d && echo begun >&3 && exec sleep 600; } 3> "$TEST_DIR/piece.out" > "$MOUNT/pieces/$name" &
    callers[piece]=$!
    disown
    wait_for 10 grep -qs begun "$TEST_DIR/piece.out"
    rm "$TEST_DIR/piece.out"
    kill_node
    check "SIGKILL ends a writer of $name" is_ended_by KILL piece
    start_node
    check 'which the next node reports' wait_for 10 grep -q "close.pieces/$name.*killed" "$MOUNT/.errors"
done
check_equal 'and neither piece is stored' -1 "$(cat "$MOUNT/pieces/0" "$MOUNT/pieces/.config/retention.ms")"

# The keeper refuses nobody for the number of callers.
cat > "$TEST_DIR/crowd.py" << 'PYTHON'
import os, signal, sys, threading
threading.stack_size(256 << 10)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
file = os.open(sys.argv[1], os.O_RDONLY)
answers: list[bytes] = []
threads = [threading.Thread(target=lambda: answers.append(os.pread(file, 8, 0))) for _ in range(1100)]
print("ready", flush=True)
signal.sigwait([signal.SIGUSR1])
for thread in threads:
    thread.start()
print("calling", flush=True)
for thread in threads:
    thread.join()
print(answers.count(b"alarmed\n"))
PYTHON
python3 "$TEST_DIR/crowd.py" "$MOUNT/KILL/0" > "$TEST_DIR/crowd.out" 2> "$TEST_DIR/crowd.err" &
callers[crowd]=$!
wait_for 20 grep -qs ready "$TEST_DIR/crowd.out"
kill_node
call crowd
start_node
check_equal 'none of 1,100 waiting callers is refused' 1100 "$(result crowd)"
stop_node
finish
