#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster of an older release is upgraded while producers and groups work. No record and no committed offset is lost,
# and all its other data and its backup open whole. From 0.7.0 on it goes node by node, and one node first goes back.
# The nodes of an earlier release all stop.
# Usage: upgrade.sh RELEASE
limit_seconds=500
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
. "$(dirname "$0")/clients.sh"

release=${1:-} . "$(dirname "$0")/../released.sh"
. "$source_root/tests/stored_data.bash"
new=$TOPICFS
clients_build
cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start "${stored_settings[@]}"
MOUNT=$(mount_of 1)

steps=0
has_all_steps() {
    [ "$(timeout 30 cat "$(mount_of "$1")/steps/0")" = "$(seq "$steps")" ]
}
# replace_program NUMBER PROGRAM WHEN: each program on the way adds a record.
replace_program() {
    member_stop "$1"
    TOPICFS=$2 member_start "$1" || finish
    check "node $1 is in sync $3" wait_for 30 all_in_sync steps 1 3
    check "it takes a record $3" append_line "$(mount_of "$1")/steps/0" $((++steps))
    check "and shows all records $3" wait_for 20 has_all_steps "$1"
}
make_topic steps 1
stored_write
! release_has_backup || stored_save
if release_rolls; then
    replace_program 2 "$new" 'on trial'
    replace_program 2 "$TOPICFS_OLD" 'after the trial'
fi

plain_kind=unordered # journal.h: without idempotence a retry may be overtaken when a leader stops
clients_begin
# The first release kept groups with a negative hash in another partition than Apache Kafka: these two, not `readers`.
consumer_begin port billing b1
mkdir "$(mount_of 1)/.groups/my-group"
for partition in 0 1 2; do echo start > "$(mount_of 1)/.groups/my-group/port/$partition"; done
clients_work 1000 'on the old release'
echo 5 > "$(mount_of 2)/.groups/my-group/port/1"

# No answer may say that the group has another offset or none.
offsets_stand() {
    local number
    for number in "${NODES[@]}"; do
        check_equal "node $number finds what my-group has committed $1" '0 5 0' \
            "$(timeout 30 cat "$(mount_of "$number")"/.groups/my-group/port/{0,1,2} | xargs)"
    done
}
offsets_stand 'on the old release'

# The second column is the level in use, and the last is the highest that the node knows.
level_is_newest() {
    awk '$1 == "topicfs.version" { newest = $2 == $NF } END { exit !newest }' "$(mount_of "$1")/.cluster/features"
}
group_features() {
    grep -cE '^(group|share|streams)\.version\s+[12]\s' "$(mount_of "$1")/.cluster/features"
}
check_schemas() {
    /bin/echo "$1" > "$(mount_of 2)/port/.config/confluent.key.schema.validation"
}
limit_deliveries() {
    /bin/echo 3 > "$(mount_of 2)/.groups/my-group/.config/share.delivery.count.limit"
}
transaction() {
    timeout "$1" kcat -P -b "$BOOTSTRAP" -t once -X transactional.id=upgrade <<< "$2" 2>> "$TEST_DIR/transactions"
}
committed_are() {
    [ "$(timeout 10 kcat -C -b "$BOOTSTRAP" -t once -X isolation.level=read_committed -e -q)" = "$1" ]
}
make_topic once 1
committed=late
# The first release has no transactions.
if [ "$release_format" -gt 1 ]; then
    committed=$'old\nlate'
    check 'the old release commits a transaction' transaction 30 old
fi
if release_rolls; then
    committed=$'old\nearly\nlate'
    for number in 2 3 1; do
        if [ "$number" = 3 ]; then
            exec 7< "$(mount_of 3)/once/0"
            kill -USR2 "$(pid_of 3)"
            check 'the old program hands over its mount' wait "$(pid_of 3)"
        else
            member_stop "$number"
        fi
        member_start "$number" || finish
        if [ "$number" = 3 ]; then
            check_equal 'a file that was open is read through the new program' old "$(timeout 30 head -n 1 <&7)"
            exec 7<&-
            check 'nodes of both releases commit a transaction' transaction 30 early
        fi
        clients_work 1000 "with node $number upgraded"
        offsets_stand "with node $number upgraded"
    done
else
    cluster_stop
    cluster_start "${stored_settings[@]}"
    offsets_stand 'after the stop of all nodes'
fi
stored_check upgraded
for number in "${NODES[@]}"; do check "node $number has the newest level" wait_for 20 level_is_newest "$number"; done
for number in "${NODES[@]}"; do check_equal "node $number has the new types of group" 3 "$(group_features "$number")"; done
check 'a group takes a setting' limit_deliveries
check 'a topic may check schemas' check_schemas true
check_schemas false
check 'transactions are served' transaction 30 late
check 'and committed records are read' wait_for 20 committed_are "$committed"
clients_work 1000 'on the new release'
offsets_stand 'on the new release'
for number in "${NODES[@]}"; do
    member_stop "$number"
    member_start "$number" || finish
    offsets_stand "after another restart of node $number"
done
clients_end
cluster_stop
if release_has_backup; then
    rm -r "$TEST_DIR"/[123]/data
    cluster_start "${stored_settings[@]}"
    stored_restore
    cluster_stop
fi
finish
