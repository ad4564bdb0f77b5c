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
. "$source_root/tests/pipe/crash_kafka.bash"

prepare_java
start_apache_kafka
BOOTSTRAP=$APACHE
count_logs 2
finish
