#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The schema registry's port: a new data directory takes 8081, an older one does not, and only a configured port can stop
# the start. The test has a network of its own.
if [ -z "${IN_OWN_NETWORK:-}" ] && unshare --net true 2> /dev/null; then
    IN_OWN_NETWORK=1 exec unshare --net bash "$0" "$@"
fi
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/registry_calls.sh
. "$source_root/tests/registry_calls.sh"
[ -n "${IN_OWN_NETWORK:-}" ] || skip_all "$TEST_NAME: needs root, for a network of its own"
needs ip
ip link set lo up
cd "$TEST_DIR" || exit 1
mount=no registry=default REGISTRY=http://127.0.0.1:8081
other=("$TOPICFS" -f --no-mount --override topicfs.http.listener=none --override listeners=PLAINTEXT://127.0.0.1:9192)

# run_other DIRECTORY COMMAND...: runs a second node until it has started, and stops it again. Its log is DIRECTORY.log.
run_other() {
    "${@:2}" --override "log.dirs=$TEST_DIR/$1" > "$1.log" 2>&1 &
    check "the node of $1 starts" wait_for 20 grep -q event=node_started "$1.log"
    kill $!
    wait $!
}

# The Kafka port answers before the node has bound the registry's.
start() {
    : > "$NODE_LOG"
    start_node
    wait_for 20 grep -q event=node_started "$NODE_LOG" || fail 'the node started'
}

start
has .id 1 POST /subjects/first/versions '{"schema":"\"string\""}'
run_other second "${other[@]}"
check_equal 'a busy default port is told once' 1 "$(grep -c event=registry_port_refused second.log)"
check_error 'a busy configured port is an error' 'topicfs.registry.listener: ' \
    "${other[@]}" --override log.dirs=third --override topicfs.registry.listener=127.0.0.1:8081
for mistake in '8081|is not HOST:PORT' ':8082|is not loopback' 'OUTER://127.0.0.1:8082|listeners has no OUTER'; do
    check_error "${mistake%|*} is refused" "${mistake#*|}" "${other[@]}" --override log.dirs=third --override "topicfs.registry.listener=${mistake%|*}"
done
kill -USR2 "$NODE_PID"
check 'the node hands over to the next program' wait "$NODE_PID"
start
answers '["first"]' GET /subjects
stop_node

rm data/topicfs.registry # Earlier releases did not write it.
start
check_not 'an upgraded node leaves the port alone' port_answers 8081
stop_node

run_other plain "$TOPICFS" --container --no-mount
check 'a container serves every address' grep -q 'event=registry_started.*host="" port=8081' plain.log
run_other closed env KAFKA_TOPICFS_INSECURE=false "$TOPICFS" --container --no-mount
check 'unless its Kafka port does not' grep -q 'event=registry_started.*host="127.0.0.1" port=8081' closed.log
run_other drop_in env KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092 "$TOPICFS" --container --no-mount
check_not 'a container that was described for Kafka leaves the port alone' grep -q event=registry_ drop_in.log
finish
