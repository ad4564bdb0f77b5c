#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Logins have a lifetime. The mount logs in again on the same connections, so a worker keeps its job and a follower goes on.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/foreign/logins.bash"
needs openssl
cd "$TEST_DIR" || exit 1

issue node
declare users clear
reserve_addresses users clear
trap 'rmdir "${reservations[@]}"; clean_up' EXIT
choose_port
start_node "listeners=PLAINTEXT://$BOOTSTRAP,SASL_SSL://$users,SASL_PLAINTEXT://$clear" "ssl.keystore.location=$PWD/node.pem" \
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256 connections.max.reauth.ms=4000
echo secret > "$MOUNT/.users/ann/password"
mkdir "$MOUNT"/{jobs,.groups/queue}
echo share > "$MOUNT/.groups/queue/.type"
printf 'one\ntwo\n' >> "$MOUNT/jobs/0"

ann=(-o write -X sasl.username=ann -X sasl.password=secret)
mount_remote tls "$users" "${ann[@]}" -X security.protocol=SASL_SSL -X ssl.ca.location=node.crt -X sasl.mechanism=PLAIN
mount_remote plain "$clear" "${ann[@]}" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256
cat tls/jobs/.follow/0@0 > followed &
follower=$!
exec 5<> tls/.groups/queue/jobs/next 6<> plain/.groups/queue/jobs/next
read -r first <&5
read -r second <&6
check_equal 'two workers hold a job each' 'one two' "$(printf '%s\n' "$first" "$second" | sort | paste -sd ' ')"
check_equal 'for two lifetimes a third one gets none' 124 "$(timeout 8 head -n 1 "$MOUNT/.groups/queue/jobs/take" 5<&- 6<&-; echo $?)"
check 'the first is acknowledged over TLS' eval 'echo ack >&5'
check 'and the second in clear' eval 'echo ack >&6'
exec 5<&- 6<&-
check 'a record is appended' append_line plain/jobs/0 three
check 'the follower has each record once' wait_for 20 cmp -s followed "$MOUNT/jobs/0"
kill "$follower"
wait "$follower"
check_not 'the node has refused no login' grep login_refused "$NODE_LOG"
unmount_remote tls
unmount_remote plain
stop_node
finish
