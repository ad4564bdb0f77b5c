#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide from an open cluster to logins and rules works, and no running client fails during its rolling restarts.
# shellcheck disable=SC2016 # The commands are expanded on the machines.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
needs jq kcat curl
. "$source_root/tests/manual/machines.bash"

guide=guides/close_cluster.md
cd "$TEST_DIR" || exit 1
machines_open 3
openssl req -x509 -nodes -days 2 -subj /CN=topicfs -addext subjectAltName=DNS:node1,DNS:node2,DNS:node3 \
    -keyout node.pem -out node.pem 2> openssl.log
for number in 1 2 3; do on $number install -m 600 -o topicfs "$TEST_DIR/node.pem" /etc/topicfs/; done
cluster_start offsets.topic.num.partitions=3 transaction.state.log.num.partitions=3 group.initial.rebalance.delay.ms=0
one=$(mount_of 1)
make_placed orders 1 2 3
make_placed invoices 2 3 1
make_placed visits 2

# Each block has its own shell, so it gets the guide's functions from the profile.
sed -n 's/^   \$ \(change()\|refused()\)/\1/; /^change()/,/done; }$/p; /^refused()/,/sort -u; }$/p' "$manual/$guide" >> 1/home/.profile
echo 'export -f change refused' >> 1/home/.profile
type_block $guide 1
type_block $guide 2

for user in shop billing; do
    printf '%s\n' bootstrap.servers=node1:9093,node2:9093,node3:9093 security.protocol=SASL_SSL "ssl.ca.location=$PWD/node.pem" \
        sasl.mechanism=SCRAM-SHA-512 "sasl.username=$user" "sasl.password=$(cat "1/home/$user.password")" > $user.properties
    for number in 1 2 3; do wait_for 20 test -d "$(mount_of $number)/.users/$user"; done
done

wait_for_stop() { sleep 0.1 && [ -e stop ]; }
# Prints numbered lines until the file `stop` exists, and keeps them in the file $1. kcat reads 1 KiB at a time.
lines() {
    local count=0
    until wait_for_stop; do
        printf '%s %d %1024s\n' "$1" $((++count)) end
    done | tee "$1"
}
as_nobody() { on "$1" setpriv --reuid=nobody --regid=nogroup --clear-groups "${@:2}"; }
lines order | kcat -F shop.properties -EP -t orders -X enable.idempotence=true 2> producer.err &
producer=$!
lines held | as_nobody 2 dd bs=64k oflag=append conv=notrunc status=none of=/mnt/kafka/visits/0 2> held.err &
held=$!
lines echoed | as_nobody 3 sh -c 'while IFS= read -r line; do echo "$line" >> /mnt/kafka/visits/0 || exit; done' 2> echoed.err &
echoed=$!
kcat -F billing.properties -Equ -G report -X auto.offset.reset=earliest orders > consumed 2> consumer.err &
consumer=$!
"$TOPICFS" pipe orders invoices -F billing.properties --view values -- cat 2> pipe.err &
pipe=$!
for file in consumed "$one/invoices/.all" "$one/visits/0"; do check "records reach $file" wait_for 60 grep -q end "$file"; done

type_block $guide 3
has_findings() { [ "$(jq -s '[.[].would_refuse[]?] | unique_by(.name, .operation) | length' "$one/.cluster/clients")" -ge "$1" ]; }
# A consumer asks about its group only at its start.
kcat -F billing.properties -Eq -G report -X auto.offset.reset=earliest -X client.id=restarted orders >> consumed_too 2>> consumer.err &
restarted=$!
check 'the clients meet the rules' wait_for 60 has_findings 4
# A pipe asks for its topics' settings only at its start.
kill $pipe
check 'the pipe stops' wait $pipe
"$TOPICFS" pipe orders invoices -F billing.properties --view values -- cat 2>> pipe.err &
pipe=$!
passed=$(wc -l < order)
check 'and goes on after a restart' wait_for 60 grep -q "^order $((passed + 1)) " "$one/invoices/.all"
type_block $guide 4
kill $restarted && wait $restarted
type_block $guide 5
refuses_nothing() { on 1 bash -o pipefail -c refused > findings && [ ! -s findings ]; }
check 'the new rules empty the list' wait_for 20 refuses_nothing
type_block $guide 6
check_all_blocks_typed

for number in 1 2 3; do check "node $number enforces the rules" grep -qx 'topicfs_access_rules_enforced 1' "$(mount_of $number)/.metrics"; done
check_error 'a user without a rule is refused' 'No such file' as_nobody 1 cat /mnt/kafka/orders/0
check_error 'the old port refuses a command on the node itself' 'serves only nodes' on 1 topicfs status
check 'and the log says why' grep -q 'client_refused.*127.0.0.1.*serves only nodes' 1/node.log
check_equal 'the registry wants TLS and a login' 401 "$(on 1 curl -sko /dev/null -w '%{http_code}' https://localhost:8081/subjects)"
touch stop
check 'the producer has not failed' wait $producer
check 'nor has the writer with an open file' wait $held
check 'nor the loop of echo' wait $echoed
has_lines() { cmp -s <(sort "$1") <(cat "${@:2}" | grep "^$1 " | sort); }
has_read() { cmp -s <(sort order) <(sort -u consumed consumed_too); }
check 'the topic has each order once' has_lines order "$one"/orders/[0-2]
check 'the open file has stored each line once' has_lines held "$one/visits/0"
check 'and so has echo' has_lines echoed "$one/visits/0"
check 'the pipe has passed each order on once' wait_for 60 has_lines order "$one"/invoices/[0-2]
check 'the group has read each' wait_for 60 has_read
kill $consumer $pipe
check 'the pipe has not failed' wait $pipe
wait $consumer
check_not 'no client was refused' grep -i 'authoriz\|authenticat.* fail\|Delivery failed' ./*.err
check_not 'and the audit knows of none' grep 'User:\(shop\|billing\).*AUTHORIZATION_FAILED' "$one/__audit/0"
finish
