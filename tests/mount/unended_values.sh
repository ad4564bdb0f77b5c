#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Shells ignore the result of close(2). So a small file judges a value at its write, also without a newline.
# shellcheck disable=SC2317 # The harness calls functions.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
needs python3

put() { printf %s "$2" > "$1"; }
put_pieces() { for piece in "${@:2}"; do printf %s "$piece"; done > "$1"; }
say() { echo "$2" > "$1"; }
last_reason_has() { tail -n 1 .errors | grep -qF -- "$1"; }
state_of() { cat "$1" 2> /dev/null || echo missing; echo end; }

# judges NAME, with lines "FILE|WRONG|RIGHT|WHAT SHOWS IT|AS" as input.
judges() {
    local file wrong right shown expected before
    while IFS='|' read -r file wrong right shown expected; do
        shown=${shown:-$file}
        before=$(state_of "$shown")
        check_not "$1: printf '$wrong' > $file fails" put "$file" "$wrong"
        check "$1: with a reason" last_reason_has "$file"
        check_equal "$1: and changes nothing" "$before" "$(state_of "$shown")"
        check "$1: printf '$right' succeeds" put "$file" "$right"
        check "$1: and is stored" grep -qF -- "${expected:-$right}" "$shown"
    done
}

check_mount() {
    local name=$1 policy=$1/.config/cleanup.policy
    cd "$2" || exit 1
    mkdir "$name" ".groups/$name" ".groups/$name-queue"
    seq 20 >> "$name/0"
    judges "$name" << ROWS
$name/.config/retention.ms|6M|7d||604800000
$name/.config/partitions|none|2
$name/.config/replication.factor|9|1
.groups/$name/$name/0|21|5
.groups/$name/$name/all|7:1|0:6|.groups/$name/$name/0|6
.groups/$name/.config/share.isolation.level|some|read_committed
.groups/$name-queue/.type|queue|share
.schemas/$name/new|{"type":"strong"}|{"type":"string"}|.schemas/$name/latest|string
.schemas/$name/new|"long"|["string","long"]|.schemas/$name/latest|long
.schemas/$name-proto/new|message A { string 1; }|syntax = "proto3"; message A {}|.schemas/$name-proto/latest|message A
.schemas/$name/compatibility|SIDEWAYS|FULL
.schemas/$name/.mode|WRITEONLY|READONLY
ROWS
    check_not "$name: a line of Protobuf with a syntax error fails" say ".schemas/$name-proto/new" $'syntax = "proto3";\nmessage B {\nstring 1;\n}'

    check "$name: a later write completes a value" put_pieces "$policy" com pa ct,delete
    check_equal "$name: with the failed pieces" compact,delete "$(cat "$policy")"
    check "$name: and .errors says so" last_reason_has 'may be stored'
    check "$name: a program's second value is not taken for the rest of its first" python3 - "$name/.config/retention.ms" << 'PYTHON'
import os, sys
def fails(call, *arguments):
    try:
        call(*arguments)
    except OSError:
        return True
file = os.open(sys.argv[1], os.O_WRONLY)
assert fails(os.pwrite, file, b"5", 0) and fails(os.pwrite, file, b"3d", 0) and fails(os.close, file)
# Python writes its buffer again when it closes the file.
text = open(sys.argv[1], "w")
text.write("6048")
assert fails(text.close)
assert open(sys.argv[1]).read() == "604800000\n"
PYTHON
}

choose_port && registry_port=$PORT
choose_port
start_node "topicfs.registry.listener=127.0.0.1:$registry_port" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1
mount_remote remote "$BOOTSTRAP" -o "write,registry=http://127.0.0.1:$registry_port"
check_mount remote "$TEST_DIR/remote"
check_mount node "$MOUNT"
unmount_remote remote

judges node << ROWS
.users/ann/password|$(printf %1025s x)|secret|.users/ann/mechanisms|SCRAM
.users/ann/quota|speed=1|producer_byte_rate=1000
.users/ann/client-quotas/app|producer_byte_rate|producer_byte_rate=2000
.acls|TOPIC LITERAL a DENY REED * User:eve|TOPIC LITERAL a DENY READ * User:eve||User:eve
.brokers/1/.ctl|drown|undrain|.brokers/1/state|online
ROWS

# ---- orders ----
check_not 'a deletion beyond the end fails' put node/.ctl 'delete-before 0:21'
check_not 'so does one that is completed beyond the end' put_pieces node/.ctl 'delete-before 0:2' 1
check_equal 'and neither deletes anything' 1 "$(head -n 1 node/0)"
check 'one within the partition succeeds' put node/.ctl 'delete-before 0:10'
check_equal 'and is carried out' 11 "$(head -n 1 node/0)"
echo compact > node/.config/cleanup.policy
check_not 'one that the policy forbids fails' put node/.ctl 'delete-before 0:11'
check_not 'an order that more text could change needs its newline' put .brokers/1/.ctl 'copy-anew node/1'
check 'and .errors says so' last_reason_has 'end this order with a newline'
check 'a single word needs none' put .brokers/1/.ctl refuse-stale
check 'and may get it later' put_pieces .brokers/1/.ctl scrub $'\n'

# ---- a listing that lacks a rule: bash writes each line by itself ----
printf 'TOPIC LITERAL %s ALLOW READ * User:ann\n' b c > .acls
rules=$(cat .acls)
for line in 1 2 3; do
    check_error "echo of the rules without line $line fails" 'Invalid argument' say .acls "$(sed "${line}d" <<< "$rules")"
    check 'and names the way out' last_reason_has 'a rule stays when its line is left out'
done
check_error 'so does printf' 'Invalid argument' put .acls "$(head -n 2 <<< "$rules")"
check_error 'and echo of no rule' 'Invalid argument' say .acls ''
check_error 'and echo of rules that are all comments' 'Invalid argument' say .acls "#${rules//$'\n'/$'\n'#}"
check_error 'a new rule in such a listing is not stored' 'Invalid argument' say .acls $'TOPIC LITERAL d ALLOW READ * User:ann\n'"${rules%$'\n'*}"
check_equal 'the rules are as they were' "$rules" "$(cat .acls)"
append_rules() { echo "$rules" >> .acls; }
check 'the listing can be appended' append_rules
check 'and written in one piece' cp <(cat <<< "$rules") .acls
check 'a comment may precede a new rule' say .acls $'# For ann.\nTOPIC LITERAL d ALLOW READ * User:ann'
cd / || exit 1
stop_node
finish
