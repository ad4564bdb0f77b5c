#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Appends and transactions from afar, to a node as topicfs and as any Kafka.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/writes.bash"

start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
    transaction.max.timeout.ms=50000 # Less than a mount asks for first.
check_writes text "$BOOTSTRAP"
check_writes compat "$BOOTSTRAP" compat

# A user who may only write, and so cannot read the topic's settings.
mkdir "$MOUNT/box"
echo 2000 > "$MOUNT/box/.config/max.message.bytes"
echo 'TOPIC LITERAL box ALLOW WRITE * User:ANONYMOUS' > "$MOUNT/.acls"
seq 1200 > "$TEST_DIR/few"
for options in acks=1 acks=0,compat; do
    mount_remote writer "$BOOTSTRAP" -o "write,$options"
    check "$options: WRITE is enough to append and to sync" dd if="$TEST_DIR/few" of="$TEST_DIR/writer/box/0" bs=1M oflag=append conv=notrunc,fsync status=none
    check_error 'the broker refuses a long line' 'Message too long' append_line "$TEST_DIR/writer/box/0" "$(printf '%3000s' '')"
    check 'and the limit is named' last_error_has "$TEST_DIR/writer" 'max.message.bytes of box'
    unmount_remote writer
done
cat "$TEST_DIR/few" "$TEST_DIR/few" > "$TEST_DIR/twice"
check 'each line is stored' wait_for 5 cmp -s "$MOUNT/box/0" "$TEST_DIR/twice"
stop_node
finish
