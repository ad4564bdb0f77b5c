#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The audit names the user of a change by a file, also where no access rules tell users apart.
TEST_LOGS=/tmp # Other users come in, and the way to a checkout may be closed to them.
. "$(dirname "$0")/../harness.sh"
needs setpriv
[ "$(id -u)" = 0 ] || skip_all 'other users need root'
chmod 755 "$TEST_DIR"
cd / || exit 1

start_node topicfs.audit=true
by_user() { setpriv --reuid="$1" --regid="$1" --clear-groups "${@:2}"; }
daemon=$(id -u daemon)
check 'a user makes a topic' by_user "$daemon" mkdir "$MOUNT/orders"
check 'and sets how long records are kept' by_user "$daemon" sh -c "echo 1000000ms > '$MOUNT/orders/.config/retention.ms'"
check 'root deletes it' rmdir "$MOUNT/orders"
check 'somebody without a name makes another' by_user 54321 mkdir "$MOUNT/payments"
audit_tells() { grep -q "$1" "$MOUNT/__audit/0"; }
check 'the topic has its maker' wait_for 20 audit_tells '"principal":"User:daemon",.*"resource":"orders"'
check 'the setting has its user' wait_for 20 audit_tells '"principal":"User:daemon",.*retention.ms=1000000'
check 'the deletion is by root' wait_for 20 audit_tells '"principal":"User:root",.*"DeleteTopics"'
check 'who has no name is nobody' wait_for 20 audit_tells '"principal":"User:ANONYMOUS",.*"resource":"payments"'
mkdir "$MOUNT"/{first,last}
stop_node
start_node topicfs.audit=true
check 'a stop waits for the last events' audit_tells '"resource":"last"'
stop_node
finish
