#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Windows, sessions and a join are exact on Apache Kafka, although its broker and some workers are killed. See nexmark/crash_jobs.bash.
# shellcheck source-path=SCRIPTDIR/../clients
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
. "$source_root/tests/pipe/nexmark/crash_jobs.bash"
. "$source_root/tests/pipe/crash_kafka.bash"

prepare_java
start_apache_kafka
trap 'workers_kill; kill -KILL "$APACHE_PID"; wait 2> /dev/null; rmdir "${apache_reservations[@]}" 2> /dev/null; clean_up' EXIT
BOOTSTRAP=$APACHE
crash_jobs 2
finish
