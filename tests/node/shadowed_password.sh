#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A password in .users hides the one of KAFKA_CLIENT_PASSWORDS. The node says so at once and at each start, and its remedy works.
mount=no
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

choose_port
node_options=(--container)
export KAFKA_CLIENT_USERS=admin,billing KAFKA_LISTENERS=SASL_PLAINTEXT://$BOOTSTRAP
start_with() { KAFKA_CLIENT_PASSWORDS=secret,$1 start_node "listeners=$KAFKA_LISTENERS" topicfs.http.listener=none; }
as() {
    "$TOPICFS" files -b "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X "sasl.username=$1" -X "sasl.password=$2" \
        "${@:3}" > /dev/null
}
warned_of() { sed -n 's/.*event=password_shadowed user="\([^"]*\)".*/\1/p' "$NODE_LOG" | sort -u; }

start_with first
as admin secret write .users/shop/password stored
as admin secret write .users/billing/password stored
stop_node
check_equal 'the write is reported, only for the user with both' billing "$(warned_of)"
: > "$NODE_LOG"
start_with second
check 'the stored password still counts' as billing stored ls
check 'the remedy of the report is accepted' as admin secret rmdir .users/billing
check 'then the changed password counts' as billing second ls
check_error 'and the stored one does not' 'invalid credentials' as billing stored ls
stop_node
check_equal 'the start was reported' billing "$(warned_of)"
finish
