#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes: one that lacks the client file is named, orders are audited once, and many topics start and switch together.
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"
needs jq
: "${TOPICS:=120}"

mount=yes site_start old log.retention.hours=168
old=$TEST_DIR/old/mount
seq -f "$old/t%g" "$TOPICS" | xargs mkdir
seq 3 >> "$old/t$TOPICS/0"

has_fixed_ids=yes
connect_cluster "topicfs.mirror.dir=$MIRRORS" topicfs.audit=true
through() { BOOTSTRAP=${cluster_addresses[$1 - 1]} mirror "${@:2}"; }
file_has() { "$TOPICFS" files -b "$BOOTSTRAP" cat "$1" | grep -q -e "$2"; }
audit_has() { [ "$(records "$BOOTSTRAP" __audit | grep -c "order to $2")" = "$1" ]; }

third=$(cat "$TEST_DIR/cluster/3.pid")
kill "$third" && wait "$third"
mkdir "$TEST_DIR/empty"
cluster_settings=("topicfs.mirror.dir=$TEST_DIR/empty" topicfs.audit=true)
start_cluster_node 3
check 'node 3 is back with another directory' wait_for 30 through 3 status
check 'and serves' wait_for 30 cluster_is_in_sync
check_error 'a start names it' 'node 3 cannot read the source' through 1 start old
check_empty 'and stores nothing' through 1 list
cp "$MIRRORS/old.properties" "$TEST_DIR/empty"
check 'with the file it starts at once' through 3 start old
check_equal 'and every node knows' 'old old old' "$(for node in 1 2 3; do through $node list; done | xargs)"

echo 1234567ms | tee "$old"/t{1,10}/.config/retention.ms > /dev/null
for topic in t1 t10; do
    check "the settings of $topic get their turn" wait_for 30 file_has $topic/.config/retention.ms 1234567
done
through 3 switch old > "$TEST_DIR/switched"
check 'all topics switch' grep -q "^topics: .* $TOPICS switched" "$TEST_DIR/switched"
check 'with their records' has_same_records "${site_address[old]}" "$BOOTSTRAP" "t$TOPICS"
for node in 1 2 3; do
    check_equal "node $node gives the controller's figures" "old switched $TOPICS" \
        "$(through $node status --json | jq -r '.mirrors[] | "\(.name) \(.state) \(.switched_topics)"')"
    check_equal 'and its partitions' "switched 3" \
        "$(through $node status old --partitions --json | jq -r --arg t "t$TOPICS" '.partitions[] | select(.topic == $t) | "\(.state) \(.end)"')"
done
check 'the mirror is removed' through 3 remove old
check 'the audit has that' wait_for 20 audit_has 1 'remove mirror old'
check 'and one line for all requests of the switch' audit_has 1 'switch mirror old'
disconnect_cluster
