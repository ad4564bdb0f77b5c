#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node takes over Apache Kafka's directory with a consumer, a share and a streams group, and each goes on where it was.
# The mount, the metrics, the status page and topicfs-tools show all three, and the mount changes their offsets and settings.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
needs kcat curl

prepare_java
check 'the members build' javac -J-XX:TieredStopAtLevel=1 -nowarn -d "$TEST_DIR/classes" -cp "$jars/*" "$suite_dir/beside/GroupTypes.java"
members() {
    timeout $((100 * ${PATIENCE:-1})) java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "$TEST_DIR/classes:$jars/*" \
        GroupTypes "$@" "$TEST_DIR/state"
}
# Apache Kafka's own settings.
apache_settings=$(printf '%s\n' group.streams.initial.rebalance.delay.ms=0 group.{consumer,share,streams}.{min.,}heartbeat.interval.ms=200 \
    offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3)
start_apache_kafka
check 'the groups work with Apache Kafka' members first "$APACHE"
kill -KILL "$APACHE_PID"
wait "$APACHE_PID" 2> /dev/null
mv "$TEST_DIR/apache-kafka/data" "$TEST_DIR/data"
mount=yes
start_node group.streams.initial.rebalance.delay.ms=0 topicfs.http.listener=127.0.0.1:0
groups=$MOUNT/.groups

# The columns $2 of the file $1, without the heading.
columns() {
    tail -n +2 "$groups/$1" | cut -f "$2" | xargs
}
get() {
    curl -sS --max-time 20 "http://127.0.0.1:$(sed -n 's/.* event=http_started .* port=//p' "$NODE_LOG" | tail -n 1)/$1" |
        sed 's|</td>|\||g; s/<[^>]*>//g' > "$TEST_DIR/page"
}
# Whether page $1 matches $2, with "|" between cells and without tags.
shows() {
    wait_for 10 page_matches "$@"
}
page_matches() {
    get "$1" && grep -q -- "$2" "$TEST_DIR/page"
}
has_metric() {
    shows metrics "^$1$"
}
tool() {
    "${TOPICFS%/*}/topicfs-tools" "kafka-$1" --bootstrap-server "$BOOTSTRAP" "${@:2}"
}
put() {
    /bin/echo "$2" > "$groups/$1"
}

# ---- as Apache Kafka left them ----
check_equal 'the offsets have come along' '6 3 4' "$(cat "$groups"/{readers,workers,flow}/jobs/0 | xargs)"
check_equal 'the groups are listed' 'flow readers workers' "$(cd "$groups" && echo *)"
for pair in readers:consumer workers:share flow:streams; do
    check_equal "${pair%:*} is an empty ${pair#*:} group" "Empty ${pair#*:} 0" "$(columns "${pair%:*}/.state" 1,2,5)"
    check "and is counted" has_metric "topicfs_groups{type=\"${pair#*:}\",state=\"Empty\"} 1"
done
check_equal 'a share group lists its partitions' jobs/0 "$(cd "$groups/workers" && echo */*)"
check_equal 'its lag leaves out the finished records' 'jobs 0 3 10 2 -' "$(columns workers/.lag 1-)"
check 'also in the metrics' has_metric 'kafka_consumergroup_lag_sum{consumergroup="workers",topic="jobs"} 2'
check_equal 'its state is not compacted' delete "$(tool configs --describe --all --topic __share_group_state | sed -n 's/^  cleanup.policy=\([a-z]*\).*/\1/p')"

# ---- with members ----
mkfifo "$TEST_DIR/stay"
members second "$BOOTSTRAP" < "$TEST_DIR/stay" > "$TEST_DIR/second" &
second=$!
exec 7> "$TEST_DIR/stay"
wait_for 60 grep -q ready "$TEST_DIR/second"
check_equal 'each group gets exactly its unfinished records' \
    $'readers [6, 7, 8, 9]\nworkers [3, 7]\nflow [4, 5, 6, 7, 8, 9]\nready' "$(cat "$TEST_DIR/second")"
for pair in readers:reader workers:worker flow:flow; do
    group=${pair%:*}
    check "$group has its member" grep -q "^${pair#*:}" <(columns "$group/.members" 3)
    check_equal 'which reads the partition' "$(columns "$group/.members" 1)" "$(columns "$group/.lag" 6)"
    check 'the page of the group shows it' shows "group?name=$group" "^jobs/0|${pair#*:}"
    check_error 'its offset cannot be set' 'busy' put "$group/jobs/0" 0
done
check 'the page of the groups names their types' shows groups '^workers|Stable share|1|jobs|'
check 'a stable share group is counted' has_metric 'topicfs_groups{type="share",state="Stable"} 1'
check 'rebalances are counted' has_metric 'topicfs_group_rebalances_total{consumergroup="readers"} [3-9]'
check_equal 'topicfs-tools describes the consumer group' 'readers jobs 0 6 10 4 reader' \
    "$(tool consumer-groups --describe --group readers | awk '$1 == "readers" { print $1, $2, $3, $4, $5, $6, $9 }')"
exec 7>&-
check 'the members leave' wait "$second"

# ---- changes by file ----
check_equal 'the share group has finished' 'jobs 0 10 10 0 -' "$(columns workers/.lag 1-)"
for group in readers workers flow; do
    check "the offset of $group is set" put "$group/jobs/0" 5
    check 'and moved' put "$group/jobs/0" -3
    check_equal 'its lag follows' '2 10 8' "$(columns "$group/.lag" 3-5)"
    check 'it is forgotten' put "$group/jobs/0" none
    check_not 'and its file is gone' test -e "$groups/$group/jobs/0"
done
put workers/jobs/0 1
check 'rmdir makes a share group forget a topic' rmdir "$groups/workers/jobs"
check_empty 'it has no offset then' ls "$groups/workers"
check_error 'another group refuses that' 'not permitted' rmdir "$groups/readers/jobs"

key=workers/.config/share.record.lock.duration.ms
check 'a setting is written with a unit' put $key 20s
check_equal 'it is read back' 20000 "$(cat "$groups/$key")"
check 'kafka-configs shows it' grep -q 'lock.duration.ms=20000 .*DYNAMIC_GROUP_CONFIG' <(tool configs --describe --group workers)
check_error 'a value beyond the bounds is refused' 'Invalid argument' put $key 61000
check '.errors names the bound' grep -q 'at most 60000' "$MOUNT/.errors"
tool configs --alter --entity-type groups --entity-name workers --add-config share.record.lock.duration.ms=25000 > /dev/null
kill_node
start_node
check_equal 'the value that kafka-configs set survives kill -9' 25000 "$(cat "$groups/$key")"
put $key default
check_equal 'default resets it' 30000 "$(cat "$groups/$key")"
check 'the groups are deleted' rmdir "$groups"/{readers,workers,flow}
check_empty 'and none is left' ls "$groups"
disconnect
