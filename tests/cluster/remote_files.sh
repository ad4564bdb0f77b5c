#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Files of partitions that a node has no replica of are read there as anywhere: by every tool, followed, and equal.
limit_seconds=240
TEST_LOGS=/tmp # Other users come in, and the way to a checkout may be closed to them.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs jq

file_of() {
    echo "$(mount_of "$1")/far/$2"
}

size_is() {
    [ "$(stat -c %s "$1")" = "$2" ]
}

cluster_open 3
echo 'uid 61001 User:ann' > "$TEST_DIR/principals"
cluster_start num.partitions=3 default.replication.factor=1 min.insync.replicas=1 log.segment.bytes=1048576 \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    "topicfs.mount.principals.file=$TEST_DIR/principals"
one=$(mount_of 1)
mkdir "$one/far"
check 'three partitions of one replica, everywhere' wait_for 20 test -e "$(file_of 1 2)" -a -e "$(file_of 2 2)" -a -e "$(file_of 3 2)"
is_spread() { [ "$(tail -n +2 "$one/far/.info" | cut -f 3 | sort | xargs)" = '1 2 3' ]; }
check 'one on each node, so balancing moves none' wait_for 20 is_spread

# Lines of many lengths, empty ones and large ones among them, in more than one segment.
awk 'BEGIN { srand(7); for (i = 1; i <= 30000; i++) { n = i % 97; line = i " "; while (n-- > 0) line = line "x"; if (i % 1000 == 0) for (n = 0; n < 2000; n++) line = line "0123456789"; if (i % 50 == 0) line = ""; print line } }' > "$TEST_DIR/lines"
size=$(stat -c %s "$TEST_DIR/lines")
sum=$(sha256sum < "$TEST_DIR/lines")
for partition in 0 1 2; do
    # Written by a node that has no replica of it.
    writer=$(($(info_column far "$partition" 2) % 3 + 1))
    cat "$TEST_DIR/lines" >> "$(file_of "$writer" "$partition")" || fail "written through node $writer"
    for number in 1 2 3; do
        file=$(file_of "$number" "$partition")
        check "partition $partition, node $number: its size" wait_for 5 size_is "$file" "$size"
        check_equal 'its bytes' "$sum" "$(sha256sum < "$file")"
        check_same 'cp' "$TEST_DIR/lines" <(cp "$file" /dev/stdout)
        check_equal 'wc' "$(wc < "$TEST_DIR/lines")" "$(wc < "$file")"
        check_equal 'tail -n' "$(tail -n 7 "$TEST_DIR/lines" | md5sum)" "$(tail -n 7 "$file" | md5sum)"
        check_equal 'tail -c' "$(tail -c 5000 "$TEST_DIR/lines" | md5sum)" "$(tail -c 5000 "$file" | md5sum)"
        check_equal 'head' "$(head -n 3 "$TEST_DIR/lines")" "$(head -n 3 "$file")"
        check_equal 'grep -n' "$(grep -n '^29[0-9]*7 x' "$TEST_DIR/lines")" "$(grep -n '^29[0-9]*7 x' "$file")"
        check_equal 'dd from the middle' "$(dd if="$TEST_DIR/lines" bs=4096 skip=200 count=3 2> /dev/null | md5sum)" "$(dd if="$file" bs=4096 skip=200 count=3 2> /dev/null | md5sum)"
        check_equal 'a view of it' "$(sed -n '101,105p' "$TEST_DIR/lines")" "$(cat "$file@100:105")"
        check_equal 'the last of it' "$(tail -n 2 "$TEST_DIR/lines")" "$(cat "$file@-2")"
        check_equal 'its attributes' "30000 $(info_column far "$partition" 2)" \
            "$(getfattr --absolute-names --only-values -n user.kafka.hwm "$file") $(getfattr --absolute-names --only-values -n user.kafka.leader "$file")"
    done
done

# Written in place by a node that has no replica of it: what is there changes nothing, what is new is appended.
writer=$(($(info_column far 0 2) % 3 + 1))
file=$(file_of "$writer" 0)
check 'dd conv=notrunc of what is there' dd if="$TEST_DIR/lines" of="$file" conv=notrunc bs=300000 status=none
check_equal 'changes nothing' "$sum" "$(sha256sum < "$file")"
check_error 'other bytes are refused' 'Operation not permitted' dd if=<(echo other) of="$file" conv=notrunc status=none
check 'a copy that has grown' dd if=<(cat "$TEST_DIR/lines" && echo grown) of="$file" conv=notrunc bs=300000 iflag=fullblock status=none
check_equal 'adds one line' "30001 grown" "$(wc -l < "$file") $(tail -n 1 "$file")"
is_as_old() { [ "$(stat -c %Y "$(mount_of "$1")/far")" = "$(stat -c %Y "$one/far")" ]; }
for number in 2 3; do check "node $number says as node 1 when the topic was last written to" wait_for 15 is_as_old "$number"; done

# Whole records, written and read by nodes that have no replica of them.
sed 's/^/key\t/' "$TEST_DIR/lines" > "$TEST_DIR/keyed"
leader=$(info_column far 1 2)
check 'records with keys, through a node that has no replica' bash -c "cat '$TEST_DIR/keyed' >> '$(mount_of $((leader % 3 + 1)))/far/.kv/1'"
for number in 1 2 3; do
    view=$(mount_of "$number")/far/.kv/1
    check_equal "node $number (node $leader leads): the last of them" "$(tail -n 30 "$TEST_DIR/keyed")" "$(tail -n 30 "$view")"
    check_equal 'all of them' "$(md5sum < "$TEST_DIR/keyed")" "$(grep ^key "$view" | md5sum)"
    check 'its size' size_is "$view" "$(cat "$view" | wc -c)"
    check_equal 'a part' "$(sed -n '101,105p' "$TEST_DIR/keyed")" "$(cat "$view@30100:30105")"
    check_equal 'as JSON' "$(jq -r .payload "$one/far/.json/1" | md5sum)" "$(jq -r .payload "$(mount_of "$number")/far/.json/1" | md5sum)"
done
sed '7s/\t/ /' "$TEST_DIR/keyed" > "$TEST_DIR/wrong"
check_error 'a wrong line' 'Bad message' bash -c "cat '$TEST_DIR/wrong' >> '$(mount_of $((leader % 3 + 1)))/far/.kv/1'"
check_equal 'those before it are there' "$(sed -n 6p "$TEST_DIR/keyed")" "$(tail -n 1 "$one/far/.kv/1")"
# Work shared by shells on all nodes: each job goes to one of them, wherever its partition and the group's coordinator are.
mkdir "$one/jobs" "$one/.groups/work"
check 'jobs everywhere' wait_for 20 test -e "$(mount_of 2)/jobs/2" -a -e "$(mount_of 3)/jobs/2"
for partition in 0 1 2; do seq -f "$partition-%g" 20 >> "$one/jobs/$partition"; done
for number in 1 2 3; do
    (while read -r job; do echo "$job"; done < "$(mount_of $number)/.groups/work/jobs/next" > "$TEST_DIR/jobs.$number") &
    workers[number]=$!
done
jobs_done() { [ "$(sort -u "$TEST_DIR"/jobs.? | wc -l)" -eq 60 ]; }
check 'all are done' wait_for 30 jobs_done
kill "${workers[@]}"
wait "${workers[@]}" 2> /dev/null

# Followed on every node, written on another one.
declare -a followers
for number in 1 2 3; do
    tail -n 0 -s 0.1 -f "$(file_of "$number" 0)" > "$TEST_DIR/followed.$number" &
    followers[number]=$!
done
has_followed() {
    [ "$(tail -n 1 "$TEST_DIR/followed.$1")" = "$2" ]
}
# A tail says nothing of when it has looked first: lines are written until each has seen one.
everybody_follows() {
    echo first >> "$(file_of 1 0)"
    has_followed 1 first && has_followed 2 first && has_followed 3 first
}
check 'tail -f sees what is written' wait_for 20 everybody_follows
for number in 1 2 3; do for line in $(seq 20); do echo "node $number line $line" >> "$(file_of "$number" 0)"; done; done
for number in 1 2 3; do
    check "the follower on node $number has all of it" wait_for 10 has_followed "$number" 'node 3 line 20'
    check_equal 'once and in order' "$(for writer in 1 2 3; do seq -f "node $writer line %g" 20; done)" "$(grep line "$TEST_DIR/followed.$number")"
done
kill "${followers[@]}"
wait "${followers[@]}" 2> /dev/null

# The same by reads that wait for the next record.
for number in 1 2 3; do
    cat "$(mount_of "$number")/far/.follow/0" > "$TEST_DIR/next.$number" &
    followers[number]=$!
done
everybody_waits() {
    echo next >> "$(file_of 1 0)"
    grep -q next "$TEST_DIR/next.1" && grep -q next "$TEST_DIR/next.2" && grep -q next "$TEST_DIR/next.3"
}
check 'a read below .follow waits for the next record on every node' wait_for 20 everybody_waits
kill "${followers[@]}"
wait "${followers[@]}" 2> /dev/null

# The whole topic, whose partitions three nodes lead.
whole=$(cat "$one"/far/[0-9] | sort | md5sum)
for number in 1 2 3; do
    check_equal "node $number merges all partitions" "$whole" "$(sort "$(mount_of "$number")/far/.all" | md5sum)"
    check 'and knows the size' size_is "$(mount_of "$number")/far/.all" "$(cat "$one"/far/[0-9] | wc -c)"
done
check 'records with keys, to all partitions through node 2' bash -c "seq 100 | sed 's/.*/key-&\t&/' >> '$(mount_of 2)/far/.kv/all'"
check_equal 'are all there on node 3' 100 "$(grep -c '^key-' "$(mount_of 3)/far/.kv/all")"
check_equal 'in the same order' "$(md5sum < "$one/far/.json/all")" "$(md5sum < "$(mount_of 2)/far/.json/all")"

check_error 'none can be cut off' 'Operation not permitted' truncate -s 0 "$(file_of 1 0)"
check_error 'nor removed' 'Operation not permitted' rm "$(file_of 2 1)"
check 'the topic is copied out through one node' cp -r "$one/far" "$TEST_DIR/"
leader=$(info_column far 2 2)
exec 5>> "$(file_of $((leader % 3 + 1)) 2)" 6< "$(file_of $((leader % 3 + 1)) 2)"
check 'the topic is removed on one node' rmdir "$one/far"
is_gone() { ! test -e "$(file_of 1 0)" && ! test -e "$(file_of 2 0)" && ! test -e "$(file_of 3 0)"; }
check 'and gone on all' wait_for 10 is_gone
check_error 'who has it open is told when writing' 'Stale file handle' bash -c 'echo x >&5'
check_error 'and when reading' 'Stale file handle' sh -c 'cat <&6'
exec 5>&- 6<&-
come_back() { mv "$(mount_of 2)"/.trash/far@* "$(mount_of 2)/far"; }
check 'another node brings it back' wait_for 10 come_back
check 'for all' wait_for 10 test -e "$(file_of 1 2)" -a -e "$(file_of 3 2)"
for partition in 0 1 2; do
    check_same "partition $partition, as it was" "$TEST_DIR/far/$partition" "$(file_of 3 "$partition")"
done
rmdir "$(mount_of 3)/far"
is_in_trash() { ls "$one"/.trash/far@*/2; }
check 'deleted again, it can be read on the first' wait_for 10 is_in_trash
check_same 'also what others hold' "$TEST_DIR/far/2" "$(is_in_trash)"
check 'and be deleted for good' rmdir "$one"/.trash/far@*
check 'no node has it any more' wait_for 10 is_gone
check 'and put back through another' cp -r "$TEST_DIR/far" "$(mount_of 2)/"
check 'that a third shows' wait_for 10 test -e "$(file_of 3 2)"
for partition in 0 1 2; do
    check_same "partition $partition, every record in order" "$TEST_DIR/far/$partition" "$(file_of 3 "$partition")"
done
check_error 'once' 'Operation not permitted' cp "$TEST_DIR/far/1" "$(file_of 1 1)"

# Another user has on every node what the access rules give him, whoever leads and coordinates.
chmod 755 "$TEST_DIR"
as_ann() { (cd / && setpriv --reuid=61001 --regid=61001 --clear-groups "$@"); }
rule_is_made() { echo 'TOPIC LITERAL far ALLOW READ * User:ann' > "$one/.acls"; }
check 'a rule is made' wait_for 20 rule_is_made 2> /dev/null
writes_nothing() { as_ann bash -c "echo x >> '$(file_of "$1" 0)'" 2>&1 | grep -q 'Permission denied'; }
for number in 1 2 3; do
    check "it holds on node $number" wait_for 20 writes_nothing "$number"
    check_equal 'and lets her read' "$(head -n 1 "$TEST_DIR/far/0")" "$(as_ann head -n 1 "$(file_of "$number" 0)")"
done
finish
