#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A user learns nothing that no rule allows: a hidden name answers as a missing one does, and WRITE reveals no record.
# shellcheck disable=SC2016 # The commands are expanded by the shell of the other user.
limit_seconds=180
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"

needs setpriv
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:eve' > "$TEST_DIR/principals"
start_node num.partitions=1 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
    "topicfs.mount.principals.file=$TEST_DIR/principals" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer

eve() { # COMMAND [ARGUMENT]: runs it in the mount; prints its output and its status.
    (cd "$MOUNT" && setpriv --reuid=61001 --regid=61001 --clear-groups bash -c "$1" eve "${2:-}" 2>&1)
    echo "status $?"
}
allow() {
    echo "$1 LITERAL $2 ALLOW $3 * User:eve" > "$MOUNT/.acls"
}
looks_missing() { # HIDDEN-NAME COMMAND
    local hidden missing
    hidden=$(eve "$2" "$1") missing=$(eve "$2" never-made)
    check_equal "$1 looks missing to: $2" "${missing//never-made/NAME}" "${hidden//"$1"/NAME}"
}

check 'rules can be made' wait_for 60 allow GROUP hers READ
echo 'TRANSACTIONAL_ID PREFIXED topicfs. ALLOW WRITE * User:eve' > "$MOUNT/.acls"
mkdir "$MOUNT"/{secret,old,log,.groups/hers,.groups/theirs}
echo '"string"' > "$MOUNT/.schemas/secret-value/new"
echo pin=4711 | tee -a "$MOUNT"/{secret,old,log}/0 > /dev/null
echo 1 > "$MOUNT/.groups/hers/secret/0"
rmdir "$MOUNT/old"
deleted=$(ls "$MOUNT/.trash")

# ---- hidden topics, groups and subjects ----
for command in 'stat $1' 'stat $1/0 $1/.info $1/.config' 'mkdir $1' 'rmdir $1' 'touch $1' \
    'stat .groups/hers/$1' 'mkdir .groups/hers/$1' 'echo 0 > .groups/hers/$1/0' \
    'echo "{\"topic\":\"$1\",\"payload\":\"x\"}" > .tx' \
    'echo "{\"group\":\"hers\",\"topic\":\"$1\"}" > .tx' \
    'echo "{\"group\":\"hers\",\"topic\":\"$1\",\"partition\":0,\"offset\":0}" > .tx'; do
    looks_missing secret "$command"
done
for command in 'stat -c %s .trash/$1 .trash/$1/0' 'rmdir .trash/$1' 'mv .trash/$1 mine'; do
    looks_missing "$deleted" "$command"
done
mkdir "$MOUNT/.groups/former" && echo 0 > "$MOUNT/.groups/former/secret/0" && rmdir "$MOUNT/.groups/former"
former=$(ls "$MOUNT/.trash/.groups")
for command in 'stat -c %s .trash/.groups/$1{,/offsets}' 'rmdir .trash/.groups/$1' 'mv .trash/.groups/$1 .groups/hers'; do
    looks_missing "$former" "$command"
done
looks_missing theirs 'stat .groups/$1; mkdir .groups/$1; rmdir .groups/$1'
looks_missing secret-value 'stat -c %s .schemas/$1{,/1,/latest,/compatibility}'
looks_missing secret-value 'cat .schemas/$1/{.versions,.mode}; rmdir .schemas/$1'
check_not 'no file that she can list or read names them' grep -E 'secret|theirs|old@|former@' \
    <(eve 'ls -AR . .trash .trash/.groups .schemas; cat .health .metrics .acls .trash/{,.groups/}.list .cluster/* .groups/hers/.lag')

# ---- WRITE without READ ----
allow TOPIC log WRITE
check_equal 'totals count her one topic' '1 1 status 0' "$(eve 'cat .cluster/{topics,partitions}' | xargs)"
check_not 'so do those of a node' grep -vxE '1|-|status 0' <(eve 'cat .brokers/*/{leaders,replicas}')
overwrite='printf $1 | dd of=log/0 bs=1 seek=4 conv=notrunc status=none'
check_equal 'the stored byte is refused as any other is' "$(eve "$overwrite" 5)" "$(eve "$overwrite" 4)"
for selector in 0@0:1 .json/0@0:1 .all@-1h; do
    check "$selector does not tell the length of a record" grep -q 'Permission denied' <(eve 'stat log/$1' $selector)
done
check_equal 'nor does a setting tell its length' '0 status 0' "$(eve 'stat -c %s log/.config/retention.ms' | xargs)"
check_equal 'she can append' 'status 0' "$(eve 'echo more >> log/0')"

# ---- the rules open each of these ----
allow TOPIC log READ
check_equal 'with READ the stored byte is accepted' 'status 0' "$(eve "$overwrite" 4)"
check_equal 'and a selector has a size' '9 status 0' "$(eve 'stat -c %s log/0@0:1' | xargs)"
allow CLUSTER kafka-cluster DESCRIBE
check_equal 'DESCRIBE on the cluster shows the trash and the schemas' 'status 0' \
    "$(eve 'test -e .trash/$1/0 -a -e .schemas/secret-value/1' "$deleted")"
for command in 'cat .trash/.groups/$1/offsets' 'rmdir .trash/.groups/$1' 'mv .trash/.groups/$1 .groups/hers'; do
    check "but $command needs ALTER" grep -q 'Permission denied' <(eve "$command" "$former")
done
check_equal 'and the totals' "$(cat "$MOUNT/.cluster/topics") status 0" "$(eve 'cat .cluster/topics' | xargs)"
stop_node
finish
