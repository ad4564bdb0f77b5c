#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A terminal shows a pipe's rate and lag. Ctrl-C ends the pipe cleanly, and is no failure of the records in hand.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

needs script
pipes_begin
mkdir "$MOUNT"/{in,out,dead}
seq 5 >> "$MOUNT/in/0"
pipe=("$TOPICFS" pipe -b "$BOOTSTRAP" in out --dead dead)
program=(sh -c 'cat; if test -e hang; then touch hangs; sleep 600; fi')
mkfifo keys
exec 5<> keys
SHELL=$BASH script -qec "exec ${pipe[*]@Q} -- ${program[*]@Q}" /dev/null < keys > screen &
worker_pids+=($!)
check 'it shows the counts, the rate and the lag' wait_for 20 grep -qE '5 in, 5 out, 0 dead, [0-9.]+ records/s, lag 0, 1 partition' screen
touch hang
echo 6 >> "$MOUNT/in/0"
check 'a slow run begins' wait_for 10 test -e hangs
seq 7 8 >> "$MOUNT/in/0"
check 'the lag grows' wait_for 10 grep -q 'lag 3,' screen
printf '\003' >&5
check 'Ctrl-C ends it with status 0' wait $!
check_equal 'only the totals stay on the screen' '5 in, 5 out, 0 dead' "$(sed 's/.*\x1b\[K//; s/\r//' screen)"
rm hang
check_empty 'without a terminal it is silent' "${pipe[@]}" --until-end -- "${program[@]}"
check_equal 'each record has come once' "$(seq 8)" "$(cat "$MOUNT/out/0")"
check_empty 'and none is a dead letter' cat "$MOUNT/dead/0"
finish
