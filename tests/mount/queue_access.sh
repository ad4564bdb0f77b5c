#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An ordinary user makes and reads a queue with the rights that a Kafka client needs for it.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"

needs setpriv
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:ann' > "$TEST_DIR/principals"
start_node topicfs.insecure=true "topicfs.mount.principals.file=$TEST_DIR/principals" \
    offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1 \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cd "$MOUNT" || exit 1
ann() { timeout 20 setpriv --reuid=61001 --regid=61001 --clear-groups bash -c "$1"; }
allow() { echo "$1 LITERAL $2 ALLOW $3 * User:ann" > .acls; }
queue=.groups/work/jobs

mkdir jobs
seq 5 >> jobs/0
check 'the owner lets ann read the group' wait_for 60 allow GROUP work READ
check_equal 'she makes it' classic "$(ann 'mkdir .groups/work && cat .groups/work/.type')"
for right in DELETE ALTER_CONFIGS; do
    check_error "a queue needs $right" 'Permission denied' ann 'echo share > .groups/work/.type'
    check 'which her .errors names' ann "tail -n 1 .errors | grep -q $right"
    allow GROUP work $right
done
check_error 'and CREATE on its dead letter topic' 'Permission denied' ann 'echo share > .groups/work/.type'
check 'which her .errors names too' ann "tail -n 1 .errors | grep -q 'dlq.work .*need CREATE'"
check_equal 'the group stays as it was' classic "$(cat .groups/work/.type)"
allow TOPIC dlq.work CREATE
mkdir dlq.work
check_error 'a topic that she may not change is not used' 'File exists' ann 'echo share > .groups/work/.type'
allow TOPIC dlq.work DESCRIBE_CONFIGS
check_error 'even if she may look at it' 'Permission denied' ann 'echo share > .groups/work/.type'
check 'she is told the right' ann "tail -n 1 .errors | grep -q 'dlq.work .*need ALTER_CONFIGS'"
rmdir dlq.work
echo 'remove TOPIC LITERAL dlq.work ALLOW DESCRIBE_CONFIGS * User:ann' > .acls
check_equal 'then she makes one' share "$(ann 'echo share > .groups/work/.type && cat .groups/work/.type')"
check_equal 'with its topic' true "$(cat dlq.work/.config/errors.deadletterqueue.group.enable)"
allow GROUP other ALL
mkdir dlq.shared && echo true > dlq.shared/.config/errors.deadletterqueue.group.enable
check_equal 'a topic that the owner has set up needs no right, if she names it' share "$(ann 'cd .groups && mkdir other &&
    echo dlq.shared > other/.config/errors.deadletterqueue.topic.name && echo share > other/.type && cat other/.type')"
allow TOPIC jobs DESCRIBE
check_error 'its records need READ on the topic' 'Permission denied' ann "head -n 1 $queue/take"
allow TOPIC jobs READ
check_equal 'then she takes one' 1 "$(ann "head -n 1 $queue/take")"
check_equal 'and acknowledges another' 2 \
    "$(ann "exec < $queue/claim; read -r id job && echo \$id > $queue/ack && echo \$job")"

ann "cat $queue/next" > "$TEST_DIR/got" 2> "$TEST_DIR/said" &
reader=$!
check 'her reader waits behind the last record' wait_for 20 grep -qx 5 "$TEST_DIR/got"
echo 'remove TOPIC LITERAL jobs ALLOW READ * User:ann' > .acls
echo secret >> jobs/0
wait "$reader"
check 'until it loses the right' grep -q 'Permission denied' "$TEST_DIR/said"
check_equal 'and has got nothing newer' '3 4 5' "$(paste -s -d ' ' "$TEST_DIR/got")"
check_equal 'the owner gets that record' secret "$(timeout 20 grep -m 1 secret $queue/take)"
cd /
stop_node
finish
