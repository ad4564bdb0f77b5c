#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A job that polls by offset uses another name for each read. The node's memory does not grow with those names.
. "$(dirname "$0")/../harness.sh"
needs python3

read_names() {
    python3 - "$MOUNT/orders" "$1" "$2" << 'PYTHON'
import sys
for n in range(int(sys.argv[2]), int(sys.argv[3])):
    for name in f'.json/0@{n % 100}:{100 + n}', f'0@{n % 100}:{100 + n}', f'.all@-{n + 1}':
        with open(f'{sys.argv[1]}/{name}') as file:
            assert file.read(), name
PYTHON
}
memory_kib() { awk '/^RssAnon/ { print $2 }' "/proc/$NODE_PID/status"; }

start_node
mkdir "$MOUNT/orders"
seq 100 >> "$MOUNT/orders/0"
exec 5< "$MOUNT/orders/.json/0@-1"
check 'the first names are read' read_names 0 300
before=$(memory_kib)
check 'and 6,000 more' read_names 300 2300
check 'they cost less than 4 MiB' test $(($(memory_kib) - before)) -lt 4096
check 'a file that was open meanwhile is read' grep -q '"payload":"100"' <&5
exec 5<&-
stop_node
finish
