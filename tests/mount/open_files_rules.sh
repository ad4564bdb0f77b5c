#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Open files follow the access rules that hold now: after a restart that turns them on, and after a change of the
# principals file. Users who have their rules go on, also if the rules come after the restart.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/released.sh
release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt") . "$source_root/tests/released.sh"

needs python3
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
chmod 755 "$TEST_DIR"
node_options=(-o allow_other)
rules=org.apache.kafka.metadata.authorizer.StandardAuthorizer
start() {
    start_node "authorizer.class.name=$1" "topicfs.mount.principals.file=$TEST_DIR/principals" \
        offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
}
restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start "$2"
}

# The topic has the user's name.
declare -A asks answers
hold() {
    local ask answer
    mkdir "$MOUNT/$1" "$MOUNT/.groups/$1"-{next,take}
    printf '%s\tvalue\n' key other >> "$MOUNT/$1/.kv/0"
    mkfifo "$TEST_DIR/$1".{asks,answers}
    python3 "$source_root/tests/mount/open_files_rules.py" "$MOUNT" "$@" < "$TEST_DIR/$1.asks" > "$TEST_DIR/$1.answers" &
    exec {ask}> "$TEST_DIR/$1.asks" {answer}< "$TEST_DIR/$1.answers"
    asks[$1]=$ask answers[$1]=$answer
    read -r -u "$answer" every_kind
    check "$1 opens every kind of file" test -n "$every_kind"
}
working() {
    echo news >> "$MOUNT/$1/0"
    echo >&"${asks[$1]}"
    timeout $((30 * ${PATIENCE:-1})) head -n 1 <&"${answers[$1]}"
}
grant() {
    printf "%s ALLOW ALL * User:$1\n" "TOPIC LITERAL $1" "GROUP PREFIXED $1-" 'TRANSACTIONAL_ID PREFIXED topicfs.' > "$MOUNT/.acls"
}
records_of() { grep -c mine "$MOUNT/$1/0"; }
is_refused() { ! setpriv --reuid="$1" --regid="$1" --clear-groups ls "$MOUNT/$2" > /dev/null 2>&1; }

printf '%s\n' 'uid 61001 User:ann' 'uid 61002 User:eve' 'gid 61200 User:ops' 'uid 61005 User:late' > "$TEST_DIR/principals"
TOPICFS=$TOPICFS_OLD start "$rules"
for user in ann ops nobody; do grant $user; done
echo 'TOPIC LITERAL eve ALLOW DESCRIBE * User:eve' > "$MOUNT/.acls"
TOPICFS=$TOPICFS_OLD restart USR2 ''
hold ann 61001
hold ops 61003 61200
hold nobody "$(id -u nobody)"
hold eve 61002
hold stranger 61004
hold late 61005

# These readers are in the middle of a record at the restart.
mkdir "$MOUNT/jobs" "$MOUNT/.groups/late-"{a,b,c,q,r,s}
for group in q r s; do make_plain_queue "$MOUNT/.groups/late-$group"; done
seq 101 105 > "$MOUNT/jobs/0"
readers=(jobs/{0,.all,.follow/all@start} .groups/late-{a/jobs/next,b/jobs/take,c/jobs/claim,q/jobs/next,r/jobs/take,s/jobs/claim})
coproc places { timeout $((60 * ${PATIENCE:-1})) python3 "$source_root/tests/mount/open_files_places.py" "$MOUNT" 61005 "${readers[@]}"; }
read_on() { echo "$1" >&"${places[1]}" && head -n 1 <&"${places[0]}"; }
from_each() { for _ in "${readers[@]}"; do echo "$1"; done | paste -s -d ' '; }
check_equal 'a user without a rule begins to read' "$(from_each 101,1)" "$(read_on 5)"

restart USR2 "$rules"
for user in ann ops nobody; do
    check_equal "$user has rules, and goes on" "$every_kind" "$(working $user)"
done
check_equal 'eve may only describe her topic' info "$(working eve)"
check_equal 'a user without a rule can do nothing' nothing "$(working stranger)"
check_equal 'neither has stored a record' '0 0' "$(records_of eve) $(records_of stranger)"
check_equal 'a user whose rules are still to come can do nothing' nothing "$(working late)"
check_equal 'and gets no byte' "$(from_each EACCES)" "$(read_on 1)"
grant late
echo 'TOPIC LITERAL jobs ALLOW READ * User:late' > "$MOUNT/.acls"
# The value of that key lacks the refused write, so it must never be stored.
check_equal 'with the rules every other kind of file goes on' "${every_kind/ put/}" "$(working late)"
check 'a claim from before can be acknowledged' tee "$MOUNT/.groups/late-c/jobs/ack" <<< 0:0
check_equal 'and each reader goes on at its place' "$(from_each 02,103,104,105,)" "$(read_on 15)"

restart KILL "$rules"
check_equal 'after a kill the group still names its user' "$every_kind" "$(working ops)"
check_equal 'and the stranger is still refused' nothing "$(working stranger)"

sed -i /ann/d "$TEST_DIR/principals"
check 'ann loses her name' wait_for 20 is_refused 61001 ann
stored=$(records_of ann)
check_equal 'so her open files lose their rights' nothing "$(working ann)"
check_equal 'and store nothing' "$stored" "$(records_of ann)"

: > "$TEST_DIR/principals"
restart USR2 "$rules"
check_equal 'a name that is gone at a restart is not handed over' nothing "$(working ops)"
check_equal 'a name from passwd is' "$every_kind" "$(working nobody)"
stop_node
finish
