#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A load needs the rights that its manual lists, and names a missing one.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/load/loads.bash"

choose_port
start_node "listeners=SASL_PLAINTEXT://$BOOTSTRAP" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cd "$TEST_DIR" || finish
echo secret > "$MOUNT/.users/ann/password"
as_ann() { load "$@" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=ann -X sasl.password=secret; }

rules=('TOPIC LITERAL orders ALLOW '{READ,WRITE} 'GROUP PREFIXED load:orders: ALLOW READ' 'TRANSACTIONAL_ID PREFIXED load:orders: ALLOW WRITE')
printf '%s * User:ann\n' "${rules[@]}" > "$MOUNT/.acls"
numbers 1 2 > first.csv
numbers 3 4 > second.csv
check_error 'a new topic needs CREATE' 'lacks CREATE on the topic orders' as_ann first.csv orders
mkdir "$MOUNT/orders"
says 'the listed rights are enough' 'lacks DESCRIBE_CONFIGS' as_ann first.csv orders
for rule in "${rules[@]}"; do
    read -r _ _ name _ right <<< "$rule"
    echo "remove $rule * User:ann" > "$MOUNT/.acls"
    said=$(as_ann second.csv orders 2>&1)
    check "without $right on $name it says so" grep -qz "^1 .*lacks $right on [A-Za-z_ ]* $name" <<< "$? $said"
    echo "$rule * User:ann" > "$MOUNT/.acls"
done
check 'with all rights it works' as_ann second.csv orders
check_equal 'and the refused loads have stored nothing' 4 "$(wc -l < "$MOUNT/orders/.all")"
numbers 1 3 > grown.csv
check_error 'these rights also show earlier loads' 'add --rest' as_ann grown.csv orders
stop_node
finish
