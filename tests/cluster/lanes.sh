#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A follower receives one leader's partitions on several threads, and keeps them all when that leader is killed.
limit_seconds=120
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

replica_threads() {
    grep -hs '^replica-' /proc/"$(pid_of "$1")"/task/*/comm | sort | xargs
}

# produce FIRST LAST
produce() {
    local partition
    for partition in 0 1 2; do seq "$1" "$2" | kcat -P -b "$(address_of 2)" -t wide -p "$partition" -X enable.idempotence=true || return; done
}

has_setting() {
    "${TOPICFS%/*}/topicfs-tools" kafka-configs --bootstrap-server "$(address_of 2)" --broker 2 --describe | grep -q num.replica.fetchers=3
}

cluster_open 3
cluster_start
make_placed wide 1,2,3 1,2,3 1,2,3
check 'a few records are replicated' produce 1 10
check_empty 'without a thread of their own' replica_threads 2

check 'a running node takes num.replica.fetchers' "${TOPICFS%/*}/topicfs-tools" kafka-configs \
    --bootstrap-server "$(address_of 2)" --broker 2 --alter --add-config num.replica.fetchers=3
check 'and shows it' wait_for 10 has_setting
check 'more records are replicated' produce 11 20
check_equal 'three partitions of one leader have three threads' 'replica-1 replica-2 replica-3' "$(replica_threads 2)"
check 'which take further records' produce 21 20000

member_kill 1
check 'writes go on after the leader is killed' produce 20001 20010
for partition in 0 1 2; do
    check "partition $partition is whole" cmp <(seq 20010) <(kcat -C -b "$(address_of 2)" -t wide -p "$partition" -e -q)
done
member_stop 2
finish
