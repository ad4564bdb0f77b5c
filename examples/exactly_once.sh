#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Reads orders and writes a result for each to another topic, exactly once: the results and how far it has read are
# committed together. Kill it at any moment and start it again, or run several at once: none is missed or repeated.
# This shows .tx. `topicfs pipe` does such work in one command, and far faster: see manual/guides/transform.md.
#
#     examples/exactly_once.sh [MOUNTPOINT] &
#     echo "a book" >> /mnt/kafka/orders/0; tail -n 1 -f /mnt/kafka/results/0
set -eu
cd "${1:-/mnt/kafka}"
mkdir -p orders results
exec 5<> .tx
echo '{"group":"results","topic":"orders"}' >&5
# The line is edited, not built anew, so binary keys (key_b64) and headers stay. A binary or null value passes unchanged.
result='.topic = "results" | del(.partition, .offset, .ts) | if .payload then .payload = "done: " + .payload else . end'
failures=0
while [ "$failures" -lt 10 ] && read -r order <&5; do
    if jq -c "$result" <<< "$order" >&5 && echo commit >&5; then
        failures=0
    else # The order is read again. That helps after a rebalance or a restart, but not if its result is refused.
        failures=$((failures + 1))
        echo abort >&5
    fi
done
echo "$0: stopped, and no order is lost. The last error: $(tail -n 1 .errors | cut -f 5)" >&2
exit 1
