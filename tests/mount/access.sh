#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Access rules hold for files as they do for Kafka clients: two users of the machine on one mount, and a client of the
# same name, get the same answers.
limit_seconds=180
TEST_LOGS=/tmp # Other users come in, and the way to a checkout may be closed to them.
. "$(dirname "$0")/../harness.sh"

needs kcat setpriv
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
ann=61001 bob=61002
chmod 755 "$TEST_DIR"
printf 'uid %s User:ann\nuid %s User:bob\n' $ann $bob > "$TEST_DIR/principals"

# The client is ann by her password; the same node asks both by the same rules.
choose_port
users=127.0.0.1:$PORT users_reservation=$PORT_RESERVATION
trap 'rmdir "$users_reservation"; clean_up' EXIT
choose_port
start_node num.partitions=1 topicfs.insecure=true "topicfs.mount.principals.file=$TEST_DIR/principals" \
    "listeners=PLAINTEXT://127.0.0.1:$PORT,USERS://$users" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
has_level() {
    echo secret > "$MOUNT/.users/ann/password" 2> /dev/null
}
check 'the owner gives ann a password' wait_for 60 has_level
mkdir "$MOUNT/orders" "$MOUNT/secret"
echo first > "$TEST_DIR/first"
cat "$TEST_DIR/first" >> "$MOUNT/orders/0"

as() { # UID COMMAND...
    local uid=$1
    shift
    (cd / && setpriv --reuid="$uid" --regid="$uid" --clear-groups "$@")
}
client() { # KCAT-OPTIONS...
    kcat -b "$users" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanisms=SCRAM-SHA-256 -X sasl.username=ann \
        -X sasl.password=secret "$@" 2> "$TEST_DIR/client.err"
}
client_reads() {
    [ "$(client -C -q -e -m 30 -t orders -p 0 -o beginning)" = first ]
}
client_sees() {
    client -L | grep -q 'topic "orders"'
}
client_writes() {
    client -P -t orders -p 0 -X message.timeout.ms=30000 <<< "$1"
}
rule() {
    echo "$*" > "$MOUNT/.acls"
}

# ---- nothing ----
check_empty 'ann sees no topics' as $ann ls "$MOUNT"
check_not 'nor does a client of that name' client_sees
check_error 'what she may not describe is not there' 'No such file' as $ann cat "$MOUNT/orders/0"
check_error 'she makes none' 'Permission denied' as $ann mkdir "$MOUNT/mine"
check_equal 'everybody reads .health' ok "$(as $ann cat "$MOUNT/.health")"

# ---- she may read ----
rule 'TOPIC LITERAL orders ALLOW READ * User:ann'
check_equal 'now she sees the one' orders "$(as $ann ls "$MOUNT")"
check_equal 'and reads it' first "$(as $ann cat "$MOUNT/orders/0")"
check 'so does the client' client_reads
check_error 'she writes nothing' 'Permission denied' as $ann bash -c "echo more >> '$MOUNT/orders/0'"
check_not 'nor does the client' client_writes more
check 'access(2) knows' as $ann test -r "$MOUNT/orders/0" -a ! -w "$MOUNT/orders/0"
check_equal 'and ls -l' -rw-r--r-- "$(as $ann stat -c %A "$MOUNT/orders/0")"
check_empty 'bob sees nothing yet' as $bob ls "$MOUNT"
check_error 'nor by name' 'No such file' as $bob stat "$MOUNT/orders"
check 'ann is told which rule is missing' grep -q "echo 'TOPIC LITERAL orders ALLOW WRITE \* User:ann' > .acls" \
    <(as $ann cat "$MOUNT/.errors")
check_empty 'and bob nothing of hers' as $bob cat "$MOUNT/.errors"

# ---- she may write, as the refusal said ----
(cd "$MOUNT" && eval "$(as $ann tail -n 1 "$MOUNT/.errors" | grep -o "echo 'TOPIC.*acls")")
check 'with the rule it works' as $ann bash -c "echo second >> '$MOUNT/orders/0'"
check 'for the client too' client_writes third
check_equal 'and all is there' 'first second third' "$(xargs < "$MOUNT/orders/0")"

# ---- a rule that goes bites at once ----
as $ann timeout 100 cat "$MOUNT/orders/.follow/0" > "$TEST_DIR/followed" 2> "$TEST_DIR/follow.err" &
follower=$!
# It begins at the end, and says nothing of when it has begun.
is_followed() {
    echo fourth >> "$MOUNT/orders/0"
    grep -q fourth "$TEST_DIR/followed"
}
check 'she follows it' wait_for 60 is_followed
mkfifo "$TEST_DIR/lines"
chmod 666 "$TEST_DIR/lines"
as $ann timeout 60 dd bs=64 "of=$MOUNT/orders/0" oflag=append conv=notrunc < "$TEST_DIR/lines" 2> "$TEST_DIR/dd.err" &
writer=$!
exec 5<> "$TEST_DIR/lines" # Never waits for the other end.
echo fifth >&5
check 'she has it open to write' wait_for 60 grep -q fifth "$MOUNT/orders/0"
rule 'remove TOPIC LITERAL orders ALLOW READ * User:ann'
rule 'remove TOPIC LITERAL orders ALLOW WRITE * User:ann'
wait $follower
check 'the reader that waits is sent away' grep -q 'Permission denied' "$TEST_DIR/follow.err"
echo sixth >&5
wait $writer
exec 5>&-
check 'so is the writer' grep -q 'Permission denied' "$TEST_DIR/dd.err"
check_not 'and wrote nothing more' grep -q sixth "$MOUNT/orders/0"
check_not 'the client sees nothing either' client_sees

# ---- a DENY rule is named, and outlasts a missing map ----
rule 'TOPIC LITERAL orders ALLOW READ * User:*'
rule 'TOPIC LITERAL orders DENY READ * User:ann'
last_reason() { as $ann tail -n 1 "$MOUNT/.errors" | cut -f 5; }
check_error 'a DENY rule blocks her' 'Permission denied' as $ann cat "$MOUNT/orders/0"
check 'and she is told so' grep -q '^a DENY rule forbids READ to User:ann' <(last_reason)
rule 'TOPIC LITERAL closed DENY ALL * User:ann'
as $ann mkdir "$MOUNT/unruled" 2> /dev/null
unruled=$(last_reason)
as $ann mkdir "$MOUNT/closed" 2> /dev/null
check_equal 'but not of a rule on a name that she may not see' "${unruled/unruled/closed}" "$(last_reason)"
map=$TEST_DIR/principals
rm "$map"
check 'a map that goes missing is reported' wait_for 20 grep -q 'event=principals_unread.*No such file' "$NODE_LOG"
check_error 'and stays in force' 'Permission denied' as $ann cat "$MOUNT/orders/0"
stop_node
ruled=("topicfs.mount.principals.file=$map" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
refuses_to_start() { # WORDS REASON
    check_error "$1" "$2" timeout 60 "$TOPICFS" -f --override "log.dirs=$TEST_DIR/data" \
        --override "listeners=PLAINTEXT://127.0.0.1:$PORT" --override "${ruled[0]}" --override "${ruled[1]}" "$MOUNT"
}
refuses_to_start 'without it the node does not start' 'principals is missing'

# ---- the data of release 0.1 ----
rm "$TEST_DIR/data/topicfs.origin"{,.copy}
refuses_to_start 'it does not start without the map either' 'principals is missing'
printf 'uid %s User:bob # night\n' $bob > "$map"
refuses_to_start 'nor with a comment, which was a part of the name' 'line 1: release 0.1 read the comment'
printf 'uid %s User:bob \\x23 night\n' $bob > "$map"
start_node "${ruled[@]}"
rule 'TOPIC LITERAL secret ALLOW READ * User:bob'
check_error 'with the escape nobody gains rights' 'No such file' as $bob cat "$MOUNT/secret/0"
stop_node

# ---- without an authorizer all is as modes say ----
start_node authorizer.class.name=
check 'without an authorizer everybody may' as $bob bash -c "echo seventh >> '$MOUNT/secret/0'"
stop_node
finish
