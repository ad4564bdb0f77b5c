#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node with another token gives no outdated answer, waits for nothing, and names the token.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
cd "$TEST_DIR" || exit 1

cluster_open 3
cluster_start
make_placed near 1,2,3
make_placed far 1
append_line 1/mount/near/0 old
member_stop 3
append_line 1/mount/near/0 new
mkdir 1/mount/later
(umask 077 && echo 'the token of another cluster' > other)
member_launch 3 "$cluster_list" "topicfs.token.file=$PWD/other"
check '.health names the token and the step' wait_for 30 grep -qs "refuse this node's token.*Copy their topicfs.token.file" 3/mount/.health
check_not 'nothing advises a recovery' grep 'topicfs recover' 3/mount/.health 3/node.log
for command in 'cat near/0' 'cat far/0' 'cat near/.all' 'stat near/0' 'cat near/.config/retention.ms' 'ls later' ls 'ls .groups' \
    'cat .acls' 'mkdir other' 'tee -a near/0'; do
    # shellcheck disable=SC2086
    check_error "$command fails" 'Input/output error' timeout 20 env -C 3/mount $command < /dev/null
done
check '.errors has the cause' grep -q 'near.EIO.*topicfs.token.file' 3/mount/.errors
check_error 'and so has topicfs files' topicfs.token.file "$TOPICFS" files -b "$(address_of 3)" cat near/0
check_equal 'the others go on' 'old new' "$(xargs < 2/mount/near/0)"
member_stop 3
member_start 3
check_equal 'with the right token the node shows everything' 'old new' "$(xargs < 3/mount/near/0)"
finish
