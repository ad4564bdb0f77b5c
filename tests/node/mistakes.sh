#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A misspelt guard or a retention without a clear unit stops a node, unless the node has run with it: then health names it.
# The many spellings are in tests/config/node/mistakes_test.c.
. "$(dirname "$0")/../harness.sh"
mount=no
choose_port
typo=ssl.client.auht=required
right='ssl.client.auht has no effect: write ssl.client.auth'
months='log.retention.ms=6M means minutes, not months: write 6min, or 186d'
bare='log.retention.ms=604800 needs a unit: write 604800ms'

# refused WORDS TEXT KEY=VALUE...
refused() {
    printf '%s\r\n' "log.dirs=$TEST_DIR/data" "listeners=PLAINTEXT://$BOOTSTRAP" "${@:3}" > "$TEST_DIR/server.properties"
    check_error "$1" "$2" timeout $((5 * ${PATIENCE:-1})) "$TOPICFS" -f --no-mount -c "$TEST_DIR/server.properties"
}
health() { "$TOPICFS" files -b "$BOOTSTRAP" cat .health; }

refused 'a new node is refused, with the line and the right key' "line 3: $right" $typo
check_not 'and makes no data directory' test -e "$TEST_DIR/data"

start_node
stop_node
rm "$TEST_DIR/data/topicfs.ignored" # Releases before 0.7.0 did not write it.
for start in first second; do
    start_node $typo log.retention.ms=6M
    said=$(health)
    check "at the $start start after the upgrade, a script that waits for ok goes on" grep -q ^ok <<< "$said"
    check 'health names the key and the right one' grep -q "^wrong setting: on node 1, $right" <<< "$said"
    check 'and the unit' grep -q "^wrong setting: on node 1, $months" <<< "$said"
    stop_node
done
check 'the log names the key too' grep -q 'event=setting_mistaken key="ssl.client.auht"' "$NODE_LOG"
refused 'a further mistake is refused' 'write sasl.oauthbearer.expected.audience' $typo sasl.oauthbearer.audience=shop

start_node log.retention.ms=6M log.retention.ms=6min
check_equal 'corrected settings end the lines' ok "$(health)"
stop_node
refused 'a corrected mistake cannot come back' "$right" $typo
refused 'nor can the unit' "$months" log.retention.ms=6M

refused 'nor can a small number without a unit' "$bare" log.retention.ms=604800
refused 'or such a size' 'log.retention.bytes=10 needs a unit' log.retention.bytes=10

# Release 0.7.0 wrote this list, and did not doubt bare numbers.
printf '%s\n' '# The node has run with these keys, which have no effect or are ambiguous.' '# End.' > "$TEST_DIR/data/topicfs.ignored"
start_node log.retention.ms=604800
check 'an upgraded node starts with its number, and names it' grep -q "$bare" <<< "$(health)"
stop_node

rm -r "$TEST_DIR/data"
refused 'a new node refuses the unit' "$months" log.retention.ms=6M
for start in first second; do
    start_node log.retention.ms=604800
    check "but takes Kafka's number at its $start start, and names it" grep -q "$bare" <<< "$(health)"
    stop_node
done
finish
