#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The commands of "Moving from Kafka" take a secured Apache Kafka with schemas and a running consumer to three secured nodes.
# Meanwhile the link is cut, and a process on each side is killed.
# shellcheck disable=SC2317 # The page's commands and wait_for call the functions.
limit_seconds=400
# shellcheck source=../clients/connect.sh
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=../clients/java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"
# shellcheck source=../clients/beside/apache_kafka.sh
. "$source_root/tests/clients/beside/apache_kafka.sh"
# shellcheck source=../cluster/cluster.sh
. "$source_root/tests/cluster/cluster.sh"
# shellcheck source=tests/mirror/mirror.bash
. "$source_root/tests/mirror/mirror.bash"
# shellcheck source=tests/manual/blocks.bash
. "$source_root/tests/manual/blocks.bash"
needs openssl jq
prepare_java
cd "$TEST_DIR" || exit 1
cluster_open 3
old=$cluster_net.254:9093 new=$cluster_net.1:9093 plain=$cluster_net.254:9094 files=$(mount_of 1)
tools=${TOPICFS%/*}/topicfs-tools

topicfs() { in_node 1 "$TOPICFS" "$@"; }
kafka-configs.sh() { java -XX:TieredStopAtLevel=1 -cp "$jars/*" org.apache.kafka.tools.ConfigCommand "$@"; }
kafka-acls.sh() { java -XX:TieredStopAtLevel=1 -cp "$jars/*" org.apache.kafka.tools.AclCommand "$@"; }
export -f topicfs in_node kafka-configs.sh kafka-acls.sh
export TOPICFS cluster_name jars

# type_step BLOCK [SED]
type_step() {
    type_block guides/moving_from_kafka.md "$1" "s|kafka-1:9093|$old|; s|/etc/topicfs/mirrors|$MIRRORS|; s|/mnt/kafka|$files|; ${2:-}"
    [ "$checks_failed" -eq 0 ] || finish
}

# client_file USER PASSWORD. Kafka 4 refuses the SCRAM of Debian 12's kcat.
client_file() {
    printf '%s\n' security.protocol=SASL_SSL sasl.mechanism=PLAIN "sasl.username=$1" "sasl.password=$2" \
        "ssl.ca.location=$PWD/kafka-ca.pem" > "$1.kcat"
}

# Each order is an Avro string of five digits, under the schema id 41.
orders_write() {
    seq -f '%05g' "$2" "$3" | sed 's/.*/&:\x00\x00\x00\x00\x29\x0a&|/' | sed -z 's/|\n/|/g' |
        kcat -F admin.kcat -P -q -b "$1" -t orders -K : -D '|' -z lz4 -X transactional.id=shop -m 60 2>> producer.log
}

billing_start() {
    kcat -F billing.kcat -q -u -E -b "$1" -G billing -X auto.offset.reset=earliest -f '%k\n' orders >> billed 2>> billing.log &
    beside_pids=$!
}

billing_stop() {
    kill "$beside_pids" && wait "$beside_pids"
}

has_billed() { [ "$(wc -l < billed)" -ge "$1" ]; }
is_copied() { [ "$(cat "$files"/orders/.json/[012] 2> /dev/null | wc -l)" -eq "$1" ]; }
status_has() { grep -q "$1" "$files/.mirrors/old/status"; }
apache_kafka_answers() { kcat -L -m 1 -b "$plain" > /dev/null 2>&1; }

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj /CN=broker -keyout key.pem -out kafka-ca.pem \
    -addext "subjectAltName=IP:$cluster_net.1,IP:$cluster_net.2,IP:$cluster_net.3,IP:$cluster_net.254" 2> /dev/null
cat key.pem kafka-ca.pem > broker.pem
scram=org.apache.kafka.common.security.scram.ScramLoginModule
# Apache Kafka's own settings
apache_settings="listeners=PLAINTEXT://$plain,CONTROLLER://$cluster_net.254:9095,SASL_SSL://$old
advertised.listeners=PLAINTEXT://$plain,SASL_SSL://$old
controller.quorum.voters=1@$cluster_net.254:9095
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL
ssl.keystore.type=PEM
ssl.keystore.location=$PWD/broker.pem
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
user_admin=hush user_billing=\"the same password\";
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=$scram required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:admin
offsets.topic.num.partitions=2
transaction.state.log.num.partitions=2"
start_apache_kafka
trap 'kill -KILL "$APACHE_PID" ${beside_pids:-} 2> /dev/null; rmdir "${apache_reservations[@]}" 2> /dev/null; cluster_clean_up; clean_up' EXIT

client_file admin hush
client_file billing 'the same password'
printf '%s\n' security.protocol=SASL_SSL sasl.mechanism=SCRAM-SHA-512 ssl.truststore.type=PEM "ssl.truststore.location=$PWD/kafka-ca.pem" \
    "sasl.jaas.config=$scram required username=\"admin\" password=\"hush\";" > admin.properties
{
    "$tools" kafka-configs --bootstrap-server "$plain" --alter --user admin --add-config 'SCRAM-SHA-512=[password=hush]'
    kafka-configs.sh --bootstrap-server "$plain" --alter --user billing --add-config consumer_byte_rate=9000000
    "$tools" kafka-acls --bootstrap-server "$plain" --add --allow-principal User:billing --consumer --topic orders --group billing
    "$tools" kafka-topics --bootstrap-server "$plain" --create --topic orders --partitions 3
    "$tools" kafka-topics --bootstrap-server "$plain" --create --topic _schemas --config cleanup.policy=compact
} > setup.log
kcat -P -b "$plain" -t _schemas -K '|' << 'RECORD'
{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}|{"subject":"orders-value","version":1,"id":41,"schema":"\"string\"","deleted":false}
RECORD
check 'Kafka takes orders' orders_write "$old" 1 1000

cluster_settings=("topicfs.mirror.dir=$MIRRORS" "ssl.keystore.location=$PWD/broker.pem" super.users=User:admin
    "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
listeners_of() { echo "listeners=PLAINTEXT://$(address_of "$1"),SASL_SSL://$cluster_net.$1:9093"; }
for node in 1 2 3; do member_launch "$node" "$cluster_list" "$(listeners_of "$node")"; done
for node in 1 2 3; do member_await "$node" || finish; done
echo hush > "$files/.users/admin/password"

type_step 1 '/--group/s/$/ --operation DescribeConfigs/' # As the page says for Kafka 4.
type_step 2
{ cat admin.kcat; echo "bootstrap.servers=$new"; } > topicfs.properties
export TOPICFS_CLIENT_CONFIG=$PWD/topicfs.properties
type_step 3
check 'the orders arrive' wait_for 30 is_copied 1000
check 'the status lists the user without a password' wait_for 30 status_has billing
type_step 4
check_not 'no disk has the password of the mirror' files_hold 'password=secret' {1,2,3}/data {1,2,3}/node.log

for node in 1 2 3; do in_node "$node" nft add rule inet faults in ip saddr "$cluster_net.254" tcp sport 9093 drop; done
orders_write "$old" 1001 2000
check_error 'a switch is refused while the link is cut' source topicfs mirror switch old --timeout 3
check 'the copies can be read meanwhile' is_copied 1000
for node in 1 2 3; do heal "$node"; done
check 'the mirror goes on when the link is back' wait_for 60 is_copied 2000

member_kill 2
orders_write "$old" 2001 3000
kill -KILL "$APACHE_PID" && wait "$APACHE_PID" 2> /dev/null
run_apache_kafka
member_start 2 "$(listeners_of 2)"
check 'Kafka takes orders again' orders_write "$old" 3001 4000
check 'the mirror outlasts a kill on each side' wait_for 60 is_copied 4000

billing_start "$old"
check 'the consumer runs on Kafka' wait_for 60 has_billed 4000
check_error 'a switch names the group that still runs' billing topicfs mirror switch old --timeout 8
billing_stop
orders_write "$old" 4001 5000
type_step 5
# Each value has a newline, so the place of its second line depends on which partition answers first.
check_equal 'both sides have the same records at the same offsets' "$(records "$plain" orders | LC_ALL=C sort | sha256sum)" \
    "$(records "$new" orders -F admin.kcat 2> /dev/null | LC_ALL=C sort | sha256sum)"

check 'the producer goes on with its transactional id' orders_write "$new" 5001 6000
billing_start "$new"
check 'the consumer goes on with its password and its rights' wait_for 60 has_billed 6000
billing_stop
check_equal 'it got each order once' "$(seq -f %05g 6000)" "$(sort billed)"
check_equal 'the schema has its id' "$(seq -f %05g 6000)" "$(cat "$files"/orders/.decoded/[012] | jq -r .payload | sort)"
check_equal "Kafka's default retention is in force" 604800000 "$(cat "$files/orders/.config/retention.ms")"
check 'the quota is copied' grep -q 'consumer_byte_rate=9000000' \
    <(kafka-configs.sh --bootstrap-server "$new" --command-config admin.properties --describe --user billing)
type_step 6
check 'its topics stay' is_copied 6000
for node in 1 2 3; do member_stop "$node"; done
check_all_blocks_typed
finish
