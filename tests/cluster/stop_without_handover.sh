#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A leader stops without a handover, while writes wait for its followers. Those writes must not keep it alive: it would
# hold its partitions for seconds, and finish would find that it has blamed the network.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
cd "$TEST_DIR" || exit 1

cluster_open 3
cluster_start controlled.shutdown.enable=false
make_placed log 3,1,2
log=$(mount_of 1)/log/0

count_until_stopped() {
    local number=0
    until [ -e stopped ]; do echo $((++number)) || return; done
    echo $number > written
}
count_until_stopped | kcat -P -b "$BOOTSTRAP" -t log -p 0 -X enable.idempotence=true -X batch.num.messages=10 \
    -X queue.buffering.max.messages=100 2> producer.log &
producer=$!
check 'the producer writes' wait_for 20 test -s "$log"
member_stop 3
touch stopped
check 'the producer ends with the next leader' wait $producer
check_same 'every record is there once' <(seq "$(< written)") <(BOOTSTRAP=$(address_of 1) consume log 0)
finish
