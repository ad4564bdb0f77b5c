#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checkpoints of three nodes go on after the controller is killed, and a node that saves nothing is named.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/../cluster/clients.sh"

bucket=$TEST_DIR/bucket
mkdir "$bucket"

health_says() {
    grep -q "$2" "$(mount_of "$1")/.health"
}
has_no_trouble() {
    local number
    for number in "${NODES[@]}"; do
        ! health_says "$number" '^backup' || return 1
    done
}
# Whether a whole round has begun since $1. The setting gives an idle cluster something to save.
has_checkpoint_since() {
    local newest
    echo "$((RANDOM + 100000000))" > "$(mount_of "$(living)")/orders/.config/retention.ms"
    newest=$(basename "$(printf '%s\n' "$bucket"/*/checkpoints/2* | tail -n 1)")
    [[ $newest == 2???????-* && $newest != *-torn && $newest > $1 ]]
}
tails_with() {
    grep -rl "$1" "$bucket"/*/tails | wc -l
}
# -m also limits the start of a transaction, for which the first one has to make the coordinator's topic.
commit() {
    local partition
    for partition in 0 1 2; do
        echo "$1-$partition" | kcat -P -b "$BOOTSTRAP" -t orders -p "$partition" -X transactional.id=copier \
            -m $((5 * ${PATIENCE:-1})) 2> /dev/null || return 1
    done
}
is_saved() {
    wait_for 30 has_checkpoint_since "$(date -u +%Y%m%d-%H%M%S-%3N)" || return 1
    [ "$(tails_with "$1-0")" -gt 0 ] && [ "$(tails_with "$1-1")" -gt 0 ] && [ "$(tails_with "$1-2")" -gt 0 ]
}

cluster_open 3
cluster_start "topicfs.backup.url=$bucket" topicfs.backup.interval.ms=100 topicfs.backup.age.max.ms=1500 \
    transaction.state.log.num.partitions=3
make_topic orders 3
check 'transactions are committed' commit first
check 'a whole checkpoint has them' is_saved first
uploads=$(tails_with first-)

# Some of these partitions will have no leader, which in the trash must do no harm.
root=$(mount_of "$(living)")
mkdir "$root/lonely"
echo 1 > "$root/lonely/.config/replication.factor"
echo 12 > "$root/lonely/.config/partitions"
rmdir "$root/lonely"

victim=$(settled controller)
survivor=$((victim % 3 + 1))
member_kill "$victim"
check 'transactions go on without the controller' wait_for 40 commit second
check 'a dead node that leads nothing tears no checkpoint' is_saved second
check_equal 'the new controller has uploaded nothing again' "$uploads" "$(tails_with first-)"
check_equal 'there is one generation' 1 "$(find "$bucket" -name format | wc -l)"

member_start "$victim" topicfs.backup.read.only=true
make_topic late 3
check 'a node that saves nothing is named' wait_for 30 health_says "$survivor" "node $victim.*topicfs.backup.read.only"
member_stop "$victim"
member_start "$victim"
check 'the warning ends with its cause' wait_for 30 has_no_trouble
finish
