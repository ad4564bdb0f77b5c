#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# TOPIC/.keys from afar, of a node as topicfs and as any Kafka. The mount's cache grants no right and hides no lack of room.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/keys.bash"
. "$source_root/tests/mount/key_conditions.bash"
needs kcat jq

far=$TEST_DIR/far
start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    transaction.state.log.num.partitions=1 log.retention.ms=-1
for options in write write,compat; do
    mount_remote far "$BOOTSTRAP" -o "$options,cache_dir=$TEST_DIR/cache"
    check_keys "$far" "${options#*,}" "$BOOTSTRAP" "${options/write,compat/kafka}"
    versioned=$far/${options#*,}/.keys/.versioned/new
    if [ $options = write ]; then
        check 'a topicfs cluster takes a conditional write' key_put "$versioned" $'none 1\n'
        check_error 'once' 'File exists' key_put "$versioned" $'none 2\n'
    else
        check_error 'any other Kafka gets none' 'Invalid argument' key_put "$versioned" $'none 1\n'
        check_equal 'and nothing is stored' none "$(cat "$versioned")"
    fi
    unmount_remote far
done

mount_remote far "$BOOTSTRAP" -o "write,acks=1,cache_dir=$TEST_DIR/cache"
check_error 'a condition needs acks=all' 'Invalid argument' key_put "$far/write/.keys/.versioned/few" $'none 1\n'
check 'or a durable write' dd of="$far/write/.keys/.versioned/few" oflag=dsync status=none <<< 'none 1'
exec 5>> "$far/write/.keys/few"
printf +far >&5
key_add "$MOUNT/write/.keys/few" +near
exec 5>&-
check_equal 'an append uses acks=all by itself, and follows the winner' 1+near+far "$(cat "$far/write/.keys/few")"
check 'cp needs neither' cp "$far/write/.keys/few" "$far/write/.keys/copy"
unmount_remote far

if unshare --pid --fork true 2> /dev/null; then # This mount sees no caller, so it stores after the close.
    printf '#!/bin/sh\nexec unshare --pid --kill-child %q "$@"\n' "$TOPICFS" > "$TEST_DIR/apart"
    chmod +x "$TEST_DIR/apart"
    TOPICFS=$TEST_DIR/apart mount_remote far "$BOOTSTRAP" -o "write,cache_dir=$TEST_DIR/cache"
    check_appends log 20 "$far/write/.keys" "$far/write/.keys" "$MOUNT/write/.keys" "$MOUNT/write/.keys"
    unmount_remote far
else
    skip 'a pid namespace'
fi

mkdir "$MOUNT/many" "$MOUNT/huge"
seq 20000 | sed 's/.*/&\t&/' >> "$MOUNT/many/.kv/0"
seq -f $'%01000g\tvalue' 17000 >> "$MOUNT/huge/.kv/0"
mount_remote far "$BOOTSTRAP" -o "compat,cache_size=2M,cache_dir=$TEST_DIR/cache"
check_error 'an index that does not fit is an error' 'No space left' cat "$far/huge/.keys/absent"
check 'with the way out' grep -q cache_size "$far/.errors"
check_equal 'a smaller one still fits' 777 "$(cat "$far/many/.keys/777")"
check_error 'a read-only mount writes no key' 'Read-only' key_put "$far/many/.keys/777" x
check_error 'and removes none' 'Read-only' rm -f "$far/many/.keys/777"
unmount_remote far

mkdir "$MOUNT/wordy" "$TEST_DIR/small"
seq -f $'%06g\t'"$(printf %04000d 0)" 5000 >> "$MOUNT/wordy/.kv/0"
if mount -t tmpfs -o size=12m small "$TEST_DIR/small"; then
    mount_remote far "$BOOTSTRAP" -o "cache_dir=$TEST_DIR/small"
    check_equal 'on a small disk an index leaves the values out' 5000 "$(key_names "$far/wordy/.keys" | wc -l)"
    check_error 'the disk fills up' 'No space left' cp /dev/zero "$TEST_DIR/small/ballast"
    check_equal 'that index still answers' '5000 4000' "$(key_names "$far/wordy/.keys" | wc -l) $(wc -c < "$far/wordy/.keys/004321")"
    check_error 'one that needs the disk fails' 'No space left' ls "$far/huge/.keys"
    unmount_remote far
    umount -l "$TEST_DIR/small"
else
    skip 'no tmpfs can be mounted here'
fi

echo 'TOPIC LITERAL many ALLOW DESCRIBE * User:ANONYMOUS' > "$MOUNT/.acls"
mount_remote far "$BOOTSTRAP" -o "compat,cache_dir=$TEST_DIR/cache"
check_error 'a saved index needs READ too' 'Permission denied' cat "$far/many/.keys/777"
unmount_remote far
mount_remote far "$BOOTSTRAP" -o isolation=read_uncommitted
check_error 'a mount of uncommitted records has no keys' 'not permitted' cat "$far/compat/.keys/k1"
unmount_remote far
stop_node
finish
