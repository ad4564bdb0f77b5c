#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .cluster/clients lists the clients of three nodes, however they came. It keeps the reader's rights, and is never silently short.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/http_logins.sh"
cd "$TEST_DIR" || exit 1

# listed CONDITION [FILE]: exactly one line meets jq's condition.
listed() { jq -se "map(select($1)) | length == 1" "${2:-$root/.cluster/clients}" > /dev/null; }
# as USER PASSWORD COMMAND...
as() {
    "${@:3}" -b "$cluster_net.2:9093" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X "sasl.username=$1" -X "sasl.password=$2"
}
restart() {
    local host=$cluster_net.$1
    member_stop "$1" && member_start "$1" "advertised.listeners=PLAINTEXT://$host:9092,SASL_PLAINTEXT://$host:9093,SASL_SSL://$host:9094"
}
http_status() { get "$@" -o /dev/null -w '%{http_code}' 2> /dev/null; }

make_credentials
curl_options=(--insecure) # The certificate lacks the addresses of the nodes.
cluster_open 3
cluster_start listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093,SASL_SSL://:9094 \
    topicfs.files.listener=SASL_SSL://:8082 "ssl.keystore.location=$PWD/node.pem" \
    'super.users=User:ANONYMOUS;User:admin' authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
    group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=3 transaction.state.log.num.partitions=3
root=$(mount_of 1) other=$(mount_of 2) URL=https://$cluster_net.2:8082
for user in admin ann bob; do wait_for 60 append_line "$root/.users/$user/password" secret; done
printf '%s * User:ann\n' 'CLUSTER LITERAL kafka-cluster ALLOW DESCRIBE' 'TOPIC LITERAL orders ALLOW DESCRIBE' > "$root/.acls"
make_placed orders 1 2 3
for topic in hidden keyed; do make_placed $topic 1; done
for node in 1 2 3; do restart $node; done # They forget the clients so far.
wait_for 60 first_replicas_lead orders
echo one | kcat -b "$BOOTSTRAP" -P -t hidden -X client.id=shop

for partition in 0 1 2; do printf '%10000s\n' x | kcat -b "$BOOTSTRAP" -P -t orders -p $partition -X client.id=shop; done
check 'a producer that has left is one line, with the sum of all nodes' wait_for 20 listed '.client_id == "shop" and .via == "kafka" and
    .user == "User:ANONYMOUS" and .software == "librdkafka" and .version > "1" and .nodes == [1, 2, 3] and .connections == 0 and
    .writes.orders.bytes > 30000 and .writes.orders.bytes < 30500 and .reads == {}'
check_empty 'nodes are no clients' jq "select(.address != \"$cluster_net.254\")" "$root/.cluster/clients"
kcat -b "$BOOTSTRAP" -G hidden-group -X client.id=billing -X auto.offset.reset=earliest -q orders > /dev/null &
consumer=$!
check 'a consumer has its topic and group' wait_for 60 listed '.client_id == "billing" and .connections > 0 and .groups == ["hidden-group"] and .reads.orders.bytes > 30000'
kill $consumer
kcat -b "$BOOTSTRAP" -C -t orders -o end -X client.id=spinner -X fetch.wait.max.ms=0 -q &
consumer=$!
check 'a consumer that gets nothing has its requests' wait_for 60 listed '.client_id == "spinner" and .reads == {} and .request_rate > 50'
kill $consumer

echo line | tee -a "$other/orders/0" > /dev/null
check 'a writer on another mount has its program' listed '.via == "mount" and .software == "tee" and .user == "User:root" and .address == "node-2" and .pid and .writes.orders'
env printf unended >> "$other/orders/1"
check 'also if its line is stored at the close' wait_for 20 listed '.software == "printf" and .writes.orders and .connections == 0'
printf '{"topic":"orders","payload":"x"}\ncommit\n' | cat >> "$other/.tx"
check 'or in a transaction' listed '.software == "cat" and .writes.orders'
echo compact > "$other/keyed/.config/cleanup.policy"
seq 1 > "$other/keyed/.keys/a"
check 'or as a key' wait_for 20 listed '.software == "seq" and .writes.keyed'
md5sum "$other/hidden/0" > /dev/null
check 'a reader of the mount is listed' listed '.software == "md5sum" and .reads.hidden.bytes == 4'
"$TOPICFS" files -b "$(address_of 3)" append orders/0 line
check 'so is topicfs files' listed '.via == "files" and .writes.orders'
post orders/0 'line\n' -u admin:secret > /dev/null
get hidden/0 -u admin:secret > /dev/null
check 'and HTTP' listed '.via == "http" and .user == "User:admin" and .software == "curl" and .version > "1" and .writes.orders and .reads.hidden'
check_equal 'no write is counted twice' 6 "$(jq -s 'map(select(.writes.orders)) | length' "$root/.cluster/clients")"

echo x | as ann secret kcat -P -t orders 2> /dev/null
check 'a refusal is an error code' listed '.user == "User:ann" and .writes == {} and (.refusal | .error == "TOPIC_AUTHORIZATION_FAILED" and .code == 29 and .topic == "orders")'
post orders/0 x -u ann:secret &> /dev/null
check 'also over HTTP' listed '.via == "http" and .user == "User:ann" and .refusal.code == 29'
echo x | kcat -b "$BOOTSTRAP" -P -t keyed -X client.id=keyless 2> /dev/null
check 'and for a bad record' listed '.client_id == "keyless" and .refusal.error == "INVALID_RECORD" and .refusal.topic == "keyed"'
as ann wrong kcat -L -m $((2 * ${PATIENCE:-1})) &> /dev/null
get orders/0 -u ann:wrong &> /dev/null
for via in kafka http; do
    check "a failed login through $via has no user" wait_for 20 listed ".via == \"$via\" and .user == \"\" and .refusal.code == 58"
done

check_equal 'the list needs DESCRIBE on the cluster' '403 403' \
    "$(http_status .cluster/clients -u bob:secret) $(http_status .cluster/clients-partial -u bob:secret)"
get .cluster/clients -u ann:secret > of-ann
check 'a reader sees her topics' listed '.client_id == "shop" and .writes.orders' of-ann
check_empty 'but no other topic or group, also in a refusal' grep -E 'hidden|keyed' of-ann
check_equal 'and may not read or set a quota' '403 403' \
    "$(http_status .users/ann/client-quotas/x -u ann:secret) $(http_status .users/ann/client-quotas/x -u ann:secret -X PUT -d producer_byte_rate=1)"

for id in $'odd"\\\n\t\xff\xc3\xa9} 1' "$(printf 'long%01000d' 0)"; do kcat -b "$BOOTSTRAP" -L -X "client.id=$id" > /dev/null; done
check 'a client id stays text' listed '.client_id == "odd\"\\\n\t\ufffd\u00e9} 1"'
check 'a long one is cut' listed '.client_id | test("^long0{251}[.]{3}$")'
check_empty 'and the metrics have none' grep -aE 'odd"|odd\\|long000' "$root/.metrics"

member_pause 3
check 'a frozen node is named' listed '.incomplete and .node == 3' "$root/.cluster/clients-partial"
member_kill 3
check_error 'grep fails while node 3 does not answer' 'Input/output error' grep nobody "$root/.cluster/clients"
check_error 'and a cat that uses sendfile' 'Input/output error' busybox cat "$root/.cluster/clients"
check_not 'and so does HTTP' get .cluster/clients -u admin:secret -o /dev/null
check_error 'and topicfs files' incomplete "$TOPICFS" files -b "$(address_of 1)" cat .cluster/clients
check 'the partial list names the node' listed '.node == 3 and (.incomplete | contains("does not answer"))' "$root/.cluster/clients-partial"
check 'and has the rest' listed '.client_id == "shop"' "$root/.cluster/clients-partial"
finish
