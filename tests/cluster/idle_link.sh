#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A bad link is found also between nodes that share no partition, and one of its ends steps back.
limit_seconds=120
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

all_say() {
    local number
    for number in 1 2 3; do timeout 5 grep -Eq "$1" "$(mount_of "$number")/.health" || return 1; done
}

cluster_open 3
cluster_start topicfs.audit=false # The audit is a topic, which the nodes would share.
check 'all is well' wait_for 20 all_say '^ok$'
controller=$(settled controller)
one=$((controller % 3 + 1))
other=$((one % 3 + 1))
cut_between "$one" "$other"
check 'every node names the link' \
    wait_for 30 all_say "^bad link: no records get through between node ($one .* node $other|$other .* node $one) "
check 'one end steps back' wait_for 20 all_say "^bad link: node ($one|$other) .* has stepped back"
heal "$one"
check 'and returns when the link works' wait_for 60 all_say '^ok$'
finish
