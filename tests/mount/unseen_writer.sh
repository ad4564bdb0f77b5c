#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that cannot read its writers' /proc never takes a part of a value for the whole.
# shellcheck disable=SC2016 # The commands are expanded by the writer's shell.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
needs setpriv unshare pkill kcat
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, to be two other users"

as_writer() { setpriv --reuid=61002 --regid=61002 --clear-groups bash -c "$1"; }
# The parts are written by programs of their own, and each closes its copy of the file.
in_pieces() {
    local path=$1
    shift
    setpriv --reuid=61002 --regid=61002 --clear-groups bash -c \
        'for piece; do /usr/bin/printf %s "$piece"; done > "$0"' "$path" "$@"
}

# $1: where the node runs.
values_stay_whole() {
    local topic=$1 setting=$1/.config/retention.ms offset=.groups/billing/$1/0
    cd "$MOUNT" || exit 1
    mkdir -p "$topic" "$topic-blobs" .groups/billing ".schemas/$topic"
    seq 100 >> "$topic/0"

    as_writer "{ printf 8640; /bin/true; echo 0000; } > $setting"
    check_equal "$1: a setting with a command between its pieces" 86400000 "$(cat "$setting")"
    in_pieces "$setting" 6048 000 00
    check_equal "$1: pieces without a newline" 604800000 "$(cat "$setting")"
    in_pieces "$topic/.config/cleanup.policy" compact,del ete 2> /dev/null
    check_equal "$1: a piece that is no value yet" compact,delete "$(cat "$topic/.config/cleanup.policy")"
    check_error "$1: close refuses a blob without a key there" 'Invalid argument' as_writer "cp /etc/passwd $topic/.blob/0"
    echo delete > "$topic/.config/cleanup.policy"
    in_pieces "$offset" 4 2
    check_equal "$1: an offset" 42 "$(cat "$offset")"
    in_pieces "$topic/.config/partitions" 1 2
    check_equal "$1: a count of partitions" 12 "$(cat "$topic/.config/partitions")"
    in_pieces ".schemas/$topic/new" '{"type":' '"string"}'
    check "$1: a schema" grep -q string ".schemas/$topic/1"
    in_pieces ".schemas/$topic-lines/new" $'{"type":\n' $'"string"\n' $'}\n'
    check "$1: a schema whose pieces are lines" grep -q string ".schemas/$topic-lines/1"
    in_pieces ".schemas/$topic-broken/new" $'{"type":\n' $'and more\n' $'"long"\n' 2> /dev/null
    check_not "$1: no line of a refused one is a schema" test -e ".schemas/$topic-broken/1"
    in_pieces "$topic-blobs/.blob/0" one two three
    check_equal "$1: a blob is one record" onetwothree "$(cat "$topic-blobs/0")"
    in_pieces "$topic-blobs/.blob/all" four five
    check_equal "$1: also for the whole topic" fourfive "$(tail -n 1 "$topic-blobs/0")"

    check "$1: nothing is stored while the writer has the file open" as_writer \
        "exec 5> $setting; printf 7 >&5; /bin/true; grep -qx 604800000 $setting && printf 00000000 >&5"
    check_equal "$1: and all of it afterwards" 700000000 "$(cat "$setting")"
    check "$1: fsync stores" as_writer \
        "exec 5> $setting; printf 800000000 | dd conv=fsync status=none >&5; grep -qx 800000000 $setting"
    check "$1: the next reader sees each value" as_writer \
        "for i in {1..100}; do printf \$i > $offset; read -r seen < $offset; [ \$seen = \$i ] || exit 1; done"
    as_writer "for i in {1..100}; do printf \$i > $topic-blobs/.blob/0; done"
    check_equal "$1: blobs keep their order" "$(seq 100)" "$(tail -n +3 "$topic-blobs/0")"

    check_error "$1: echo of a wrong value fails" 'Invalid argument' as_writer "echo soon > $setting"
    check_error "$1: so does one without a newline" 'Invalid argument' as_writer "printf soon | tee $setting"
    check_error "$1: also for half a schema" 'Invalid argument' as_writer "printf '{' | tee .schemas/$topic/new"
    in_pieces "$topic/.config/segment.ms" "$(printf %1024s moons)" 2> /dev/null
    check "$1: a late failure is in .errors" grep -q "close.$topic/.config/segment.ms.EINVAL" .errors
    check_equal "$1: wrong values change nothing" 800000000 "$(cat "$setting")"
    check_equal "$1: no record was deleted" 100 "$(wc -l < "$topic/0")"
}

# $1: where the node runs.
restore_names_the_way_out() {
    local saved=$TEST_DIR/$1.saved
    cp -r "$1" "$saved"
    as_writer "mkdir $1-used && echo 2 > $1-used/.config/partitions && echo one >> $1-used/0 && ls -l $1-used > /dev/null"
    check_not "$1: no hint for a topic that is made and used" grep "$1-used.EEXIST" .errors
    check_error "$1: cp -r of a saved topic fails" 'File exists' as_writer "cp -r $saved $1-copy"
    check "$1: .errors names the form that works" grep -q "$1-copy.EEXIST.*cp -r SAVED/.config TOPIC/; cp SAVED/\* TOPIC/$" .errors
    tar -C "$TEST_DIR" -cf "$saved.tar" "$1.saved"
    check_error "$1: tar x fails" 'File exists' as_writer "tar -xf $saved.tar"
    check "$1: with the same hint" grep -q "$1.saved.EEXIST.*cp -r" .errors
    check "$1: that form works" as_writer "rmdir $1-copy && mkdir $1-copy && cp -r $saved/.config $1-copy/ && cp $saved/* $1-copy/"
    cp -r .groups/billing "$saved-group"
    as_writer "mkdir .groups/$1 && cp -r $saved-group/. .groups/$1/"
    check_equal "$1: so does the form for a group" 100 "$(cat ".groups/$1/$1/0")"
    check_equal "$1: with records and settings" "$(cat "$1/0" "$1/.config"/*)" "$(cat "$1-copy/0" "$1-copy/.config"/*)"
}

# The service, after it has lost the process that reads /proc for it.
program=$TOPICFS
use_service_rights
start_node log.retention.check.interval.ms=100
pkill -KILL -P "$NODE_PID" -x topicfs-inspect
values_stay_whole service
restore_names_the_way_out service
as_writer 'exec 5> service/.config/retention.ms; printf 9 >&5; kill -9 $$' 2> /dev/null
check_equal 'service: a killed writer stores nothing' 800000000 "$(cat service/.config/retention.ms)"
check 'service: the loss is reported' grep -q 'event=inspector_failed.*has ended' "$NODE_LOG"
cd / || exit 1
stop_node

# A node in a pid namespace of its own is told the pid 0 for every caller.
rm -r "$TEST_DIR/data"
node_options=(-o allow_other)
cat > "$TOPICFS" << SCRIPT
#!/bin/sh
exec unshare --pid --fork --kill-child "$program" "\$@"
SCRIPT
users=127.0.0.1:$PORT users_reservation=$PORT_RESERVATION
trap 'rmdir "$users_reservation"; clean_up' EXIT
choose_port
start_node log.retention.check.interval.ms=100 "listeners=PLAINTEXT://127.0.0.1:$PORT,USERS://$users" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT allow.everyone.if.no.acl.found=true \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
values_stay_whole container
restore_names_the_way_out container
# Only root may write these.
check 'container: users can be made' wait_for 60 append_line .users/ann/password first
{ printf sec; /bin/true; printf ret; } > .users/ann/password
check 'container: the user is there' grep -q SCRAM .users/ann/mechanisms
check 'container: a password in pieces' kcat -L -m 10 -b "$users" -X security.protocol=SASL_PLAINTEXT \
    -X sasl.mechanisms=SCRAM-SHA-256 -X sasl.username=ann -X sasl.password=secret -t container
{ printf 'TOPIC LITERAL pay ALLOW READ * User:ann'; /bin/true; printf ette; } > .acls
check_equal 'container: a rule in pieces' User:annette "$(grep -o 'User:.*' .acls)"
{ echo 'TOPIC LITERAL pay ALLOW READ * User:bob'; /bin/true; echo wrong; /bin/true; echo 'TOPIC LITERAL pay ALLOW READ * User:eve'; } > .acls 2> /dev/null
check_equal 'container: no line of refused rules applies' User:annette "$(grep -o 'User:.*' .acls)"
cd / || exit 1
pkill -TERM -P "$NODE_PID" # unshare does not pass signals on.
stop_node
finish
