#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Java's consumer, share consumer and Kafka Streams move from Apache Kafka, and go on in groups of their own types.
limit_seconds=400
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"
# shellcheck source=tests/clients/java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"
# shellcheck source=tests/clients/beside/apache_kafka.sh
. "$source_root/tests/clients/beside/apache_kafka.sh"
prepare_python
prepare_java
javac -J-XX:TieredStopAtLevel=1 -nowarn -d classes -cp "$jars/*" "$suite_dir/beside/GroupTypes.java"
members() {
    timeout $((100 * ${PATIENCE:-1})) java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "classes:$jars/*" GroupTypes "$@" state
}
# Runs the members until descriptor 7 is closed.
members_stay() {
    : > got
    members "$@" < hold > got &
    staying=$!
    exec 7> hold
    wait_for 100 grep -q ready got
}

start_node "topicfs.mirror.dir=$MIRRORS"
# Apache Kafka's own settings.
apache_settings=$(printf '%s\n' group.streams.initial.rebalance.delay.ms=0 group.{consumer,share,streams}.{min.,}heartbeat.interval.ms=200 \
    offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3)
start_apache_kafka
echo "bootstrap.servers=$APACHE" > "$MIRRORS/old.properties"
mkfifo hold
check 'the groups work with Apache Kafka' members first "$APACHE"
mirror start old
check 'the mirror switches' mirror switch old > switched
cat switched
check 'it says which records come again' grep -q 'workers goes on at offset 3 of jobs/0: up to 5 records' switched
check_equal 'Kafka Streams has its metadata' "$(offsets show "$APACHE" flow jobs | grep '^4 .')" "$(offsets show "$BOOTSTRAP" flow jobs)"
check_equal 'a setting has come along' earliest "$(cat "$MOUNT/.groups/workers/.config/share.auto.offset.reset")"
members_stay second "$BOOTSTRAP"
check_equal 'each group goes on at its offset' \
    $'readers [6, 7, 8, 9]\nworkers [3, 4, 5, 6, 7, 8, 9, uncounted]\nflow [4, 5, 6, 7, 8, 9]\nready' "$(cat got)"
check_equal 'with its own type' 'consumer share streams' "$(cat "$MOUNT"/.groups/{readers,workers,flow}/.type | xargs)"
exec 7>&-
wait "$staying"

site_start second
at second mirror start old
members_stay second "$APACHE"
at second obstacle 'a consumer group with members is named' 'group readers has members on the source that use jobs: reader at'
check 'and a share group' grep -q 'group workers .* use jobs: worker at' obstacles
check 'and a streams group' grep -q 'group flow .* use jobs: flow' obstacles
exec 7>&-
wait "$staying"
check 'the switch follows when they have left' at second mirror switch old
check_equal 'a share group that has finished gets no record again' '6 10 10' "$(cat second/mount/.groups/{readers,workers,flow}/jobs/0 | xargs)"
disconnect
