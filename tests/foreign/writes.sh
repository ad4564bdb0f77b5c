#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Appends and transactions from afar, to a node as topicfs and as any Kafka.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/writes.bash"

mount=no
start_node group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
    transaction.max.timeout.ms=50000 # Less than a mount asks for first.
check_writes text "$BOOTSTRAP"
check_writes compat "$BOOTSTRAP" compat
stop_node
finish
