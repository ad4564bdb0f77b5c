#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror and a restore bring no guarded records to a cluster that enforces no rules, unless the operator accepts that.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat
cd "$TEST_DIR" || finish

guarded=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
own=("topicfs.mirror.dir=$MIRRORS" "topicfs.backup.url=$TEST_DIR/bucket" topicfs.backup.read.only=true)
refusal='node 1 enforces no access rules'
put() { echo "$2" > "$1"; }
arrives() { wait_for 30 has_same_records "${site_address[$1]}" "$BOOTSTRAP" "$2"; }
status_has() { mirror status old | grep -q -- "$1"; }

mkdir bucket
site_start old "${guarded[@]}" "topicfs.backup.url=$TEST_DIR/bucket"
site_start open
seq 3 | at old produce secret 0
seq 3 | at old produce news 0
seq 3 | at open produce public 0
"$TOPICFS" backup now -b "${site_address[old]}" > /dev/null
start_node "${own[@]}"

check_error 'a cluster that only had super users is not restored' 'had access rules' "$TOPICFS" backup restore -b "$BOOTSTRAP"
check_error 'nor one of its topics' 'every client could read secret' "$TOPICFS" backup restore -b "$BOOTSTRAP" --topic secret
echo 'TOPIC LITERAL secret ALLOW READ * User:ann' >> old/mount/.acls
check_error 'a start is refused with the way out' 'or mirror with --no-acls' mirror start old --acls
check_error 'so is one with the default options' 'every client here could read the copies' mirror start old
check_error 'also before the source has such a topic' '--accept rules' mirror start old --topics 'later-*'
check_empty 'and leaves no mirror' mirror list
mkdir "$MOUNT/.mirrors/old"
echo true > "$MOUNT/.mirrors/old/acls"
check_not 'a start through the files is refused too' put "$MOUNT/.mirrors/old/.ctl" start
check 'with the reason' grep -q "$refusal" "$MOUNT/.errors"
echo false > "$MOUNT/.mirrors/old/acls"
check_not 'also without that setting' put "$MOUNT/.mirrors/old/.ctl" start
check 'the way out works' mirror start old --no-acls --topics news --accept rules
check 'and the records arrive' arrives old news
check_error 'a running mirror gets no further topics' 'mirror start old --accept rules' mirror set old --topics '*'
check_not 'nor through its file' put "$MOUNT/.mirrors/old/topics" '*'
mirror pause old && mirror set old --topics '*'
check_error 'nor does a paused one' '--accept rules' mirror start old
check_not 'no other topic has come' test -e "$MOUNT/secret"
mirror set old --topics news
check 'with its own topics it resumes' mirror start old
stop_node
echo later | at old produce news 0
start_node "${own[@]}"
check 'and goes on after a restart' arrives old news
check_error 'a running mirror does not get the setting' "$refusal" mirror set old --acls --topics '*'
check_not 'nor through its file' put "$MOUNT/.mirrors/old/acls" true
check 'an open source has nothing to expose' mirror start open --acls
check 'so its records arrive' arrives open public
check 'and its topics may change' mirror set open --topics 'p*'

restore() { "$TOPICFS" backup restore -b "$BOOTSTRAP" --topic secret "$@"; }
stop_node
start_node "${own[@]}" authorizer.class.name=
check_error 'a cluster that is open by choice doubts a guarded topic too' 'every client could read secret' restore
stop_node
start_node "${own[@]}" "${guarded[@]}" allow.everyone.if.no.acl.found=true
check_error 'so does one that opens topics without rules' 'let every user read secret' restore
check_error 'also for a mirror' 'let every user read a topic named secret' mirror start old --topics '*'
check_error 'and for its later topics' 'let every user read a topic named *' mirror set old --topics 'later-*'
echo 'TOPIC LITERAL kept ALLOW READ * User:bob' >> "$MOUNT/.acls"
check 'a name with rules takes the topic' restore --as kept
echo 'TOPIC PREFIXED public- ALLOW READ * User:*' >> old/mount/.acls
check_error 'in its own cluster a topic gets no name that is open to all' 'let every user read public-copy' at old restore --as public-copy
check 'but any other' at old restore --as copy
rmdir old/mount/copy

stop_node
start_node "${own[@]}" "${guarded[@]}"
check 'a guarded cluster starts the mirror' mirror start old --acls --topics '*'
check 'and gets the records' arrives old secret
check 'and the rule' grep -q User:ann "$MOUNT/.acls"
stop_node
echo later | at old produce secret 0
echo later | at open produce public 0
start_node "${own[@]}" authorizer.class.name=
check 'once it is open, the status says that copying has stopped' wait_for 20 status_has "no records are copied: $refusal"
check 'and so does the health' wait_for 20 grep -q 'no records are copied' "$MOUNT/.health"
check 'the other mirror goes on' arrives open public
check_equal 'no guarded record has come' 3 "$(records "$BOOTSTRAP" secret | wc -l)"
stop_node
start_node "${own[@]}" "${guarded[@]}"
check 'with the rules the mirror goes on by itself' arrives old secret

stop_node
start_node "${own[@]}" authorizer.class.name=
check 'a mirror of an open source needs no rules' mirror set open --no-acls
check 'and no doubt' mirror start open
stop_node
site_stop open
site_start open "${guarded[@]}"
start_node "${own[@]}" authorizer.class.name=
check 'it pauses when the source has gained an authorizer' wait_for 20 grep -q 'mirror start open --accept rules' "$MOUNT/.health"
check_error 'and does not simply resume' 'doubt rules' mirror start open
echo guarded | at open produce public 0
check_equal 'no further record has come' 4 "$(records "$BOOTSTRAP" public | wc -l)"
check 'the step that it names works' mirror start open --accept rules
check 'and the records arrive' arrives open public
stop_node
echo later | at open produce public 0
start_node "${own[@]}" authorizer.class.name=
check 'also after a restart' arrives open public
mirror pause open
check 'the doubt stays accepted' mirror start open
stop_node
finish
