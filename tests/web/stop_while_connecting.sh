#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The HTTP port accepts connections until the very end of a stop, and still finds their Unix users.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

admit=default
for round in 1 2 3 4 5; do
    : > "$NODE_LOG"
    start_http_node topicfs.files.anonymous=true
    : > "$TEST_DIR/statuses"
    curl -s --noproxy '*' --fail-early -H 'Connection: close' -o /dev/null -w '%{stderr}%{http_code}\n' "$URL/files/.health?[1-1000000]" \
        2> "$TEST_DIR/statuses" &
    client=$!
    check "a client connects again and again ($round)" wait_for 10 grep -q . "$TEST_DIR/statuses"
    stop_node
    check_not 'it ends with the node' wait $client
    check_not 'it is never refused' grep -x 403 "$TEST_DIR/statuses"
    check_not 'the node reports no failure' grep 'sock_diag fails' "$NODE_LOG"
done
finish
