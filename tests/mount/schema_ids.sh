#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Numbers that look like a schema's id keep their bytes in every view, while copies of a topic and topics with subjects
# by record are decoded. No view shows a schema that the registry refuses to the user.
# shellcheck disable=SC2034 # The harness reads it.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"
needs jq python3 setpriv

files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
record() { echo "{\"type\":\"record\",\"name\":\"$1\",\"fields\":[{\"name\":\"$2\",\"type\":\"long\"}]}"; }
# longs FIRST COUNT: keys and values as Java's LongSerializer writes them.
longs() {
    python3 -c 'import base64, json, sys
for n in range(int(sys.argv[2])):
    text = base64.b64encode((int(sys.argv[1]) + n).to_bytes(8, "big")).decode()
    print(json.dumps({"key_b64": text, "payload_b64": text}))' "$@"
}
# keyed ID FIRST LAST: a key from 8192 on has 8 bytes.
keyed() { seq "$2" "$3" | sed "s/.*/{\"key_schema_id\":$1,\"key\":{\"id\":&},\"payload\":\"v\"}/"; }
stored() { jq -c 'del(.topic, .offset)' "$1/.json/0"; }
# Prints how many keys are decoded in .decoded and in .parquet.
decoded_keys() { echo "$(grep -c '"key":{' "$1/.decoded/0"),$(query "$1" 'count(_key)')"; }
all_keys() { for topic in users long named-long retired eu.users wide copy named few; do decoded_keys "$1/$topic"; done | xargs; }

choose_port && registry_port=$PORT
choose_port
mkdir "$TEST_DIR"/{bucket,tmp,backup}
settings=("topicfs.registry.listener=127.0.0.1:$registry_port" "topicfs.backup.url=$TEST_DIR/bucket")
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
mkdir users long named-long retired eu.users wide copy named few back own
record Key id > .schemas/users-key/new
record Named id > .schemas/Named/new
record Person salary > .schemas/users-value/new
record Retired id > .schemas/retired-key/new

# ---- numbers and copies ----
seq 10001 10003 | sed 's/.*/{"key":{"id":&},"payload":{"salary":1}}/' >> users/.decoded/0
longs 25200000 500 >> long/.json/0
longs $((25200000 + (1 << 24))) 500 >> named-long/.json/0
keyed 4 10001 10001 >> retired/.decoded/0 && rm .schemas/retired-key/1
keyed 1 10001 10002 >> eu.users/.decoded/0
keyed 1 8190 8194 >> wide/.decoded/0
cat users/.json/0 >> copy/.json/0 && echo '{"key_schema_id":1,"key":{"id":10001},"payload":null}' >> copy/.decoded/0
keyed 2 10001 10300 >> named/.decoded/0
longs 25200129 3 >> few/.json/0
expected='3,3 0,0 0,0 1,1 2,2 5,5 4,4 300,300 0,0'
check_equal 'only the keys that have a schema are decoded' "$expected" "$(all_keys .)"
check_equal 'numbers keep their bytes, and the rows say why' 500,500,VARCHAR \
    "$(query long 'count(distinct _key_bytes), count(distinct _bytes), any_value(typeof(_key))' "where _error like '%may be a number%'")"
check_error "they get no stranger's columns" 'not found' query long id
check_equal 'so it is in all, and for single keys' 9 "$(cat few/.decoded/all few/.keys/.{decoded,history}/* | grep -c 'key_b64.*payload_b64')"
longs 1 3 >> long/.json/0
echo '"string"' > .schemas/back-key/new
cat long/.decoded/0 >> back/.decoded/0
check_same 'their lines give the same bytes back' <(stored long) <(stored back)

mount_remote far "$BOOTSTRAP" -o "compat,registry=http://127.0.0.1:$registry_port,cache_dir=$TEST_DIR/tmp"
check_equal 'topicfs mount decides the same' "$expected" "$(all_keys "$TEST_DIR/far")"
"$TOPICFS" backup now --bootstrap-server "$BOOTSTRAP" > /dev/null
TMPDIR=$TEST_DIR/tmp "$TOPICFS" mount "$TEST_DIR/bucket" "$TEST_DIR/backup" 2> /dev/null
check_equal 'and so does a backup' "$expected" "$(all_keys "$TEST_DIR/backup")"
fusermount3 -u "$TEST_DIR/backup"
cp .schemas/users-key/1 .schemas/few-key/new
check_equal "the topic's own subject ends the doubt" '3,3 3,3' "$(decoded_keys few) $(decoded_keys "$TEST_DIR/far/few")"
unmount_remote far

# ---- rights ----
record Own mine > .schemas/own-value/new
printf '%s\n' '{"key":"a","payload":{"mine":1}}' '{"key":"k","payload_schema_id":3,"payload":{"salary":1}}' >> own/.decoded/0
cd / && stop_node
settings+=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
echo 'TOPIC LITERAL own ALLOW ALL * User:*' > .acls
full=$(ls own/.parquet)
# fields [COMMAND...]: the fields that each view shows to the user of that command.
fields() {
    local file
    for file in .decoded/{0,all} .keys/.{decoded,history}/k ".parquet/$("$@" ls own/.parquet)"; do
        "$@" cat "own/$file" | grep -aoE 'mine|salary' | sort -u | paste -sd +
    done | paste -sd ,
}
everything=mine+salary,mine+salary,salary,salary,mine+salary
check_equal 'the owner sees both schemas' $everything "$(fields env)"
check_equal 'a visitor sees only that of the topic' mine,mine,,,mine "$(fields files)"
check 'and learns why' grep -q 'payload_b64.*no access rule' <(files cat own/.decoded/0)
echo 'TOPIC LITERAL back ALLOW DESCRIBE * User:*' > .acls
check_error '.inferred needs READ' 'Permission denied' files cat back/.inferred
check_error "the owner's cached file is refused" 'may not read' files cat "own/.parquet/$full"
check_error 'a refused line names no field' 'no access rule' files append own/.decoded/0 <<< '{"payload_schema_id":3,"payload":{}}'
if [ "$UID" -eq 0 ]; then
    chmod o+x "$TEST_DIR"
    other=(setpriv --reuid=65534 --regid=65534 --clear-groups)
    exec 3< own/.decoded/0
    check_equal 'so it is for a user of the mount' mine,mine,,,mine "$(fields "${other[@]}")"
    check_error "the owner's pages are refused" 'Stale file handle' "${other[@]}" cat "own/.parquet/$full"
    check_error "and so is the owner's inode" 'Stale file handle' "${other[@]}" cat /proc/self/fd/3
    exec 3< own/.keys/.history/k
    check_error 'also that of a key' 'Stale file handle' "${other[@]}" cat /proc/self/fd/3
    exec 3<&-
    check_equal 'the file has one number for both' "$(stat -c %i own/.decoded/0)" "$("${other[@]}" stat -c %i own/.decoded/0)"
    mkfifo -m 666 "$TEST_DIR/go"
    # shellcheck disable=SC2016 # The other shell expands it.
    "${other[@]}" bash -c 'exec < own/.decoded/0; cat "$0" -' "$TEST_DIR/go" > "$TEST_DIR/lines" &
    reader=$!
    exec 4> "$TEST_DIR/go"
    kill -USR2 "$NODE_PID" && wait "$NODE_PID"
    start_node "${settings[@]}" 4>&-
    exec 4>&-
    wait $reader
    check 'an open file keeps its user across a hand-over' grep -q 'no access rule' "$TEST_DIR/lines"
    echo 'TOPIC LITERAL users ALLOW DESCRIBE * User:*' > .acls
    check_equal 'a new right counts at the next open' $everything "$(fields "${other[@]}")"
    echo 'remove TOPIC LITERAL users ALLOW DESCRIBE * User:*' > .acls
    check_equal 'and so does its removal' mine,mine,,,mine "$(fields "${other[@]}")"
else
    skip 'only root can call as other users'
fi
check_equal 'the owner still sees both' $everything "$(fields env)"
cd /
stop_node
finish
