#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.1.0 stored rules that can have no effect. After the upgrade they are reported, and can be removed.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
release=922f401 . "$source_root/tests/released.sh"

authorizer=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
acls=$MOUNT/.acls
saved=$TEST_DIR/saved
rule() { printf '%b\n' "$1" > "$acls"; }
has_rule() { rule "$1" 2> /dev/null && grep -q . "$acls"; }
dead_are() { [ "$(grep -c 'event=access_rule_dead' "$NODE_LOG")" -eq "$1" ]; }
remove_all() { sed 's/^/remove /' "$1" > "$acls"; }

TOPICFS=$TOPICFS_OLD start_node "$authorizer"
check_error 'topicfs files says that this release is too old' 'an older topicfs' "$TOPICFS" files -b "$BOOTSTRAP" ls
check 'the release takes rules' wait_for 30 has_rule 'TOPIC PREFIXED pay ALLOW READ * User:*'
for dead in 'User:eve\r' 'User:eve  # since May' 'user:eve' 'User: eve'; do
    rule "TOPIC LITERAL old DENY READ * $dead"
done
rule 'TOPIC PREFIXED orders-* DENY READ * User:eve'
check_equal 'also dead ones' 6 "$(wc -l < "$acls")"
stop_node

start_node "$authorizer"
check 'each dead rule is reported' wait_for 10 dead_are 5
check 'with its text' grep -qF 'rule="TOPIC LITERAL old DENY READ * User:eve\x0d"' "$NODE_LOG"
cat "$acls" > "$saved"
check 'the listing can be written back with them' cp "$saved" "$acls"
check_same 'and changes nothing' "$saved" "$acls"
check 'they are removed as they are shown' remove_all <(grep DENY "$saved")
check_equal 'and the good rule stays' $'TOPIC PREFIXED pay\tALLOW READ * User:*' "$(cat "$acls")"
stop_node
finish
