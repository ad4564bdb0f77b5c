#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node with the service's user and limits mirrors. Its files and its command need DESCRIBE to read, and ALTER for orders.
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/foreign/mounts.bash"
needs kcat

mount=no site_start old
seq 3 | at old produce orders 0
program=$TOPICFS
use_service_rights
cd "$TEST_DIR" || finish
chgrp -R --reference=data "$MIRRORS"
chmod -R g+rX,o= "$MIRRORS"
choose_port
start_node "topicfs.mirror.dir=$MIRRORS" "listeners=SASL_PLAINTEXT://127.0.0.1:$PORT" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
TOPICFS=$program
echo secret > "$MOUNT/.users/nobody/password"
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-256 sasl.username=nobody sasl.password=secret > login
mount_remote far "$BOOTSTRAP" -o write -F login

as_user() { setpriv --reuid=nobody --clear-groups bash -c "cd '$MOUNT' && $1"; }
in_far() { bash -c "cd far && $1"; }
files() { "$TOPICFS" files -b "$BOOTSTRAP" -F login "$@"; }
allow() { echo "CLUSTER LITERAL kafka-cluster ALLOW $1 * User:nobody" >> "$MOUNT/.acls"; }

mkdir "$MOUNT/.mirrors/old"
check 'the service reads its client file' append_line "$MOUNT/.mirrors/old/.ctl" start
check 'and copies' wait_for 20 grep -qsx 3 "$MOUNT/orders/0"

for shell in as_user in_far; do
    check_error "$shell: a listing needs a right" 'Permission denied' $shell 'ls .mirrors'
done
check_error 'a mirror is hidden on the node' 'No such file' as_user 'cat .mirrors/old/status'
check_error 'and its status is refused from afar' 'Permission denied' in_far 'cat .mirrors/old/status'
check_error 'the door hides the mirror' 'No such file' files cat .mirrors/old/status
check_error 'the command asks for a login' --command-config mirror status --timeout 1
check_error 'the command names the right' DESCRIBE mirror status --command-config login

allow DESCRIBE
for shell in as_user in_far; do
    check_equal "$shell: DESCRIBE reads" copying "$($shell 'cat .mirrors/old/state')"
    for change in 'mkdir .mirrors/new' 'rmdir .mirrors/old' 'echo 1 > .mirrors/old/rate' 'echo pause > .mirrors/old/.ctl'; do
        check_error "$shell: but may not $change" 'Permission denied' $shell "$change"
    done
    check "$shell: .errors names the right" $shell 'tail -n 1 .errors | grep ALTER'
done
check_error 'so does the door' ALTER files write .mirrors/old/.ctl pause
check_error 'and the command' ALTER mirror pause old --command-config login
check_equal 'nothing has changed' 'copying 0' "$(files cat .mirrors/old/{state,rate} | xargs)"

allow ALTER
check 'ALTER gives orders in the mount' as_user 'echo pause > .mirrors/old/.ctl'
check 'through topicfs mount' in_far 'echo start > .mirrors/old/.ctl'
check 'through the door' files write .mirrors/old/.ctl switch
check 'and with the command' mirror remove old --command-config login
unmount_remote far
stop_node
finish
