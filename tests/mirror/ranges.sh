#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Copied rules for ranges hold, and a mirror does not switch while a copied DENY has no effect.
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"

settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
site_start old "${settings[@]}" topicfs.mount.groups.enable=true
start_node "${settings[@]}" "topicfs.mirror.dir=$MIRRORS"
mkdir old/mount/orders
printf 'TOPIC LITERAL orders %s\n' 'ALLOW READ 10.0.0.0/8 User:ann' 'DENY READ 10.1.0.0/16 User:*' 'DENY READ * Group:guests' > old/mount/.acls

mirror start old --acls
check_error 'a DENY for a group needs groups here' 'Group:guests denies no request here' mirror switch old
stop_node
start_node "${settings[@]}" "topicfs.mirror.dir=$MIRRORS" topicfs.mount.groups.enable=true
check 'with them the mirror switches' mirror switch old
check_equal 'and the ranges hold' 'allowed denied denied' \
    "$(awk '$1 == "READ" { print $2 }' "$MOUNT"/.access/User:ann/Host:{10.0.0.7,10.1.0.7,11.0.0.7}/topic/orders | xargs)"
disconnect
