#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Under 0.4.0 a node that had grown into a cluster kept one replica of its topics. After the upgrade the status says so.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
needs jq
release=11230b2b . "$source_root/tests/released.sh"

cluster_open 3
one=$(mount_of 1)
TOPICFS=$TOPICFS_OLD start_node node.id=1 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
mkdir "$MOUNT/old"
seq 3 | kcat -P -b "$BOOTSTRAP" -t old -X transactional.id=job 2> "$TEST_DIR/kcat.log"
stop_node
mv -T "$TEST_DIR/data" "$TEST_DIR/1/data"
BOOTSTRAP=$cluster_list
TOPICFS=$TOPICFS_OLD cluster_start min.insync.replicas=2
check 'release 0.4.0 replicates only internal topics' wait_for 30 isr_is_full __transaction_state 0 3

cluster_stop
cluster_start min.insync.replicas=2
check 'the upgraded cluster is healthy' wait_for 30 grep -qx ok "$one/.health"
mkdir "$one/new"
check_equal 'the upgrade gives only new topics three replicas' '1 3' "$(cat "$one"/{old,new}/.config/replication.factor | xargs)"
check_equal 'the status names the old one' '["old"]' "$("$TOPICFS" status --json -b "$BOOTSTRAP" | jq -c .topics_with_one_replica)"
read -ra advice < <("$TOPICFS" status -b "$BOOTSTRAP" | sed -n 's/.*lost disk: topicfs //p')
check 'with a command' "$TOPICFS" -b "$BOOTSTRAP" "${advice[@]}"
check 'that replicates it' wait_for 30 isr_is_full old 0 3
finish
