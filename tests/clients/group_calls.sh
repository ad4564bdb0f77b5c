#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Requests of consumer, share and streams groups, right and wrong ones, get the same answers from us as from Apache
# Kafka, field by field.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
needs kcat

prepare_java
prepare_python
# No assignment is delayed, so that the answers do not depend on the clock. Retention would take the records, which
# are of 1970.
settings=(group.{consumer,share,streams}.assignment.interval.ms=0
    # Tests min.heartbeat.interval.ms, min.session.timeout.ms: they limit a group's own keys, and short sessions end.
    group.{consumer,share,streams}.{min.heartbeat.interval.ms=100,min.session.timeout.ms=1000}
    group.{,streams.}initial.rebalance.delay.ms=0 group.{consumer,share}.max.size=10
    group.share.min.record.lock.duration.ms=1000 {offsets.topic,share.coordinator.state.topic,transaction.state.log}.num.partitions=1
    log.retention.ms=-1)
# A write that timed out on a busy machine would be sent again, and change an epoch twice.
apache_settings=$(printf '%s\n' "${settings[@]}" offsets.commit.timeout.ms=60000 share.coordinator.write.timeout.ms=60000)
connect "${settings[@]}"
start_apache_kafka
"$environment/bin/python" -B "$suite_dir/beside/group_calls.py" "$BOOTSTRAP" "$APACHE" "$PREFIX" "$@" || fail_quietly $?
disconnect
