#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new leader defers the batch of an unknown producer, but not for sarama, which has only three retries.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

needs python3
cluster_open 3
cluster_start topicfs.audit=false num.partitions=1
mkdir "$(mount_of 1)/orders"
append_line "$(mount_of 1)/orders/0" first
member_stop "$(settled leader_of orders 0)"
check 'another node leads' append_line "$(mount_of "$(living)")/orders/0" second
leader=$(address_of "$(settled leader_of orders 0)")

errors_of() { # SOFTWARE PRODUCER-ID
    python3 "$(dirname "$0")/by_hand.py" "$leader" send "$1" "$2" orders
}
check_equal 'a batch of librdkafka is deferred twice' '6 6 0' "$(errors_of librdkafka 900001)"
check_equal 'one of sarama is stored at once' 0 "$(errors_of sarama 900002)"
check_equal 'also if it does not give its name' 0 "$(errors_of none 900003)"
finish
