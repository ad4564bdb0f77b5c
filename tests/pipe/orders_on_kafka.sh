#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Orders reach PostgreSQL exactly from Apache Kafka, although workers, the broker and the database are killed. See load_orders.bash.
# shellcheck source-path=SCRIPTDIR/../clients
limit_seconds=900
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
. "$source_root/tests/pipe/load_orders.bash"
. "$source_root/tests/pipe/crash_kafka.bash"

prepare_java
start_apache_kafka
trap 'processes_end; kill -KILL "$APACHE_PID"; wait 2> /dev/null; rmdir "${apache_reservations[@]}" 2> /dev/null; clean_up' EXIT
BOOTSTRAP=$APACHE
load_orders
finish
