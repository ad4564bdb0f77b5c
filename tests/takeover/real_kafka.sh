#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node takes over what Apache Kafka 3.9 and 4.4 left, stopped and killed, and describes it as Kafka did.
# shellcheck disable=SC2317 # `prepare`, check and wait_for call the functions.
limit_seconds=900
# shellcheck source=tests/clients/connect.sh
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=tests/clients/java/prepare.sh
. "$suite_dir/java/prepare.sh"
# shellcheck source=tests/clients/beside/apache_kafka.sh
. "$suite_dir/beside/apache_kafka.sh"
needs kcat
here=$source_root/tests/takeover
prepare_java
new_jars=$jars
fetch_old_jars() { mvn -q -B -f "$here/kafka_3_9.xml" dependency:copy-dependencies -DoutputDirectory="$1"; }
old_jars=$(cache_for kafka-3.9 "$here/kafka_3_9.xml")
prepare "$old_jars" fetch_old_jars
check 'the client builds' javac -J-XX:TieredStopAtLevel=1 -nowarn -d "$TEST_DIR/classes" -cp "$new_jars/*" "$here/Metadata.java"

kafka=$TEST_DIR/apache-kafka
shared=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true
    super.users=User:ANONYMOUS log.retention.hours=168)
apache_settings=$(printf '%s\n' "${shared[@]}")
choose_port && sasl=$BOOTSTRAP && rmdir "$PORT_RESERVATION"
choose_port

metadata() {
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "$TEST_DIR/classes:$new_jars/*" Metadata "$1" "$2" "$has_groups" > "$TEST_DIR/$3"
}
as_user() {
    kcat -C -e -b "$sasl" -X security.protocol=SASL_PLAINTEXT -X "sasl.username=$1" -X "sasl.mechanism=$2" -X sasl.password=secret -t customers
}
count() { consume "$1" 0 | wc -l; }
has_snapshot() { compgen -G "$kafka/data/__cluster_metadata-0/*.checkpoint" > /dev/null; }

# $1 names the case, and $2 is the number of records in the topic "again".
take_over() {
    rm -rf "$TEST_DIR/data" && cp -a "$kafka/data" "$TEST_DIR/data"
    start_node "${shared[@]}" node.id=1 log.retention.check.interval.ms=100 "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$sasl"
    metadata show "$BOOTSTRAP" ours
    check "$1: topics, ids, settings, rules, users and quotas are Kafka's" diff "$TEST_DIR/kafkas" "$TEST_DIR/ours"
    check_equal 'the old records stay, and deleted ones do not return' "100 100 $2" "$(count customers) $(count ledger) $(count again)"
    check_equal 'ann reads with her password' 100 "$(as_user ann SCRAM-SHA-512 | wc -l)"
    seq 5 | kcat -P -b "$BOOTSTRAP" -t clicks -p 0 -X enable.idempotence=true
    check_equal "a new producer is not taken for one of Kafka's" 105 "$(count clicks)"
    check_not 'only defaults differ' grep -P 'event=(takeover_differs(?!.*note: by default)|stray_directory)' "$NODE_LOG"
}

for version in 3.9 4.4; do
    jars=$old_jars has_groups=no
    [ $version = 3.9 ] || jars=$new_jars has_groups=yes
    rm -rf "$kafka"
    start_apache_kafka
    check "Kafka $version is filled" metadata fill "$APACHE" kafkas
    check_equal 'with something of each kind' 'quota rule setting topic user' "$(cut -d ' ' -f 1 "$TEST_DIR/kafkas" | uniq | xargs)"
    kill "$APACHE_PID"
    wait "$APACHE_PID"
    take_over "$version, stopped" 100
    stop_node

    echo metadata.log.max.record.bytes.between.snapshots=2000 >> "$kafka/properties"
    run_apache_kafka
    check 'Kafka makes a snapshot' wait_for 60 has_snapshot
    check 'some of its metadata is changed and removed' metadata change "$APACHE" kafkas
    kill -KILL "$APACHE_PID"
    wait "$APACHE_PID" 2> /dev/null
    take_over "$version, killed" 0
    check_error 'a removed user cannot log in' 'Authentication failed' as_user bob SCRAM-SHA-256
    stop_node

    # The way back, by the manual's commands. A Kafka that was started too early leaves a new metadata log.
    rm -rf "$kafka/data" && mv "$TEST_DIR/data" "$kafka/data"
    mkdir "$kafka/data/__cluster_metadata-0"
    sed -n '/^## The way back$/,/^# /s/^    //p' "$source_root/examples/manual/topicfs-kafka.7.md" | (cd "$kafka/data" && bash)
    run_apache_kafka
    check_equal "Kafka $version reads the directory again, with the node's records" 105 \
        "$(kcat -C -e -q -b "$APACHE" -t clicks | wc -l)"
    seq 5 | kcat -P -b "$APACHE" -t clicks -p 0 -X enable.idempotence=true
    check_equal 'and appends to them' 110 "$(kcat -C -e -q -b "$APACHE" -t clicks | wc -l)"
    kill -KILL "$APACHE_PID"
    wait "$APACHE_PID" 2> /dev/null
done
finish
