#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Counts of a log are exact on Apache Kafka, although its broker and some workers are killed. See count_logs.bash.
# shellcheck source-path=SCRIPTDIR/../clients
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
. "$source_root/tests/pipe/count_logs.bash"

has_written_markers() {
    local states
    states=$(java -XX:TieredStopAtLevel=1 -cp "$jars/*" org.apache.kafka.tools.TransactionsCommand \
        --bootstrap-server "$APACHE" list) && [[ $states != *Prepare* ]]
}

# A single Kafka 4.4 that is killed between a commit and its markers may log the commit as complete and never write them.
# No producer can end that transaction. So the broker is killed with open transactions, but with no decided one.
crash_broker() {
    kill -STOP "${workers[@]}" 2> /dev/null # Some have just been killed.
    check 'Kafka has written its markers' wait_for 20 has_written_markers
    kill -KILL "$APACHE_PID"
    kill -CONT "${workers[@]}" 2> /dev/null
    wait "$APACHE_PID" 2> /dev/null
    run_apache_kafka
}

prepare_java
start_apache_kafka
BOOTSTRAP=$APACHE
count_logs 2
finish
