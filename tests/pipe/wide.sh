#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# With 200 partitions a worker has few processes and little memory, and an idle one starts no program.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic in 200
topic out
seq -f %01000g 500 > part
for ((p = 0; p < 200; p++)); do cat part >> "$MOUNT/in/$p"; done
worker_start in out --view values --jobs 2 -- sh -c 'echo 1 >> runs; wc -l; echo -1 >> runs'
has_counted() { [ "$(awk '{n += $1} END {print n}' "$MOUNT/out/0")" = "$1" ]; }
check '100 MB pass' wait_for 90 has_counted 100000
check 'in at most --jobs programs at a time' awk '(n += $1) > 2 {exit 1}' runs
peak=$(awk '/VmHWM/ {print $2}' "/proc/$WORKER/status")
check "and in less memory than that: $peak KiB" test "$peak" -lt 80000
rm runs
echo last >> "$MOUNT/in/199"
check 'one more record passes' wait_for 20 has_counted 100001
check 'the worker stops' worker_stop "$WORKER"
check_equal 'the idle partitions have started no program' '1 -1' "$(xargs < runs)"
finish
