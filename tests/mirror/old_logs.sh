#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Apache Kafka as the source, with logs as its earlier releases have left them, and after a loss of records.
# shellcheck disable=SC1091,SC2034,SC2154 # The fragments of tests/clients read and set variables.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"
causes damage 'it removes and replaces segments'
suite_dir=$(realpath "$(dirname "$0")/../clients")
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"

data=$TEST_DIR/apache-kafka/data
first=00000000000000000000.log

prepare_java
apache_settings=$one_coordinator$'\nlog.cleanup.policy=compact,delete'
PORT='' BOOTSTRAP=''
start_apache_kafka
site_address[old]=$APACHE
echo "bootstrap.servers=$APACHE" > "$MIRRORS/old.properties"
wait_for 60 ask old init - 0 1 0
for topic in trimmed lost unended late-ancient late-tail; do echo key:value | kcat -P -K: -b "$APACHE" -t "$topic"; done
cp "$data/lost-0/$first" "$TEST_DIR/lost"
{ ask old write trimmed 1 0 0 && ask old delete trimmed 2 && ask old write lost 1 0 0 && ask old begin unended 1 0 0; } > /dev/null
site_start new
check 'the mirror starts' at new mirror start old --topics '!late-*'
check 'and copies the bytes' is_copied trimmed lost unended
ask old delete trimmed 3 > /dev/null
check 'the start of an idle log follows' is_copied trimmed

kill "$APACHE_PID" && wait "$APACHE_PID"
rm "$data"/{lost,unended,late-ancient,late-tail}-0/0* "$data/.kafka_cleanshutdown"
cp "$TEST_DIR/lost" "$data/lost-0/$first"
ask old segment - 9 > "$data/unended-0/$first" # Compaction has removed the transaction and its marker.
ask old old_segment - > "$data/late-ancient-0/$first"
ask old segment - 2 5 > "$data/late-tail-0/$first"
: > "$data/late-tail-0/00000000000000000020.log"
java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$jars/*" kafka.Kafka "$data/../properties" >> "$data/../out" 2>&1 &
APACHE_PID=$!
wait_for 120 prints '0 20' ask old ends late-tail
check 'the mirror takes the other topics' at new mirror start old --topics '*'
check 'a loss stops its partition' wait_for 30 status_has 'lost.*from offset 1 to 3'
check 'so does a marker that was never seen' wait_for 30 status_has 'unended/0 is stopped'
check 'an old message format is named' wait_for 30 status_has 'late-ancient.*format 0 or 1'
check 'a gap at the end is closed' wait_for 30 prints '0 20' ask new ends late-tail
check 'the stopped partitions are rewound' at new mirror rewind old --topics lost,unended
check 'and copied' is_copied lost unended
site_kill new
site_start new
ask old write late-tail 1 0 0 > /dev/null
check 'the copy goes on behind the gap' wait_for 30 prints '0 23' ask new ends late-tail
check 'with the same records' has_same_records "$APACHE" "${site_address[new]}" late-tail
finish
