#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An ordinary user stops `tail -f in/0 | PROGRAM >> out/0` under the service, and every record is whole.
# ROUNDS says how often each program is stopped.
: "${ROUNDS:=6}"
limit_seconds=$((120 + 5 * ROUNDS))
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
needs jq awk /usr/bin/python3
use_service_rights
start_node
cd "$TEST_DIR" || exit 1

user=(setpriv --reuid=61002 --regid=61002 --clear-groups env --default-signal -C "$MOUNT")
has_grown() { [ "$(stat -c %s "$MOUNT/$1/0")" -gt "$2" ]; }
# start TOPIC SCRIPT: a job with a process group of its own, as in a terminal. It has written when this returns.
start() {
    local size
    size=$(stat -c %s "$MOUNT/$1/0")
    "${user[@]}" setsid bash -c "$2" 2> ended &
    job=$!
    exec 5< ended
    wait_for 20 has_grown "$1" "$size" && return
    fail "$1: the job writes"
    stop KILL
    finish
}
# Each process of the job has the pipe open until it ends.
stop() {
    kill "-$1" -- "-$job"
    cat <&5 >> jobs.log
    wait "$job"
} 2> /dev/null

mkfifo ended
mkdir "$MOUNT/in"
seq -f '{"n":%g,"text":"an ordinary record of an ordinary size"}' 25000 | tee records >> "$MOUNT/in/0"
declare -A programs=(
    [jq]='jq -c .' [grep]='grep text' [sed]='sed s/absent//' [awk]="awk '{ print }'"
    [python]=$'/usr/bin/python3 -I -c "import sys\nfor line in sys.stdin: print(line.strip())"'
)
signals=(INT TERM INT KILL INT HUP)
for name in "${!programs[@]}"; do
    mkdir "$MOUNT/$name"
    lines=2000
    [ "$name" != python ] || lines=24000 # Its buffer has the block size of the file.
    for ((round = 0; round < ROUNDS; round++)); do
        start "$name" "tail -n $((lines + RANDOM % 1000)) -f in/0 | ${programs[$name]} >> $name/0"
        stop "${signals[round % ${#signals[@]}]}"
    done
    check_empty "$name: every record is whole after $ROUNDS stops" grep -m 5 -vxFf records "$MOUNT/$name/0"
done
check '.errors tells of the dropped lines' grep -q 'the writer was killed: its unfinished line' "$MOUNT/.errors"

mkdir "$MOUNT"/{shared,script,large,refused,stopped}
"${user[@]}" bash -c '{ sh -c "echo one; printf tw; kill \$\$"; echo three; } >> shared/0' 2> /dev/null
check_equal 'the command after a killed one begins a new line' 'one three' "$(xargs < "$MOUNT/shared/0")"
{ "${user[@]}" bash -c 'exec >> script/0; /usr/bin/printf "one\ntw"; kill $$'; } 2> /dev/null
check_equal 'a killed script leaves no line that its command began' one "$(cat "$MOUNT/script/0")"
yes line | head -c 1048576 > block
dd if=block of="$MOUNT/large/0" bs=1M oflag=append conv=notrunc status=none
check_equal 'a program that ends with a large write keeps its last line' l "$(tail -n 1 "$MOUNT/large/0")"

echo 1000 > "$MOUNT/refused/.config/max.message.bytes"
head -n 1500 records | jq -c 'if .n == 300 then .text *= 30 else . end' >> "$MOUNT/refused/0" 2> /dev/null
check 'jq writes on after a refused buffer' grep -q '"n":1500,' "$MOUNT/refused/0"
check_empty 'and the line that began in it is no record' grep -vxFf records "$MOUNT/refused/0"

start stopped 'tail -n 500 -f in/0 | jq -c . >> stopped/0'
stop_node
stop INT
start_node
check_empty 'the stop of the node leaves no half of a record either' grep -vxFf records "$MOUNT/stopped/0"
stop_node
finish
