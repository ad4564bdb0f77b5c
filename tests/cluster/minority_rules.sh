#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that restarts without a majority keeps a rule whose removal is in its metadata log, but was never committed.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

# The metadata log of node $last names the topic twice: in the rule and in its removal.
has_stored_removal() {
    [ "$(grep -aoF "$topic" "$TEST_DIR/$last/data/raft/entries" | wc -l)" -ge 2 ]
}

has_rule() {
    grep -q "$topic.DENY" "$(mount_of "$1")/.acls"
}

lacks_rule() {
    local rules
    rules=$(cat "$(mount_of "$1")/.acls") && [[ $rules != *"$topic"* ]]
}

# Leaves the controller alone, and has it store the removal. Sets last, others and writer.
# It leads for half a second longer. On a busy machine the close can come too late, and then all nodes start anew.
stage_removal() {
    local number
    last=$(settled controller)
    others=($((last % 3 + 1)) $(((last + 1) % 3 + 1)))
    # Without a majority the write would fail already, so only the close comes after its loss.
    # The shell closes the file itself. A process that leaves this to its exit cannot be killed while it waits there.
    (exec 5>> "$(mount_of "$last")/.acls"; echo "remove $rule" >&5; : > "$TEST_DIR/turn"; : < "$TEST_DIR/go"; exec 5>&-) &
    writer=$!
    : < "$TEST_DIR/turn"
    for number in "${others[@]}"; do member_kill "$number"; done
    : > "$TEST_DIR/go"
    wait_for 2 has_stored_removal && return
    kill -KILL "$writer"
    wait "$writer" 2> /dev/null
    member_kill "$last"
    cluster_start "${cluster_settings[@]}"
    return 1
}

mkfifo "$TEST_DIR/turn" "$TEST_DIR/go"
cluster_open 3
cluster_start authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
for ending in member_stop member_kill; do
    topic=secret_$ending
    rule="TOPIC LITERAL $topic DENY ALL * User:ANONYMOUS"
    check 'a rule is made' append_line "$(mount_of 1)/.acls" "$rule"
    check 'the controller stores its removal without a majority' wait_for 30 stage_removal
    check 'and does not confirm it' kill -KILL "$writer"
    wait "$writer" 2> /dev/null
    "$ending" "$last"
    member_start "$last"
    check "after $ending and a start the rule still holds" has_rule "$last"
    check 'though the log still has the removal' has_stored_removal
    # Of two nodes, only the one with the longer log can be elected.
    member_start "${others[0]}"
    check 'which a majority then commits' wait_for 30 lacks_rule "$last"
    member_start "${others[1]}"
done
finish
