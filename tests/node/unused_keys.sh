#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each start warns of every key without effect, however many there are and wherever they are set.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"

start_node
for topic in orders payments; do
    mkdir "$MOUNT/$topic"
    echo 1000 > "$MOUNT/$topic/.config/flush.ms"
done
check 'a limit is set for all nodes' "$TOPICFS-tools" kafka-configs --bootstrap-server "$BOOTSTRAP" --alter --broker-defaults \
    --add-config remote.log.manager.fetch.max.bytes.per.second=1000
stop_node

: > "$NODE_LOG"
start_node confluent.setting.{1..40}=1 sasl.server.max.receive.size=1000
stop_node
check_equal 'the keys of the configuration are all named' 41 \
    "$(grep event=settings_without_effect "$NODE_LOG" | grep -Eo 'confluent.setting|sasl.server.max' | wc -l)"
check 'a key of topics is named' grep -q 'config_without_effect topic=orders key=flush.ms others=1 ' "$NODE_LOG"
check 'a dynamic key is named' grep -q 'config_without_effect node= key=remote.log.manager.fetch.max' "$NODE_LOG"
finish
