#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Conditional writes to a key hold between a leader, a follower and a node without a replica.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$source_root/tests/mount/key_conditions.bash"
needs jq

cluster_open 3
cluster_start transaction.state.log.num.partitions=1
make_placed t 1,2
one=$(mount_of 1)/t/.keys two=$(mount_of 2)/t/.keys three=$(mount_of 3)/t/.keys
check_counter counter 8 "$one" "$two" "$three" "$three"
check_appends log 10 "$one" "$two" "$three" "$three"
check_claims O_EXCL "$one" "$two" "$three"
check_claims RENAME_NOREPLACE "$one" "$two" "$three"

refused=
for round in {1..10}; do
    cat "$three/.versioned/turn" > /dev/null
    echo plain > "$one/turn"
    put_if "$three" turn "$(version_of "$one" turn)" "$round" || refused+=" $round"
done
check_empty 'an index that is behind refuses no present version' printf %s "$refused"

exec 3>> "$(mount_of 1)/.tx"
echo '{"topic":"t","key":"other","payload":"open"}' >&3
echo hidden > "$one/turn"
put_if "$three" turn "$(version_of "$one" turn)" last 3>&- &
writer=$!
check_error 'a version that an open transaction makes look current loses' 'File exists' put_if "$two" turn "$(version_of "$two" turn)" wrong
echo hidden > "$one/tail"
{ echo added && touch "$TEST_DIR/added"; } 3>&- >> "$three/tail" &
appender=$!
wait_for 10 test -e "$TEST_DIR/added"
echo commit >&3
exec 3>&-
check 'and the one that it hides wins in the end' wait $writer
wait $appender
check_equal 'an append waits for the value that it hides' 'hidden added' "$(xargs < "$two/tail")"
check_equal 'as every node shows' 'last last' "$(cat "$one/turn") $(cat "$two/turn")"
for number in 1 2 3; do member_stop "$number"; done
finish
