#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# MirrorMaker 2 mirrors records and topic settings between Apache Kafka and a node, both ways at once.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
needs kcat

watch_mirror() {
    "$environment/bin/python" "$suite_dir/beside/mirror.py" "$BOOTSTRAP" "$APACHE" "$1"
}

prepare_java
prepare_older_java
prepare_python
connect
start_apache_kafka
check 'a topic with records on either side' watch_mirror begin
# Its own defaults, but for how often it looks and for replication factors that one node cannot meet.
cat > "$TEST_DIR/mirror.properties" << PROPERTIES
clusters=ours,apache
ours.bootstrap.servers=$BOOTSTRAP
apache.bootstrap.servers=$APACHE
ours->apache.enabled=true
apache->ours.enabled=true
topics=from-.*
refresh.topics.interval.seconds=2
sync.topic.configs.interval.seconds=2
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
PROPERTIES
java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$OLDER_JARS/*" org.apache.kafka.connect.mirror.MirrorMaker \
    "$TEST_DIR/mirror.properties" > "$TEST_DIR/mirror.log" 2>&1 &
beside_pids=$!
watch_mirror run || fail_quietly $?

# Apache Kafka's topics as files: what its own clients read there.
prod=$TEST_DIR/prod
mkdir "$prod"
check 'topicfs mount shows the topics of Apache Kafka' "$TOPICFS" mount "$APACHE" "$prod"
kcat -C -b "$APACHE" -t from-apache -p 0 -e -q -f '%k\t%s\n' > "$TEST_DIR/read"
check 'there are records' test -s "$TEST_DIR/read"
check_same 'which are the same there' "$TEST_DIR/read" "$prod/from-apache/.kv/0"
check 'it is unmounted' wait_for 10 umount "$prod"
disconnect
