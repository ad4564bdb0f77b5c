#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The system refuses a running node descriptors, then memory. The node names each shortage, and says when it is over.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"

needs prlimit kcat
start_node message.max.bytes=90000000
mkdir "$MOUNT/orders"
append_line "$MOUNT/orders/0" before
health_says() { grep -q "$1" "$MOUNT/.health"; }

files=$(prlimit --pid "$NODE_PID" --nofile --noheadings --raw --output SOFT)
prlimit --pid "$NODE_PID" --nofile=8:
exec 5<> "/dev/tcp/127.0.0.1/$PORT"
check '.health names the descriptors' wait_for 30 health_says '^out of descriptors: node [0-9]* since .*LimitNOFILE'
prlimit --pid "$NODE_PID" --nofile="$files":
exec 5>&-

head -c 80000000 /dev/zero > "$TEST_DIR/large"
used_kib=$(awk '/^VmData/ { print $2 }' "/proc/$NODE_PID/status")
prlimit --pid "$NODE_PID" --data=$(((used_kib + 30000) * 1024)):
check_not 'a record for which there is no memory is refused' \
    kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X message.max.bytes=90000000 -X retries=0 -X message.timeout.ms=10000 "$TEST_DIR/large"
check '.health names the memory' wait_for 30 health_says '^out of memory: node [0-9]* since '
prlimit --pid "$NODE_PID" --data=unlimited:

check 'a client is served again' produce orders 0 <<< after
check_equal 'nothing is lost' 'before after' "$(xargs < "$MOUNT/orders/0")"
check '.health is well again' wait_for 40 health_says '^ok$'
for kind in descriptors memory; do
    check ".errors names the shortage of $kind" grep -q "shortage.*$kind" "$MOUNT/.errors"
    check 'the log says that it is over' wait_for 40 grep -q "event=shortage_over of=$kind" "$NODE_LOG"
done
stop_node
finish
