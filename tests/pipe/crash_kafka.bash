# SPDX-License-Identifier: Apache-2.0
# crash_broker kills a single Apache Kafka, and starts it again. The array $workers has the process ids of the pipes.
# shellcheck shell=bash disable=SC2154 # The script sets the variables.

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
