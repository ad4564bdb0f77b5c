#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A single node loses segments. Every read across the hole fails, the rest is served, and one command accepts the loss.
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/holes.bash"
causes damage 'it removes segments and changes a byte'
needs kcat curl python3 setpriv

data=$TEST_DIR/data
chmod 755 "$TEST_DIR"
choose_port
web=$BOOTSTRAP web_reservation=$PORT_RESERVATION
choose_port
node_options=(-o 'allow_other,internal=show')
settings=(log.retention.check.interval.ms=200 "topicfs.files.listener=$web" topicfs.files.anonymous=true
    group.initial.rebalance.delay.ms=0
    {offsets.topic,transaction.state.log,share.coordinator.state.topic}.num.partitions=1)

send_file='import os, sys
open("/proc/self/comm", "w").write("nginx")  # Other programs get EINVAL.
file = os.open(sys.argv[1], os.O_RDONLY)
while os.sendfile(1, file, None, 1 << 20): pass'

order() {
    echo "accept-loss $*" > "$MOUNT/.brokers/1/.ctl"
}

# transaction TOPIC FROM TO commit|abort
transaction() {
    local first
    for ((first = $2; first < $3; first += 100)); do
        seq -f "{\"topic\":\"$1\",\"key\":\"a key\",\"payload\":\"%g\"}" $first $((first + 99))
    done
    echo "$4"
} > "$MOUNT/.tx"

start_node "${settings[@]}"
for topic in middle last emptied expired deleted running gone guarded; do make_segmented $topic && fill $topic 0 500; done
make_segmented old && fill old 0 2500
make_segmented marker && fill marker 0 100 && transaction marker 100 300 abort && fill marker 301 501
stop_node
check 'segments are removed' lose_segments "$data/middle-0" 100 300
lose_segments "$data/old-0" {0..2200..100}
for topic in last emptied; do lose_segments "$data/$topic-0" 400; done
lose_segments "$data/marker-0" 200
rm "$data"/marker-0/*.snapshot
for topic in expired deleted guarded; do lose_segments "$data/$topic-0" 100; done
lose_segments "$data/deleted-0" 300
rm -r "$data/gone-0"
start_node "${settings[@]}"

for topic in middle old last marker; do
    for file in 0 0@0:490 0@-1h .json/0 .raw/0 .all .follow/0@start .keys/k7; do
        check "$topic/$file fails" meets_damage cat "$MOUNT/$topic/$file"
    done
    check "$topic: so does the list of keys" meets_damage find "$MOUNT/$topic/.keys"
    check "$topic: a table" meets_damage find "$MOUNT/$topic/.parquet" -type f -exec cat {} +
    check "$topic: a consumer" meets_damage kcat -C -q -e -b "$BOOTSTRAP" -t $topic -p 0
    for file in 0 0@-1h .follow/0@-1h .keys/k7; do
        check "$topic/$file: topicfs files" meets_damage "$TOPICFS" files -b "$BOOTSTRAP" cat $topic/$file
        check 'which points to .health' grep -qF .health "$TEST_DIR/said"
    done
    for file in 0 .json/0 .all; do
        check "$topic/$file: tac" meets_damage tac "$MOUNT/$topic/$file"
        check "$topic/$file: sendfile" meets_damage python3 -Sc "$send_file" "$MOUNT/$topic/$file"
    done
    check "$topic: the size of a view does not end at the hole" meets_damage stat "$MOUNT/$topic/.json/all"
    check "$topic: HTTP" grep -qE '^curl: \((18|56)\)|error: 500' <(curl -fsS "http://$web/files/$topic/0" 2>&1 > /dev/null)
done
check 'a read from the middle does not end at the hole' meets_damage dd if="$MOUNT/last/0" bs=1000 skip=1 count=1
check 'a selection that may begin in a hole has no size' meets_damage stat "$MOUNT/old/0@-1h"
mkdir "$MOUNT"/.groups/{readers,queue}
make_plain_queue "$MOUNT/.groups/queue"
for group in readers queue; do
    check "the group $group stops at the hole" meets_damage cat "$MOUNT/.groups/$group/middle/next"
    check_empty 'and gets nothing from behind it' grep '[0-9][0-9][0-9]' "$TEST_DIR/read"
done
check '.health names the offsets' health_has '^damaged: middle/0 .*from offset 100 on, up to 399 (200 offsets in 2 places)'
check_equal 'the other records are served' "$(seq 0 99; seq 200 299; seq 400 499)" "$(cat "$MOUNT"/middle/0@{0:100,200:300,400} 2>&1)"
check_equal 'also by HTTP' "$(seq 400 499)" "$(curl -fsS "http://$web/files/middle/0@400" 2>&1)"
for topic in middle last; do
    check "$topic takes records" fill $topic 500 600
    check_equal 'under new offsets' "$(seq 500 599)" "$(kcat -C -q -e -b "$BOOTSTRAP" -t $topic -p 0 -o 500 2>&1)"
done
check_equal 'tail shows them' 599 "$(timeout 20 tail -n 1 "$MOUNT/middle/0@400" 2>&1)"

for topic in expired deleted; do check "$topic is damaged" meets_damage cat "$MOUNT/$topic/0"; done
delete_below() {
    python3 -S "$source_root/tests/mirror/by_request.py" "$BOOTSTRAP" delete deleted "$1" > /dev/null
}
delete_below 200
check 'the second hole stays when the first is deleted' health_has '^damaged: deleted/0 .*from offset 300 on, up to 399'
delete_below 400
echo 1000B > "$MOUNT/expired/.config/retention.bytes"
check 'retention passes a hole' wait_for 20 test ! -e "$data/expired-0/00000000000000000300.log"
for topic in expired deleted; do
    check "a hole that is $topic is no damage" wait_for 20 health_lacks "^damaged: $topic/"
    check_equal 'and the rest is read' "$(seq 400 499)" "$(consume $topic 0 2>&1)"
done
check 'a hole at the end is damage' meets_damage cat "$MOUNT/emptied/0"
echo 1ms > "$MOUNT/emptied/.config/retention.ms"
check 'until all records have expired' wait_for 20 health_lacks '^damaged: emptied/'

for wrong in '' middle middle/0 middle/0@100 middle/0@start:end /0@1:2 middle/1@100:400 running/0@0:500 middle/0@100:200; do
    check_error "the order '$wrong' is refused" 'Invalid argument' order "$wrong"
done
check '.errors names the whole damage' grep -q 'the damage is at 100:400' "$MOUNT/.errors"
printf '\377' | dd of="$data/running-0/00000000000000000200.log" bs=1 seek=500 conv=notrunc status=none
check 'a byte changes under the running node' meets_damage cat "$MOUNT/running/0"
holds_no_deleted_file() {
    [ -z "$(find "/proc/$NODE_PID/fd" -lname "$data/freed-0/*(deleted)" 2> /dev/null)" ] && [ -d "/proc/$NODE_PID/fd" ]
}
make_segmented freed && fill freed 0 700
lose_segments "$data/freed-0" 0 100 300
check '.health names all segments that are deleted under the running node' \
    wait_for 30 health_has '^damaged: freed/0 .*from offset 0 on, up to 399 (300 offsets in 2 places)'
check_equal 'the rest is read' "$(seq 400 699)" "$(cat "$MOUNT/freed/0@400" 2>&1)"
lose_segments "$data/freed-0" 500
check 'a later deletion is named too' wait_for 30 health_has '^damaged: freed/0 .*up to 599 (400 offsets in 3 places)'
check 'their space is freed' wait_for 30 holds_no_deleted_file
check 'one order accepts all of it' order freed/0@0:600
check_not 'a partition without its directory is not read' cat "$MOUNT/gone/0"
number=$(stat -c %i "$MOUNT/middle/0")
for topic in middle old last marker running gone; do check "the command in .health accepts the loss in $topic" accept_as_told $topic; done
has_new_number() { new_number=$(stat -c %i "$MOUNT/middle/0") && [ "$new_number" != "$number" ]; }
check 'the byte positions have moved, so a log shipper sees another file' wait_for 20 has_new_number
check 'the partition that was gone takes records' fill gone 500 600

declare -A left=([middle]=$(seq 0 99; seq 200 299; seq 400 599) [old]=$(seq 2300 2499) [last]=$(seq 0 399; seq 500 599)
    [marker]=$(seq 0 99; seq 301 500) [running]=$(seq 0 199; seq 300 499) [gone]=$(seq 500 599))
check_left() {
    for topic in "${!left[@]}"; do
        check_equal "$1: the file has the rest of $topic" "${left[$topic]}" "$(cat "$MOUNT/$topic/0" 2>&1)"
        check_equal "$1: a consumer gets it at its old offsets" "${left[$topic]}" \
            "$(kcat -C -q -e -b "$BOOTSTRAP" -t "$topic" -p 0 -X fetch.wait.max.ms=10 -f '%o\n' 2>&1)"
    done
}
check_left 'at once'
check_equal 'keys are served again' 407 "$(cat "$MOUNT/middle/.keys/k407")"
make_segmented newest && fill newest 0 200 && seq 200 201 >> "$MOUNT/newest/0" && echo 202 >> "$MOUNT/newest/0"
kill_node
lose_segments "$data/newest-0" 100
start_node "${settings[@]}"
check_left 'after a crash'
check_equal 'the new inode number stays' "$new_number" "$(stat -c %i "$MOUNT/middle/0" 2>&1)"
check 'a segment that was lost with the crash is a hole' meets_damage cat "$MOUNT/newest/0"
check 'for a consumer too' meets_damage kcat -C -q -e -b "$BOOTSTRAP" -t newest -p 0
check 'and its loss is accepted' accept_as_told newest

# The topics of the coordinators and of the registry.
internal=(__consumer_offsets __transaction_state __share_group_state _schemas)
echo '"long"' > "$MOUNT/.schemas/lost/new"
echo 7 > "$MOUNT/.groups/readers/middle/0"
stop_node
for topic in "${internal[@]}"; do check "$topic loses its records" lose_segments "$data/$topic-0" 0; done
start_node "${settings[@]}"
check_error 'groups are not listed in part' loading "$TOPICFS-tools" kafka-consumer-groups --bootstrap-server "$BOOTSTRAP" --list --timeout 1000
check 'nor are schemas' meets_damage find "$MOUNT/.schemas"
for topic in "${internal[@]}"; do check "the loss in $topic is accepted" accept_as_told "$topic"; done
mkdir -p "$MOUNT/.groups/readers"
check 'a group commits again' eval "echo 9 | tee '$MOUNT/.groups/readers/middle/0' > /dev/null"
check 'so does a transaction' transaction old 2500 2600 commit
check 'a schema is registered' eval "echo '\"int\"' | tee '$MOUNT/.schemas/later/new' > /dev/null"
check 'and does not get the id of the lost one' grep -q '"subject":"later".*"id":[0-9][0-9]' "$MOUNT/_schemas/0"
stop_node

start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
order_as_nobody() {
    setpriv --reuid=nobody --clear-groups bash -c "echo accept-loss guarded/0@100:200 > '$MOUNT/.brokers/1/.ctl'"
}
echo 'CLUSTER LITERAL kafka-cluster ALLOW ALTER * User:nobody' >> "$MOUNT/.acls"
check_error 'the order needs the right to delete records' 'Permission denied' order_as_nobody
echo 'TOPIC LITERAL guarded ALLOW DELETE * User:nobody' >> "$MOUNT/.acls"
check 'and succeeds with it' order_as_nobody
check 'no damage is left' health_lacks ^damaged
stop_node
rmdir "$web_reservation"
finish
