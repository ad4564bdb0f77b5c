#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replicas are equal after an accepted loss, also if only some of them had compacted the values that the lost records replaced.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$source_root/tests/crash/holes.bash"
causes damage 'it removes segments'

accept_anywhere() {
    local node
    for node in "${NODES[@]}"; do
        MOUNT=$(mount_of "$node")
        ! health_has "^damaged: $1/0 .*accept-loss" || { accept_as_told "$1"; return; }
    done
    return 1
}

has_compacted() { grep -q "event=compacted .*keys.* offset=400 " "$TEST_DIR/$1/node.log"; }
metric_is() { grep -qx "topicfs_$1 $2" "$MOUNT/.metrics"; }
as_nobody() { setpriv --reuid=nobody --clear-groups bash -c "echo '$1' > '$MOUNT/.brokers/2/.ctl'"; }

chmod 755 "$TEST_DIR"
node_options=(-o allow_other)
cluster_open 3
cluster_start log.cleaner.enable=false super.users=User:ANONYMOUS authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
MOUNT=$(mount_of 1)
wait_for 20 has_voters 1 3
for topic in keys plain; do
    make_placed $topic 1,2,3
    make_segmented $topic && fill $topic 100 300 && fill $topic 100 200 && fill $topic 300 500
done
echo compact > "$MOUNT/keys/.config/cleanup.policy"
member_stop 3
member_start 3 log.cleaner.enable=true log.cleaner.backoff.ms=200
check 'one replica compacts' wait_for 30 has_compacted 3
for topic in keys plain; do wait_for 30 isr_is_full $topic 0 3; done
for node in 3 2 1; do member_stop $node; done
for directory in "$TEST_DIR"/[123]/data/{keys,plain}-0; do check 'a segment is lost' lose_segments "$directory" 200; done
cluster_start "${cluster_settings[@]}"

for topic in keys plain; do check "the loss in $topic is accepted" wait_for 60 accept_anywhere $topic; done
MOUNT=$(mount_of 2)
check_error 'a pass needs the right to alter the cluster' 'Permission denied' as_nobody scrub
echo 'CLUSTER LITERAL kafka-cluster ALLOW ALTER * User:nobody' >> "$MOUNT/.acls"
check_error 'a new copy also needs the right to delete records' 'Permission denied' as_nobody 'copy-anew plain/0'
check 'a pass begins' as_nobody scrub
check 'and ends' wait_for 30 metric_is scrub_running 0
check 'all replicas are compared' wait_for 60 metric_is scrub_uncompared_partitions 0
check 'and are equal' health_lacks '^replicas differ'
for node in 1 3; do check "node $node shows the same keys" cmp "$MOUNT/keys/.kv/0" "$(mount_of $node)/keys/.kv/0"; done
finish
