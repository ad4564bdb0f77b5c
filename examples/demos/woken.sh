#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A program sleeps until a shell appends a record. Kafka clients wake it, too.
set -e && cd "${1:-/mnt/kafka}"

mkdir bell
inotifywait -q -e modify --format 'woken by partition %f' bell &
while kill -0 $! 2> /dev/null; do echo ring >> bell/0 && sleep 0.1; done
rmdir bell

# It prints:
# woken by partition 0
