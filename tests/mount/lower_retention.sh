#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A small retention needs a clear unit, and each change that keeps less names its user and the old value.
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

mount_remote far "$BOOTSTRAP" -o write
by_files() { "$TOPICFS" files -b "$BOOTSTRAP" write "$1/.config/$2" "$3"; }
far_key() { set_key "$TEST_DIR/far/$1" "${@:2}"; }
settings=$(cat old/.config/*)
for slip in retention.ms={7,604800,6M,6m} retention.bytes=10 local.retention.{ms,bytes}=7 {delete.retention,min.compaction.lag}.ms=7; do
    for way in set_key far_key by_files; do
        check_error "$way refuses $slip" 'Invalid argument' $way old "${slip%=*}" "${slip#*=}"
    done
done
check_error 'also for an empty topic' 'Invalid argument' set_key empty retention.ms 7
check_equal 'the topic keeps its settings' "$settings" "$(cat old/.config/*)"
check '.errors has the right form' grep -q '604800 needs a unit: write 604800ms' .errors
check 'also for months' grep -q '6M means minutes, not months: write 6min, or 186d' .errors

set_key empty retention.ms 1h
check 'the present value can be written again' set_key empty retention.ms 3600000
cp -r empty "$TEST_DIR/saved" && tar -C "$TEST_DIR" -cf "$TEST_DIR/saved.tar" saved
cp -r "$TEST_DIR/saved" copied
tar -xf "$TEST_DIR/saved.tar"
set_key empty retention.ms 0
cp "$TEST_DIR/saved/.config/retention.ms" empty/.config/
check_equal 'copies put small numbers back' '3600000 3600000 3600000' "$(cat {copied,saved,empty}/.config/retention.ms | xargs)"

tells '' set_key empty retention.ms 6min
tells "topic fresh keeps less: retention.ms changed from -1 to 360000 by $me" set_key fresh retention.ms 6min
tells "topic old keeps less: retention.ms changed from -1 to 86400000 by $me" set_key old retention.ms 86400000
tells "topic old keeps less: retention.ms changed from 86400000 to 300000 by $me" set_key old retention.ms 5min
tells '' set_key old retention.ms 6min
tells "topic old keeps less: retention.ms changed from 360000 to 7 by $me" set_key old retention.ms 7ms
tells "topic old keeps less: retention.ms changed from 7 to 0 by $me" set_key old retention.ms 0
tells '' set_key old retention.ms -1
tells "topic old keeps less: retention.bytes changed from -1 to 6291456 by $me" set_key old retention.bytes 6M
tells "topic old keeps less: cleanup.policy changed from delete to compact by $me" set_key old cleanup.policy compact
tells '' set_key old retention.ms 6min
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
