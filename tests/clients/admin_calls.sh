#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# kafka-python's admin client gets the same answers from us as from Apache Kafka, call by call.
limit_seconds=600
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
needs kcat

prepare_java
prepare_python
connect
# Apache Kafka's first retention, 30 s after its start, would take the records, which are of 1970.
apache_settings=log.initial.task.delay.ms=3600000
start_apache_kafka
run_program_beside() {
    "$environment/bin/python" "$suite_dir/beside/admin_calls.py" "$BOOTSTRAP" "$APACHE" "$PREFIX" || fail_quietly $?
}
run_program_beside
disconnect
