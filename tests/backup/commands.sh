#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs backup and topicfs mount with a directory as the bucket: save, look, damage, restore, forget.
. "$(dirname "$0")/../harness.sh"
causes damage 'it damages and removes pieces'

needs jq kcat fusermount3
bucket=$TEST_DIR/bucket files=$TEST_DIR/files
settings=("topicfs.backup.url=$bucket" topicfs.backup.piece.bytes=20000 topicfs.http.listener=none topicfs.audit=true)
mkdir "$bucket" "$files" "$TEST_DIR/tmp"
cd "$TEST_DIR" || exit

# Both run `topicfs backup`, keep its output in the file said, and print its exit status.
offline() {
    "$TOPICFS" backup "$@" > said 2>&1
    echo $?
}
ask() {
    offline "$@" --bootstrap-server "$BOOTSTRAP"
}
# WORDS STATUS PATTERN ACTUAL_STATUS
check_said() {
    if [ "$2" = "$4" ] && grep -Eq -- "$3" said; then pass "$1"; else fail "$1 (status $4: $(head -c 900 said))"; fi
}
now() {
    "$TOPICFS" backup now --bootstrap-server "$BOOTSTRAP"
}
show() {
    TMPDIR=$TEST_DIR/tmp "$TOPICFS" mount "$@" "$files"
}
nothing_is_left() {
    [ -z "$(ls "$TEST_DIR/tmp")" ]
}
# Whether the newest checkpoint has the first records of both topics in pieces: a copy without pieces shows it.
pieces_are_saved() {
    now > /dev/null && rm -rf probe && mkdir probe && tar -C bucket --exclude pieces --exclude .incoming -c . | tar -C probe -x
    offline verify probe > /dev/null
    [ "$(grep -c '^orders/0.*/pieces/' said)" -gt 2 ] && grep -q '^tiered/0.*/pieces/' said
}

# ---- the command line ----
check_said 'the help names the commands' 0 'forget +Removes' "$(offline --help)"
check_said 'and each has its own' 0 'Usage: topicfs backup restore' "$(offline restore --help)"
check_said 'an unknown command is a mistake' 2 "unknown command 'resotre'" "$(offline resotre)"
check_said 'an empty topic never means the whole cluster' 2 'empty' "$(offline restore --topic '')"
check_said 'a mistyped kind of doubt is a mistake' 2 'not recrods' "$(offline restore --accept recrods)"
check_said '--as needs a topic' 2 'needs --topic' "$(offline restore --as x)"
check_said 'an empty directory is no backup' 1 'holds no backup' "$(offline verify bucket)"
choose_port
users=$BOOTSTRAP reservation=$PORT_RESERVATION
trap 'rmdir "$reservation"; clean_up' EXIT
choose_port
check_said 'a cluster that is not there is named' 1 "gave up.*$BOOTSTRAP" "$(ask status --timeout 1)"

# ---- saving and looking ----
# Later checks take the last checkpoint by `now` for this node's newest, however slow the machine is.
start_node "${settings[@]}" topicfs.backup.interval.ms=3600000 "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://$users" \
    'listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_ann="secret";' \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer topicfs.insecure=true \
    super.users=User:ANONYMOUS group.initial.rebalance.delay.ms=0
mkdir "$MOUNT"/{orders,old,tiered,payments,gone}
echo true > "$MOUNT/tiered/.config/remote.storage.enable"
seq 5000 > "$MOUNT/tiered/0"
echo '{"type":"record","name":"Payment","fields":[{"name":"cents","type":"long"}]}' > "$MOUNT/.schemas/payments-value/new"
printf '\0\0\0\0\1\16' | produce payments 0
seq 1000000 1020000 | tee expected | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X batch.num.messages=500
echo early > "$MOUNT/old/0"
kcat -q -b "$BOOTSTRAP" -G readers -o beginning -c 5 orders > /dev/null
echo purged > "$MOUNT/gone/0"
first=$(now)
check 'now prints the name of a checkpoint' test -f "$bucket"/*/checkpoints/"$first"
check 'the pieces are saved' wait_for 20 pieces_are_saved
generation=$(ls "$bucket")
rmdir "$MOUNT"/{old,gone}
rmdir "$MOUNT"/.trash/gone@*
echo last | tee -a expected >> "$MOUNT/orders/0"
second=$(now)
check_said 'status has the generation' 0 "^generation +$generation" "$(ask status)"
check_said 'list has the topics' 0 '^  orders +1 +20002$' "$(offline list bucket)"
check 'and the one in the trash' grep -q '^  old@.*in the trash' said
check_equal 'status as JSON' "0 $generation null 0" "$(ask status --json) $(jq -r '.generation, .restore, (.failing | length)' said | xargs)"
check_equal 'list as JSON' "0 $generation $second 20002" \
    "$(offline list bucket --json) $(jq -r --arg name "$second" '(.generations[] | .id, (.checkpoints[].name | select(. == $name))),
        (.topics[] | select(.name == "orders").offsets)' said | xargs)"
echo "topicfs.backup.url=$bucket" > node.properties
check_said "a node's file names the backup too" 0 "topics of checkpoint $first" "$(offline list -c node.properties --checkpoint "$first")"
check_said 'a time before the backup is refused' 1 'no whole checkpoint that old' "$(offline list bucket --checkpoint -2d)"
check_said 'verify finds it sound' 0 'is sound' "$(offline verify "$bucket")"
check_said 'and all its checkpoints' 0 'checkpoints are sound' "$(offline verify bucket --all)"

# ---- access rules ----
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
    'sasl.jaas.config=PlainLoginModule required username="ann" password="secret";' > ann.properties
ann=(--bootstrap-server "$users" --command-config ann.properties)
check_said 'looking needs a right' 1 'needs DESCRIBE' "$(offline status "${ann[@]}")"
check_said 'a restore names its own right' 1 'needs ALTER' "$(offline restore "${ann[@]}")"
echo 'CLUSTER LITERAL kafka-cluster ALLOW DESCRIBE * User:ann' > "$MOUNT/.acls"
check_said 'with which a user sees the status' 0 '^url' "$(offline status "${ann[@]}")"
check_said 'but may not save' 1 'needs ALTER' "$(offline now "${ann[@]}")"
check 'the audit has the refusal' wait_for 5 grep -qs 'User:ann.*"Backup".*AUTHORIZATION_FAILED' "$MOUNT/__audit/0"

# ---- one topic ----
check_said 'a topic comes back under another name' 0 "^restored topic copy from checkpoint $second" \
    "$(ask restore --topic orders --as copy --checkpoint "$second")"
check_same 'with its records' expected "$MOUNT/copy/0"
kcat -b "$BOOTSTRAP" -G readers payments > /dev/null 2> member &
member=$!
check 'a group has a member' wait_for 20 grep -q assigned member
check_said 'so it gets no offsets, which is no success' 3 'did not get their offsets' "$(ask restore --topic orders --as busy)"
check_said 'unless that is accepted' 0 'did not get their offsets' "$(ask restore --topic orders --as busy2 --accept groups)"
kill $member
wait $member
check_said 'a topic that exists is not overwritten' 1 'orders' "$(ask restore --topic orders)"
check_said 'there is nothing to cancel' 1 'restore' "$(ask restore --cancel)"
check 'the audit has the restore' wait_for 5 grep -qs "restore checkpoint=$second as=copy" "$MOUNT/__audit/0"
check_said 'a living generation is not forgotten' 1 'seems alive' "$(offline forget "$generation" bucket --yes)"
committed=$(cat "$MOUNT/.groups/readers/orders/0")
kill_node
before_disaster=$(date -u +%FT%T.%3NZ)
mv data data.lost

# ---- as files ----
before=$(find "$bucket" -type f -printf '%p %T@\n' | sort)
check 'the backup is mounted without a node' show -o "checkpoint=$second" "$bucket"
check_same 'it has the records' expected "$files/orders/0"
check_equal 'their size' "$(stat -c %s expected)" "$(stat -c %s "$files/orders/0")"
check_equal 'and the offsets of groups' "$committed" "$(cat "$files/.groups/readers/orders/0")"
check 'records are decoded by the saved schemas' grep -q '"cents":7' "$files/payments/.decoded/0"
check_error 'it is read-only' 'Read-only' append_line "$files/orders/0" more
fusermount3 -u "$files"
detach_copies "$files"
check 'umount removes the temporary directory' wait_for 10 nothing_is_left
check_error 'an unknown checkpoint is refused' "no checkpoint 'soon'" show -o checkpoint=soon ./bucket
check 'which leaves nothing either' wait_for 10 nothing_is_left
check_equal 'the bucket is as it was' "$before" "$(find "$bucket" -type f -printf '%p %T@\n' | sort)"

# ---- damage ----
cp -a bucket whole
cp -a bucket short
rm "short/$generation/checkpoints/$second"
check_said 'verify doubts tails without their checkpoint' 3 '^doubt records: the bucket has later records' "$(offline verify short)"
check_said 'unless that is accepted' 0 '^accepted records' "$(offline verify short --accept records)"
find "$bucket" -path '*/pieces/*' -type f > pieces
while read -r piece; do printf XXXX | dd of="$piece" bs=1 seek=200 conv=notrunc status=none; done < pieces
check_said 'verify names a damaged piece' 3 '^orders/0, offsets 0 to [0-9]+: [0-9a-f]+/pieces/.* is damaged' \
    "$(offline verify bucket --checkpoint "$second")"
check 'and goes on after it' [ "$(grep -c 'is damaged' said)" -gt 2 ]
check_equal 'its JSON has the verdict and the place' '[false,0]' "$("$TOPICFS" backup verify bucket --checkpoint "$second" --json |
    jq -c '[.sound, ([.faults[] | select(.topic == "orders").first_offset] | min)]')"
cp -a bucket target
check_said 'a quick copy says that it has not read the target' 0 'were not read' "$(offline copy whole target --quick)"
check_said 'a copy replaces damaged objects of the same size' 0 'the target had [0-9]+ damaged' "$(offline copy whole target)"
check_said 'after which the target is sound' 0 'checkpoints are sound' "$(offline verify target --all)"
xargs rm < pieces
check_said 'and a missing one' 3 '^orders/0, offsets 0 to .* is missing' "$(offline verify bucket --checkpoint "$second")"

# ---- the whole cluster ----
start_node "${settings[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS
check_said 'a restore can do without damaged records' 3 '^records are missing' \
    "$(ask restore --topic orders --as rest --checkpoint "$second" --skip-damaged)"
offline verify bucket --checkpoint "$second" > /dev/null
damaged=$(sed -En 's|^orders/0, offsets ([0-9]+) to ([0-9]+): .*(pieces/[0-9a-f]+).*|\1-\2 \3|p' said | sort)
has_logged_all() {
    logged=$(sed -En 's|.*restore_damaged topic=rest .*offsets=([0-9-]+) .*(pieces/[0-9a-f]+).*|\1 \2|p' "$NODE_LOG" | sort)
    [ "$logged" = "$damaged" ]
}
wait_for 5 has_logged_all
check_equal 'the log has the offsets and the name of each object' "$damaged" "$logged"
check_said 'with nothing to skip it succeeds' 0 '^restored topic old' \
    "$(ask restore --topic old --checkpoint "$second" --skip-damaged)"
check_said 'or gets stuck' 3 '^restored only 0 of 1' "$(ask restore --topic orders --checkpoint "$second")"
check 'topicfs status shows the restore' grep -q 'restore: stuck: topic orders .* 0 of 1 partitions' <("$TOPICFS" status -b "$BOOTSTRAP")
check_equal 'and so does the JSON' '3 stuck orders' "$(ask status --json) $(jq -r '.restore | .state, .topic' said | xargs)"
check_said 'until it is cancelled' 0 '^cancelled the restore of topic orders' "$(ask restore --cancel)"
check 'which names the deleted topic' grep -q 'deleting 1 unfinished topic: orders$' said
check 'also in the log' wait_for 5 grep -q 'restore_deletes_topic topic=orders' "$NODE_LOG"
stop_node
rm -r data
start_node "${settings[@]}" authorizer.class.name=
check_said 'a restore refuses without the pieces of a tiered topic' 1 '^to go on .* --accept records' "$(ask restore --checkpoint "$second")"
check_said 'it says what has failed' 3 'failed, such as: .*/pieces/' "$(ask restore --checkpoint "$second" --accept records)"
check_said 'and so does status' 3 '^restore +stuck' "$(ask status)"
cp -a "whole/$generation/pieces" "bucket/$generation/"
check_said 'it goes on once the objects are back' 0 "^restored the cluster from checkpoint $second" "$(ask restore)"
check_same 'with the records' expected "$MOUNT/orders/0"
now > /dev/null
check_said 'list shows the descent' 0 "restored from ${generation:0:8}" "$(offline list bucket)"
check_said "a second restore names a user's topic" 1 'it has topic [a-z]' "$(ask restore --checkpoint "$second")"
check_said 'a time before the restore is found in the parent' 0 "^restored topic earlier from checkpoint $second" \
    "$(ask restore --topic orders --as earlier --checkpoint "$before_disaster" --accept rules)"
check_said 'and so is a topic that was deleted then' 0 '^restored topic gone' "$(ask restore --topic gone --accept rules)"
check_equal 'with its record' purged "$(cat "$MOUNT/gone/0")"
printf XXXX | dd of="whole/$generation/checkpoints/$second" bs=1 seek=20 conv=notrunc status=none
check_said 'a damaged checkpoint points to the one before' 3 'the checkpoint before it, 2' "$(offline verify whole --checkpoint "$second")"
check_error 'also in a mount' 'the checkpoint before it, 2' show -o "checkpoint=$second" ./whole

# ---- forgetting ----
stop_node
second_generation=$(find "$bucket" -mindepth 2 -name format ! -path "*/$generation/*" -printf '%h')
second_generation=${second_generation##*/}
id=${second_generation:0:8}
is_refused_as_last() {
    offline forget "$id" bucket --yes --override topicfs.backup.interval.ms=10 > /dev/null
    grep -q 'the one that a restore would take' said
}
check 'the only generation to restore from stays' wait_for 5 is_refused_as_last
check_said 'and one whose pieces a tiered topic uses, even with --force' 1 "uses pieces of ${generation:0:8}" \
    "$(offline forget "$generation" bucket --yes --force)"
cp -a bucket unsaved
find unsaved -path "*/$second_generation/checkpoints/*" -type f -exec mv {} {}-torn \;
check_said 'and the parent of a cluster without a whole checkpoint' 1 '^doubt records: .*no whole checkpoint' \
    "$(offline forget "$generation" unsaved --yes --override topicfs.backup.interval.ms=10)"
check_said 'forget wants a confirmation' 1 'not confirmed' "$(offline forget "$id" bucket --force <<< yes)"
check_said 'and removes the generation after it' 0 "removed generation $second_generation" "$(offline forget "$id" bucket --force <<< "$id")"
check_empty 'no object of it is left' find "$bucket" -path "*/$second_generation/*" -type f
check_said 'the other is sound' 0 'sound' "$(offline verify bucket --all)"
finish
