#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A takeover of Apache Kafka's directory brings its metadata along, or refuses and changes nothing.
# shellcheck disable=SC2317 # check and wait_for call the functions.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs kcat python3
data=$TEST_DIR/data
log=$data/__cluster_metadata-0/00000000000000000000.log
choose_port && sasl=$BOOTSTRAP sasl_reservation=$PORT_RESERVATION
choose_port
trap 'rmdir "$sasl_reservation"; clean_up' EXIT
open=(node.id=1 log.retention.hours=168 log.retention.check.interval.ms=100 "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$sasl")
settings=("${open[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true)
ann=(-b "$sasl" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=ann -X sasl.password=secret)

kafka_left() {
    rm -rf "$data"
    : > "$NODE_LOG"
    python3 -B "$source_root/tests/takeover/kafka_directory.py" "$data" "$@"
}
count() { wc -l < "$MOUNT/$1"; }
has_expired() { [ "$(count "$1")" = 0 ]; }
setting() { (cd "$MOUNT/$1/.config" && cat "${@:2}" | xargs); }
topics() { (cd "$MOUNT" && echo *); }
checksum() { (cd "$data" && find . -printf '%p %m %T@\n' | sort && find . -type f -exec cat {} +) | sha256sum; }
overrides() { printf -- '--override\n%s\n' "log.dirs=$data" topicfs.registry.listener=none topicfs.http.listener=none "$@"; }

# refused WORDS PATTERN KIND SETTING...: KIND accepts it; none: nothing does. The node would run in the background.
refused() {
    local before arguments said=$TEST_DIR/said
    before=$(checksum)
    mapfile -t arguments < <(overrides "${@:4}")
    if "$TOPICFS" --no-mount "${arguments[@]}" 2> "$said"; then
        fail "$1 is refused"
        kill -KILL "$(cat "$data/topicfs.pid")"
    fi
    check "$1 is named" grep -q -- "$2" "$said" || cat "$said"
    if [ "$3" = none ]; then
        check_not 'without a way to accept it' grep -q topicfs.takeover.accept "$said"
    else
        check "with the key that accepts $3" grep -q "give topicfs.takeover.accept=$3\$" "$said"
    fi
    check_equal 'and nothing has changed' "$before" "$(checksum)"
}

# ---- a stock directory, of a Kafka that was killed while it wrote ----
kafka_left
head -c 70 "$log" > "$TEST_DIR/torn" && cat "$TEST_DIR/torn" >> "$log"
echo crashed > "$data/topicfs.crash.new" # An earlier attempt at the takeover has crashed.
id=$(sed -n 's/topic_id: //p' "$data/ledger-0/partition.metadata")
start_node "${settings[@]}"
check_equal 'a deleted topic does not come back' 'clicks customers ledger' "$(topics)"
check "a topic without settings has the node's retention" wait_for 20 has_expired clicks/0
check_equal 'the others keep their records' '10 10' "$(count customers/0) $(count ledger/2)"
check_equal 'and their settings' 'compact -1' "$(setting customers cleanup.policy) $(setting ledger retention.ms)"
check_equal 'and their ids' "$id" "$(sed -n 's/topic_id: //p' "$data/ledger-0/partition.metadata")"
check_equal "Kafka 3's settings are translated" '1048576 900000 900000' "$(setting ledger segment.bytes message.timestamp.{before,after}.max.ms)"
check 'with a note' grep -q 'takeover_differs.*ledger gets segment.bytes=1048576 in place of 5000' "$NODE_LOG"
check 'that the directory keeps' grep -q 'note: topic ledger loses message.format.version' "$data/topicfs.takeover"
check_equal "the brokers' default has come along" 2000000 "$(setting clicks max.message.bytes)"
check_equal 'and the quota' producer_byte_rate=1000000 "$(cat "$MOUNT/.users/ann/quota")"
check_error 'a client without a login cannot read the protected topic' 'authorization failed' kcat -C -e -q -b "$BOOTSTRAP" -t customers
check_equal 'ann can, with her password' 10 "$(kcat -C -e -q "${ann[@]}" -t customers | wc -l)"
echo new | kcat -P -b "$BOOTSTRAP" -t ledger -p 0 -X enable.idempotence=true -d eos 2> "$TEST_DIR/producer"
check "a new producer's id is above Kafka's" test "$(sed -n 's/.*Acquired PID{Id:\([0-9]*\).*/\1/p' "$TEST_DIR/producer")" -ge 5000
check_equal "and the leader epoch above Kafka's last" '8 10' "$(tail -n 1 "$data/ledger-0/leader-epoch-checkpoint")"
echo 5000000 > "$MOUNT/ledger/.config/retention.bytes"
kill_node

# A crash came between the last two steps, or somebody has renamed the log back.
mv "$data/__cluster_metadata.adopted" "$data/__cluster_metadata-0"
start_node "${settings[@]}"
check_equal 'the next start does not read the metadata again' '1 5000000' \
    "$(grep -c event=apache_kafka_taken_over "$NODE_LOG") $(setting ledger retention.bytes)"
check 'and finishes the takeover' test -d "$data/__cluster_metadata.adopted"
check_not 'without a warning' grep -q taken_over_without_metadata "$NODE_LOG"
stop_node

# An earlier release leaves no mark.
rm "$data/topicfs.takeover"
for _ in 1 2; do
    start_node "${settings[@]}"
    check_equal "an earlier release's takeover stays, and gets one warning" '1 5000000' \
        "$(grep -c 'level=warning event=taken_over_without_metadata' "$NODE_LOG") $(setting ledger retention.bytes)"
    stop_node
done

# ---- defaults that differ ----
named_keys() { sed -En 's/^note: (by default.* set|one node does not need) ([a-z.]*)=.*/\2/p' "$data/topicfs.takeover" | xargs; }
check_defaults() {
    start_node node.id=1 topicfs.takeover.accept=rules "${@:3}"
    check_equal "$1" "$2" "$(named_keys)"
    stop_node
}
kafka_left
check_defaults "Kafka 3's other defaults are named" 'log.retention.ms topicfs.trash.retention.ms log.message.timestamp.after.max.ms'
check 'also in the log' grep -q 'takeover_differs.*for ever.*log.retention.ms=604800000' "$NODE_LOG"
kafka_left kafka_4 retention
check_defaults 'a dynamic setting is no default' topicfs.trash.retention.ms
kafka_left kafka_4
check_defaults 'nor is a key in another unit, but a factor of 1 is named' offsets.topic.replication.factor \
    log.retention.hours=168 topicfs.trash.retention.ms=0 offsets.topic.replication.factor=1

# ---- refusals ----
while IFS='|' read -r variant kind pattern; do
    kafka_left "$variant"
    refused "$variant" "$pattern" "$kind" "${settings[@]}"
    check_not 'no secret is shown' grep -q hunter2 "$TEST_DIR/said"
done << 'ROWS'
newer_version|metadata|metadata.version 34 is newer than Apache Kafka 4.4
newer_record|metadata|type 30 and version 0 is newer
other_broker|partitions|far-0 is on another broker
replicated|partitions|far-0 has replicas on other brokers
other_disk|partitions|far-0 is in another of several log.dirs
tiered|tiered|topic ledger loses the records that are only in Kafka's remote storage
unknown_policy|settings|topic clicks loses cleanup.policy=archive
keystore|settings|broker 1 loses listener.name.outside.ssl.keystore.password
long_rule|rules|an access rule that allows User:ann
odd_user|users|user eve loses a password
host_quota|quotas|connection_creation_rate of "localhost"
token|tokens|a delegation token of User:ann
ROWS
kafka_left
refused 'a node without an authorizer' 'would not enforce them: set authorizer.class.name' rules "${open[@]}"
refused 'another node.id' 'belongs to node 1, but node.id is 2' none "${settings[@]}" node.id=2
refused 'a second data directory' 'several directories' none "${settings[@]}" "log.dirs=$data,$TEST_DIR/second"
mv "$data/ledger-1" "$TEST_DIR"
refused 'a missing partition' 'ledger-1 is missing' partitions "${settings[@]}"
refused 'accepting another kind' 'ledger-1 is missing' partitions "${settings[@]}" topicfs.takeover.accept=metadata
mv "$TEST_DIR/ledger-1" "$data/ledger-3"
truncate -s 100 "$log"
refused 'a metadata log that lacks its end' 'clicks-0 has records that will not be served' topics "${settings[@]}"
kafka_left
printf X | dd of="$log" bs=1 seek=300 conv=notrunc status=none
refused 'a damaged metadata log' '00000000000000000000.log: the batch at byte [0-9]* is damaged' metadata "${settings[@]}"

# ---- accepted doubts ----
kafka_left tiered unknown_policy token
start_node "${settings[@]}" topicfs.takeover.accept=tiered,settings,tokens
check_equal 'each accepted doubt is reported' 3 "$(grep -c 'level=warning event=takeover_differs what="accepted' "$NODE_LOG")"
check_equal 'a topic whose policy is lost keeps everything' 'delete -1 -1' "$(setting clicks cleanup.policy retention.{ms,bytes})"
check_equal 'a tiered topic becomes a local one' 'false -2' "$(setting ledger remote.storage.enable local.retention.ms)"
stop_node

# ---- ZooKeeper, and a Kafka before 2.4 ----
kafka_left
rm -r "$data/__cluster_metadata-0" "$data"/*/partition.metadata "$data/gone-0"
printf '%s\n' version=0 broker.id=1 > "$data/meta.properties"
printf '%s\n' 0 2 '0 0' '41 10' > "$data/ledger-0/leader-epoch-checkpoint"
refused "ZooKeeper's broker" 'kept its metadata in ZooKeeper' metadata "${settings[@]}"
start_node "${settings[@]}" topicfs.takeover.accept=metadata log.cleanup.policy=compact,delete log.retention.bytes=1B
stop_node
start_node "${settings[@]}" log.cleanup.policy=compact,delete log.retention.bytes=1B
echo 1ms > "$MOUNT/clicks/.config/retention.ms"
check 'a topic expires once the operator says so' wait_for 20 has_expired clicks/0
check_equal 'no other expires or is compacted' '10 10 delete' "$(count customers/0) $(count ledger/2) $(setting customers cleanup.policy)"
echo new >> "$MOUNT/ledger/0"
check "the leader epoch is above the log's" test "$(tail -n 1 "$data/ledger-0/leader-epoch-checkpoint" | cut -d ' ' -f 1)" -gt 41
check_error 'the authorizer admits no client' 'authorization failed' kcat -C -e -q -b "$BOOTSTRAP" -t ledger
echo 'TOPIC LITERAL ledger ALLOW READ * User:ANONYMOUS' >> "$MOUNT/.acls"
check_equal 'until a rule does' 10 "$(consume ledger 1 | wc -l)"
stop_node

# ---- the metadata in other places ----
kafka_left
mkdir "$TEST_DIR/metadata" && mv "$data/__cluster_metadata-0" "$TEST_DIR/metadata" && cp "$data/meta.properties" "$TEST_DIR/metadata"
refused 'a metadata log elsewhere' 'set metadata.log.dir' metadata "${settings[@]}"
start_node "${settings[@]}" topicfs.takeover.accept=metadata
stop_node
# As a crash before the end leaves it.
mv "$data/topicfs.takeover" "$data/topicfs.takeover.begun" && rm -f "$data/topicfs.reserve"
start_node "${settings[@]}" "metadata.log.dir=$TEST_DIR/metadata"
check_equal 'metadata.log.dir is read, and nothing stays of the unfinished takeover' 'clicks customers ledger compact 1' \
    "$(topics) $(setting customers cleanup.policy) $(grep -c User: "$MOUNT/.acls")"
stop_node
kafka_left formatted
start_node "${settings[@]}"
check 'a user of kafka-storage --add-scram logs in' kcat -L -q "${ann[@]}" -m 30 > /dev/null
stop_node

# ---- kill -9 at any moment ----
kafka_left many 300 1
mapfile -t arguments < <(overrides "${settings[@]}")
for sign in topicfs.takeover.begun raft topicfs.takeover; do
    "$TOPICFS" -f --no-mount "${arguments[@]}" 2>> "$NODE_LOG" &
    NODE_PID=$!
    while [ ! -e "$data/$sign" ] && node_runs; do :; done
    check "a node is killed as $sign appears" node_runs
    kill_node
done
start_node "${settings[@]}"
check_equal 'the takeover is whole afterwards' '300 300 3000' \
    "$(cat "$MOUNT"/*/.config/retention.ms | grep -cx -- -1) $(grep -c User:ann "$MOUNT/.acls") $(cat "$MOUNT"/*/0 | wc -l)"
stop_node
finish
