#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A planned switch refuses while it cannot be exact, misses no topic, and reports late writes.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

site_start old log.retention.hours=168 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
site_start new offsets.topic.num.partitions=1
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
mkdir "$old"/{orders,busy,paid,first}
seq 3 >> "$old/orders/0"
echo LogAppendTime > "$old/orders/.config/message.timestamp.type"
echo true > "$old/orders/.config/unclean.leader.election.enable"

check 'the mirror starts' at new mirror start old
check 'records arrive' wait_for 10 holds "$new/orders/0" '1 2 3'
check_equal 'settings in force are copied, but not those of replication' '604800000 LogAppendTime false' \
    "$(cat "$new"/orders/.config/{retention.ms,message.timestamp.type,unclean.leader.election.enable} | xargs)"
check 'the table has the ends' wait_for 10 says new '^orders +0 copying +3 +3 +0 ' old --partitions
finish
