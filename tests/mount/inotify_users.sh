#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Watchers get their events under the service's unit with access rules, and from the node of an ordinary user.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/watchers.bash"
needs systemd-analyze fusermount3

use_service_rights
service=$TOPICFS
owner=$(stat -c %u "$TEST_DIR/data")
watch_as() { watchers_wrapper=(setpriv "--reuid=$1" "--regid=$1" --clear-groups); }
run_by() { # SCRIPT
    TOPICFS=$TEST_DIR/wrapper
    echo "$1" > "$TOPICFS" && chmod 755 "$TOPICFS"
}

# ---- the service; with root_squash its own user has no right to any topic ----
run_by "#!/bin/sh
exec python3 '$source_root/tests/mount/unit_filter.py' '$source_root/examples/debian/topicfs.service' '$service' \"\$@\""
printf 'uid 61002 User:ann\nuid 61003 User:bob\nuid 0 User:admin\nuid %s User:service\n' "$owner" > "$TEST_DIR/principals"
rules=("topicfs.mount.principals.file=$TEST_DIR/principals" 'super.users=User:admin;User:ANONYMOUS'
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer topicfs.registry.listener=none)
node_options=(-o root_squash)
start_node "${rules[@]}"
watched_topics_make
echo 'TOPIC LITERAL * ALLOW READ * User:ann' > "$MOUNT/.acls"
watch_as 61002
watchers_start "$MOUNT" open closed unseen
check_watchers 'a user who may only read gets the events of the service'
hand_over
start_node "${rules[@]}"
check_watchers 'also after its restart'
check_error 'the events show a user without rights no file' 'No such file' setpriv --reuid=61003 stat "$MOUNT/open/0"
watchers_stop
check_umount

# ---- an ordinary user, who mounts through fusermount3 ----
owner=$(id -u nobody) # fusermount3 needs a user with a name.
chown -R "$owner" "$TEST_DIR/data" "$MOUNT"
run_by "$(sed -E -e "s/(--re[ug]id)=[0-9]+/\1=$owner/g" \
    -e 's/ --(no-new-privs|(inh-caps|ambient-caps|bounding-set)=[^ ]*)//g; s/ -o allow_other//' "$service")"
watch_as "$owner"
mount_answers() { "${watchers_wrapper[@]}" test -e "$MOUNT/.health"; }
node_options=()
start_node topicfs.registry.listener=none authorizer.class.name=
if "${watchers_wrapper[@]}" unshare --user --map-root-user --mount true; then
    watchers_start "$MOUNT" open closed unseen
    check_watchers 'an ordinary user gets the events of its own node'
    watchers_stop
    check_umount
else
    stop_node
fi

# ---- the same on a system that allows no user namespaces ----
echo 'SystemCallFilter=~unshare' > "$TEST_DIR/unit"
run_by "$(sed "s| setpriv | python3 '$source_root/tests/mount/unit_filter.py' '$TEST_DIR/unit'&|" "$TOPICFS")"
start_node topicfs.registry.listener=none
watchers_start "$MOUNT" open
check_watchers 'without user namespaces open files get their events'
check 'and the log names the option for the others' grep -q 'event=not_notifying.*inotify=on' "$NODE_LOG"
watchers_stop
stop_node
node_options=(-o inotify=on)
start_node topicfs.registry.listener=none
watchers_start "$MOUNT" closed unseen
check_watchers 'which works'
watchers_stop
stop_node
finish
