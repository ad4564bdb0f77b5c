#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that stops lets the running writes finish, because their clients cannot safely repeat them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/web/cluster.bash"

start_http_cluster
# The controller must not be the paused node.
paused=$(($(settled controller) == 3 ? 2 : 3))
make_placed plain 1,$paused
is_appended() { grep -qr late "$TEST_DIR/1/data/plain-0"; }
is_refusing() { [ "$(at 1 get .help -o /dev/null -w '%{http_code}' 2> /dev/null)" = 503 ]; }

at 1 events plain/.follow/.json/0 > follower.out 2> /dev/null &
follower=$!
wait_for 30 grep -qs '^id' follower.out
member_pause $paused
at 1 post plain/0 late &
plain=$!
check 'a write waits for the follower' wait_for 30 is_appended
kill -TERM "$(pid_of 1)"
check 'the stopping node refuses new requests' wait_for 30 is_refusing
check_equal 'a browser gets a broken stream, after which it comes back' '200 text/event-stream 18' \
    "$(at 1 events plain/.follow/.json/0 -w '%{http_code} %{content_type} %{exitcode}' 2> /dev/null)"
check_equal 'so does a client that accepts several types' '200 text/event-stream 18' \
    "$(at 1 get plain/.follow/.json/0 -H 'Accept: application/json, Text/Event-Stream' \
        -w '%{http_code} %{content_type} %{exitcode}' 2> /dev/null)"
member_resume $paused
check 'the write succeeds' wait $plain
check_not 'a stream does not end as complete' wait $follower
check 'the node ends' wait_for 60 member_ended 1
check_equal 'the record is stored once' late "$(at 2 get plain/0)"
finish
