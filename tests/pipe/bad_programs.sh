#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A program that misbehaves stops the pipe with its cause, stores nothing, moves no offset and leaves no process.
# shellcheck disable=SC2016 # The programs' shells expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

needs pgrep
pipes_begin
mkdir "$MOUNT/in"
echo '$(touch taken); `touch taken`' > records
cat records >> "$MOUNT/in/0"
pipe=("$TOPICFS" pipe -b "$BOOTSTRAP" --view values --until-end in)
ln -s "$(command -v sleep)" sleep
sleeper="$TEST_DIR/sleep 600"
has_sleeper() { pgrep -fx "$sleeper" > /dev/null; }
has_no_sleeper() { ! has_sleeper; }

# stops WORDS MESSAGE ARGUMENT...
stops() {
    check_error "$1" "$2" "${pipe[@]}" out "${@:3}"
}

printf '#!/bin/sh\r\ncat\r\n' > windows.sh
stops 'a missing program' 'no such program' -- no-such-program
stops 'a command in one word' 'sh -c' -- 'grep a'
stops 'a script that is not executable' 'Permission denied' -- ./windows.sh
chmod +x windows.sh
stops 'a script with CR LF, even with --dead' 'CR LF' --dead dead -- ./windows.sh
check_empty 'which makes no dead letter' cat "$MOUNT/dead/0"
stops 'a program that hangs' --limit --limit 200ms -- sh -c "trap '' TERM; cat; $sleeper"
stops 'one that never reads' 'did not read' -- echo invented
stops 'one that prints half a line' newline -- sh -c 'cat; printf half'
stops 'one that complains and exits with 0' '--stderr log' -- sh -c 'cat; echo skipped >&2'
stops 'grep without a match' '--ok 0,1' -- grep absent
stops 'one that is killed' 'signal 9' -- sh -c 'cat; kill -9 $$'
stops 'one whose child could still print' 'left a process' -- sh -c "cat; $sleeper &"
stops 'one that prints without end' 'more than' -- sh -c 'grep VmHWM /proc/$PPID/status > peak; exec yes'
peak=$(tr -dc 0-9 < peak)
check "in bounded memory: $peak KiB" test "$peak" -lt 400000

check 'a good program follows, and leaves a quiet child' "${pipe[@]}" out -- sh -c "cat; $sleeper > /dev/null &"
check 'it gets the record, and the others have stored nothing' wait_for 10 cmp -s records "$MOUNT/out/0"
check 'no child is left' wait_for 5 has_no_sleeper
check 'no shell has run the record' test ! -e taken

mkdir tmp "$MOUNT/keyed"
printf 'a\t1\n' >> "$MOUNT/keyed/.kv/0"
TMPDIR=$TEST_DIR/tmp worker_start keyed --state state -- sh -c "$sleeper & wait"
check 'a program with state runs' wait_for 20 has_sleeper
kill -KILL "$WORKER"
check 'kill -9 of the worker ends its children' wait_for 5 has_no_sleeper
check 'and removes their files' wait_for 5 rmdir tmp 2> /dev/null
finish
