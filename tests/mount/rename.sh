#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# mv of a topic is refused. The advice in .errors works, and names the trash only if that would give the topic back.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"

# advice OLD: prints the commands that .errors proposes after a refused mv.
advice() {
    mv "$1" renamed 2> /dev/null
    grep "rename.$1" .errors | tail -n 1 | sed 's/.*: //'
}
follow() { # OLD NEW
    local commands
    commands=$(advice "$1" | sed "s/OLD/$1/g; s/NEW/$2/g")
    check "the advice works: $commands" bash -ec "$commands"
}
proposes_copy() { check "$1, a copy is proposed" grep -q '^mkdir NEW; cp' <(advice "$2"); }

start_node offsets.topic.num.partitions=1
cd "$MOUNT" || exit 1
mkdir orders unused .groups/billing
echo 3d | tee {orders,unused}/.config/retention.ms > /dev/null
seq -f $'key\t%g' 10 >> orders/.kv/0
echo 4 > .groups/billing/orders/0
check_error 'mv of a topic is refused' 'Operation not permitted' mv orders sales
check_error 'a caller without a login could not restore it, and is told to copy' 'mkdir NEW; cp' "$TOPICFS" files mv -b "$BOOTSTRAP" orders sales
follow orders sales
check_not 'the old name is gone' test -e orders
check_equal 'the new one has the records, settings and offsets' '10 259200000 4' \
    "$(wc -l < sales/0) $(cat sales/.config/retention.ms .groups/billing/sales/0 | xargs)"

proposes_copy 'for a topic that would skip the trash' unused
follow unused spare
check_equal 'the copy has the settings' 259200000 "$(cat spare/.config/retention.ms)"
mv .groups renamed 2> /dev/null
check 'a part of the mount gets no such advice' grep -q 'part of the mount' <(tail -n 1 .errors)

mount_remote far "$BOOTSTRAP" -o write
cd "$TEST_DIR/far" || exit 1
proposes_copy 'on a mount without a node' sales
follow sales copied
check_same 'the copy has the keys' sales/.kv/0 copied/.kv/0
check_equal 'there too rm -r prints one error' 1 "$(rm -r sales 2>&1 | wc -l)"
check_equal 'and deletes nothing' 10 "$(wc -l < sales/0)"
cd "$TEST_DIR" || exit 1
unmount_remote far
stop_node

start_node topicfs.trash.retention.ms=0
cd "$MOUNT" || exit 1
proposes_copy 'without a trash' sales
cd "$TEST_DIR" || exit 1
stop_node
finish
