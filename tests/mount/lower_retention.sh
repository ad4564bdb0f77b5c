#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# "6M" is refused where six minutes would remove records, and each change that keeps less names its user and the old value.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"

start_node
cd "$MOUNT" || exit 1
mkdir old fresh empty
echo 3 > old/.config/partitions
append_line old/0 new
append_line fresh/0 new
echo "{\"ts\":$(((EPOCHSECONDS - 3600) * 1000)),\"payload\":\"an hour old\"}" >> old/.json/2
set_key() { echo "$3" | dd of="$1/.config/$2" status=none; }
alter() { "${TOPICFS%/*}/topicfs-tools" kafka-configs --bootstrap-server "$BOOTSTRAP" --alter "$@" > /dev/null; }
told() { cut -f 2- .cluster/events | grep ' less: '; }
me="User:$(id -un) (mount)" client='User:ANONYMOUS (127.0.0.1)'

# tells EVENT COMMAND...: the command makes that one event, or none for an empty EVENT.
tells() {
    local before
    before=$(told | wc -l)
    check "${*:2}" "${@:2}"
    check_equal "  tells: ${1:-nothing}" "[$1]" "[$(told | tail -n +$((before + 1)))]"
}

check_error '6M is refused on a topic with older records' 'Invalid argument' set_key old retention.ms 6M
check 'with the reason' grep -q '6M means minutes, not months, and would remove records of partition 2' .errors
mount_remote far "$BOOTSTRAP" -o write
check_error 'also in a mount from another machine' 'Invalid argument' set_key "$TEST_DIR/far/old" retention.ms 6M
check 'which takes it for an empty topic' set_key "$TEST_DIR/far/empty" retention.ms 7M
check_equal 'the old topic keeps its retention' -1 "$(cat old/.config/retention.ms)"
tells '' set_key empty retention.ms 6M
tells "topic fresh keeps less: retention.ms changed from -1 to 360000 by $me" set_key fresh retention.ms 6M
tells "topic old keeps less: retention.ms changed from -1 to 7200000 by $me" set_key old retention.ms 120M
tells "topic old keeps less: retention.ms changed from 7200000 to 300000 by $me" set_key old retention.ms 5m
tells '' set_key old retention.ms 6M
tells "topic old keeps less: retention.ms changed from 360000 to 7 by $me" set_key old retention.ms 7
tells "topic old keeps less: retention.ms changed from 7 to 0 by $me" set_key old retention.ms 0
tells '' set_key old retention.ms -1
tells "topic old keeps less: retention.bytes changed from -1 to 6291456 by $me" set_key old retention.bytes 6M
tells "topic old keeps less: cleanup.policy changed from delete to compact by $me" set_key old cleanup.policy compact
tells '' set_key old retention.ms 6M
check_error '6M is refused for tombstones' 'Invalid argument' set_key old delete.retention.ms 6M
tells "topic old keeps less: cleanup.policy changed from compact to compact,delete by $client" \
    alter --topic old --add-config 'cleanup.policy=[compact,delete]'

tells "the cluster keeps less: log.retention.ms changed from -1 to 604800 by $client" \
    alter --entity-type brokers --entity-default --add-config log.retention.ms=604800
tells "node 1 keeps less: log.retention.ms changed from 604800 to 500000 by $client" alter --broker 1 --add-config log.retention.ms=500000
tells '' alter --topic fresh --add-config retention.ms=604800000
tells "topic fresh keeps less: retention.ms changed from 604800000 to 500000 by $me" set_key fresh retention.ms default
check 'the log keeps the old value' grep -q 'event=retention_lowered of="topic fresh" key=retention.ms before="604800000"' "$NODE_LOG"
cd / || exit 1
stop_node
finish
