#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A close reports an unfinished last piece that would be refused, and cuts none that a job in the background continues.
# shellcheck disable=SC2016 # eval expands them.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/mount/closes.bash
. "$source_root/tests/mount/closes.bash"

start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
check_closes node "$MOUNT"
check_schema_closes node "$MOUNT"

checked=$MOUNT/node-checked
echo '{"type":"string"}' > "$MOUNT/.schemas/node-checked-value/new"
check_error 'the node knows that a schema id does not exist' 'Invalid argument' put_unended "$checked/.json/0" '{"payload_b64":"AAAAAGMCYQ=="}'
check_error '.decoded reports a wrong line that came in pieces' 'Bad message' \
    eval '{ printf "{\"payload\":" && printf "7}" | cat; } >> "$checked/.decoded/0"'
check 'a last line with the right schema passes' put_unended "$checked/.decoded/0" '{"payload":"right"}'
check_equal 'and is stored once' 1 "$(grep -c right "$checked/.decoded/0")"
check_error "a line without a key fails even the shell's printf" 'Invalid argument' eval 'printf unended >> "$MOUNT/node-table/0"'

mkdir "$MOUNT/deleted"
exec 5>> "$MOUNT/deleted/0"
rmdir "$MOUNT/deleted"
check_error 'a last line for a deleted topic is reported' 'Stale file handle' eval 'printf unended | cat >&5'
check 'but not to a command that has only inherited the file' python3 -c 'import os; os.close(5)'
exec 5>&-

mount_remote remote "$BOOTSTRAP" -o write
check_closes remote "$TEST_DIR/remote"
check_schema_closes remote "$TEST_DIR/remote"
mkdir "$MOUNT/shown"
echo 'TOPIC LITERAL shown ALLOW READ * User:ANONYMOUS' > "$MOUNT/.acls"
for file in 0 .buffered/0; do
    check_error "remote: $file reports a last line that the mount's user may not write" 'Permission denied' \
        put_unended "$TEST_DIR/remote/shown/$file" unended
done
unmount_remote remote
stop_node
finish
