#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Which programs write to a partition, and which read it?
set -e && cd "${1:-/mnt/kafka}"

mkdir load
vmstat 1 >> load/0 &
tail -f load/0 > /dev/null &
until [ "$(lsof -w load/0 | grep -c 'vmstat\|tail')" = 2 ]; do sleep 0.1; done
lsof -w load/0 | awk 'NR > 1 { print $1, ($4 ~ /w/ ? "writes" : "reads") }' | sort
kill %1 %2
wait
rmdir load

# It prints:
# tail reads
# vmstat writes
