#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The image serves its host and its neighbours without any variable, and refuses bad input with one line.
limit_seconds=180
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"

needs kcat openssl
make_image
chmod 755 "$TEST_DIR"
BOOTSTRAP=localhost:9092

start_container kafka -p 9092:9092 -e KAFKA_SERVICE_HOST=127.0.0.1 -e KAFKA_HEAP_OPTS=-Xmx1g "$IMAGE"
check 'it says that it serves' wait_for 10 log_has kafka 'Kafka Server started'
check 'the host writes' produce orders 0 <<< 'from the host'
check_equal 'and reads' 'from the host' "$(consume orders 0)"
check_equal 'one warning says that it is open' event=listener_open \
    "$(container_log kafka | grep -o 'event=\(listener_open\|access_open\)')"

# The machine's kcat runs in the network of another container.
start_container neighbour "$IMAGE" sleep 1000
in_neighbour=(nsenter -n -t "$(podman container inspect -f '{{.State.Pid}}' neighbour)")
check_equal 'a neighbour container reads' 'from the host' \
    "$(timeout 30 "${in_neighbour[@]}" kcat -b "$(container_address kafka):9092" -Cqe -t orders)"

check "--diagnose runs without the flag" podman exec -e KAFKA_NUM_PARTITIONS=7 kafka topicfs --diagnose=/tmp/report.tar
podman exec kafka tar -xOf /tmp/report.tar > "$TEST_DIR/diagnosis"
check 'and sees the data directory' grep -aq 'log.dirs=/var/lib/kafka/data' "$TEST_DIR/diagnosis"
check 'and the variables' grep -aq 'num.partitions=7' "$TEST_DIR/diagnosis"
check_error 'recover reads the variables' 'KAFKA_NODE_ID: ' podman exec -e KAFKA_NODE_ID=x kafka topicfs recover

# refuses WORDS LINE ARGUMENT...
refuses() {
    local said
    said=$(timeout 60 podman run --rm "${@:3}" 2>&1)
    check_equal "$1" "1 topicfs: $2" "$? $(grep -v '^time=' <<< "$said")"
}

refuses 'a misspelt variable of security is refused' \
    'KAFKA_SUPER_USER: unknown key super.user; the nearest known one is super.users' -e KAFKA_SUPER_USER=User:ann "$IMAGE"
mkdir "$TEST_DIR/closed"
refuses 'a volume of another user is refused' \
    'cannot start: /var/lib/kafka/data/.lock: Permission denied: let user 1000 write there, or run the node as the owner' \
    -v "$TEST_DIR/closed:/var/lib/kafka/data" "$IMAGE"
refuses 'a read-only volume is refused' \
    'cannot start: /var/lib/kafka/data/.lock: Read-only file system: mount a writable volume there, or change log.dirs' \
    -v "$TEST_DIR/closed:/var/lib/kafka/data:ro" "$IMAGE"
refuses 'a port in use is refused' \
    'cannot start: open the port: listen on PLAINTEXT://127.0.0.1:9092: bind 127.0.0.1 port 9092: Address already in use: '\
'stop the program that has it, or choose another port' \
    --network container:kafka -e KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:9092 "$IMAGE"
stop_container kafka

# The secured node of topicfs(1), from a file of variables that was saved on Windows.
secrets=$TEST_DIR/secrets
mkdir "$secrets"
openssl req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=localhost -days 30 > "$secrets/node.pem" 2> /dev/null
echo of-admin > "$secrets/passwords"
sed -n '/These variables secure/,/^#/s/^    \(KAFKA_.*\)/\1\r/p' "$source_root/examples/manual/topicfs.1.md" |
    sed s/kafka.example.com/localhost/ > "$TEST_DIR/variables"
start_container secured -p 9092:9092 --env-file "$TEST_DIR/variables" -v "$secrets:/etc/kafka/secrets:ro" "$IMAGE"
check 'the secured node starts' wait_for 10 log_has secured event=container_ready
check_not 'and is not called open' log_has secured _open
admin=(kcat -b "$BOOTSTRAP" -t orders -X security.protocol=SASL_SSL -X "ssl.ca.location=$secrets/node.pem"
    -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=admin -X sasl.password=of-admin)
timeout 30 "${admin[@]}" -P <<< secured
check_equal 'its user passes a record' secured "$(timeout 30 "${admin[@]}" -Cqe)"
stop_container secured

start_container ruled -e KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer "$IMAGE"
check 'a node with an authorizer starts' wait_for 10 log_has ruled event=container_ready
check_equal 'and hides its status page from other hosts' 403 \
    "$(curl -s -m 30 -o /dev/null -w '%{http_code}' "$(container_address ruled):9644")"

every_address=0.0.0.0
check_error 'without the flag no variable is read, and PLAINTEXT stays on loopback' 'is not loopback' \
    env KAFKA_TOPICFS_INSECURE=true timeout 20 "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/data" \
    --override "listeners=PLAINTEXT://$every_address:9192"
finish
