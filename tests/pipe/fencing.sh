#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Outputs and state are exact through kill -9 of the program, the worker and the node, and a worker that wakes up late.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic in
mkfifo release
# It numbers the records by its state. One run waits when the test has made the folder `hold`.
line=(in out --state count --view kv --limit 10m -- sh -c '
    if rmdir hold 2> /dev/null; then echo $$ $PPID > held; read -r _ < release; fi
    exec awk "$0" /dev/fd/3 new=1 -' '!new {n = $2} new {print "k\t" $2 ":" ++n} END {print "k\t" n >> ENVIRON["STATE"]}')
sent=0
send() { printf 'k\t%s\n' $((++sent)) >> "$MOUNT/in/.kv/0"; }
is_exact() { has_values out "$(seq "$sent" | sed 's/.*/&:&/' | xargs)"; }
hold_a_run() {
    rm -f held
    mkdir hold
    send
    check 'a run is under way' wait_for 30 test -s held
    read -r program owner < held
}

worker_start "${line[@]}"
first=$WORKER
hold_a_run
kill -KILL "$program"
check 'a killed program runs again' wait_for 20 is_exact

hold_a_run
kill -STOP "$owner"
echo > release
worker_start "${line[@]}"
send
check 'another worker takes the partition and the state of a stopped one' wait_for 60 is_exact
kill -CONT "$first"
check 'the second worker leaves' worker_stop "$WORKER"
send
check 'the first has stored nothing of its old run, and has the new state' wait_for 60 is_exact

hold_a_run
kill_node
echo > release
start_node
send
check 'a commit waits for a killed node' wait_for 60 is_exact

hold_a_run
kill -KILL "$owner"
check 'a new worker waits for the partition of a killed one' pipe "${line[@]}"
check 'and every record has come once' is_exact
finish
