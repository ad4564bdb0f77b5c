#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs mirror --json prints what release 0.7.0 prints, and refuses the status of a node of that release.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs jq kcat
release=abed9fd9 . "$source_root/tests/released.sh"
cd "$TEST_DIR" || finish

mount=no site_start old
seq 5 | at old produce orders 0
TOPICFS=$TOPICFS_OLD mount=no start_node "topicfs.mirror.dir=$MIRRORS"
check 'a node of the release starts a mirror' mirror start old --quotas
check_equal 'and gives the names' '{"mirrors":["old"]}' "$(mirror list --json)"
check_error 'its status is refused' 'runs release 0.7.0' mirror status --json
check_error 'and so are its partitions' 'runs release 0.7.0' mirror status old --partitions --json
stop_node

# The release's program reads the text, so this compares the node's text with its fields too.
agrees() {
    local ours theirs
    ours=$(mirror "$@" --json) && theirs=$(TOPICFS=$TOPICFS_OLD mirror "$@" --json) || return
    printf '%s\n' "$ours" "$theirs"
    [ "$ours" = "$theirs" ]
}
mount=no start_node "topicfs.mirror.dir=$MIRRORS"
check 'the records are copied' wait_for 30 has_same_records "${site_address[old]}" "$BOOTSTRAP" orders
mirror set second > /dev/null
check 'both programs print the same status' wait_for 30 agrees status
check 'and the same partitions' wait_for 30 agrees status old --partitions
mirror remove second > /dev/null
site_stop old
check 'the mirror switches without its source' mirror switch old --without-source
check 'both programs print the same losses' wait_for 30 agrees status
check 'also for each partition' wait_for 30 agrees status old --partitions
check_equal 'the losses are remarks' true "$(mirror status --json | jq 'any(.mirrors[].remarks[]; .kind == "missing")')"
stop_node
finish
