#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Pipes, mounts, mirrors and tools do their work under Apache Kafka's quotas, and name the quota.
# shellcheck source-path=SCRIPTDIR/../clients
limit_seconds=500
. "$(dirname "$0")/../harness.sh"
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
. "$source_root/tests/pipe/quotas.bash"

prepare_java
apache_settings=$(printf '%s\n' "${quota_settings[@]}")
start_apache_kafka
BOOTSTRAP=$APACHE
cd "$TEST_DIR" || finish
limit() {
    java -XX:TieredStopAtLevel=1 -cp "$jars/*" org.apache.kafka.tools.ConfigCommand --bootstrap-server "$BOOTSTRAP" \
        --alter --client "$1" --add-config "$2" >> limits.log 2>&1 || fail "Kafka takes $2"
}
# Kafka sends no record to a client that is beyond this quota, so the heartbeats alone must stay within it.
quota_checks 0.5
finish
