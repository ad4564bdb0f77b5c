#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One of every kind of replicated state is removed while a node is down. That node alone survives, and is recovered
# with the backup. All of it stays removed.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"

cluster_open 3
one=$(mount_of 1) three=$(mount_of 3) old=$(mount_of 4)
mkdir "$TEST_DIR"/{bucket,mirrors}
rights=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
on_one() { "$TOPICFS" "$1" "$2" -b "$(address_of 1)" "${@:3}"; }
configs() { "$(dirname "$TOPICFS")/topicfs-tools" kafka-configs --bootstrap-server "$(address_of "$1")" --entity-type brokers "${@:2}"; }

# Prints the kinds of which node 3 has the doomed one.
# shellcheck disable=SC2317 # wait_for calls it.
present() {
    {
        [ ! -e "$three/.mirrors/old" ] || echo mirror
        ! grep -q leaver "$three/.acls" || echo rule
        [ ! -e "$three/trashed" ] || echo trashed
        [ ! -e "$three/erased" ] || echo erased
        ! grep -q first "$three/kept/0" || echo record
        ! grep -qx 987654321 "$three/kept/.config/retention.ms" || echo setting
        ! configs 3 --describe --entity-default | grep -q 1234567 || echo cluster-setting
        ! grep -qs SCRAM "$three/.users/leaver/mechanisms" || echo user
        ! grep -qs 1000 "$three/.users/limited/quota" || echo quota
        ! grep -qsx 1 "$three/.groups/leaving/kept/0" || echo group
        [ ! -e "$three/.schemas/retired/1" ] || echo schema
    } | xargs -r
}
has_all() { [ "$(present 2> /dev/null | wc -w)" = 11 ]; }

cluster_settings=("${rights[@]}")
member_join 4 "$(address_of 4)" || finish
echo "bootstrap.servers=$(address_of 4)" > "$TEST_DIR/mirrors/old.properties"
NODES=(1 2 3)
cluster_start "${rights[@]}" "topicfs.backup.url=$TEST_DIR/bucket" "topicfs.mirror.dir=$TEST_DIR/mirrors" offsets.topic.num.partitions=1
mkdir "$old/orders" "$one"/{kept,trashed,erased,.groups/leaving}
echo copied >> "$old/orders/0"
echo 'TOPIC LITERAL orders ALLOW READ * User:leaver' >> "$old/.acls"
check 'the cluster mirrors another' on_one mirror start old --acls
printf '%s\n' first second | tee -a "$one"/{trashed,erased}/0 >> "$one/kept/0"
echo 987654321 > "$one/kept/.config/retention.ms"
configs 1 --alter --entity-default --add-config message.max.bytes=1234567
for user in leaver limited; do echo secret > "$one/.users/$user/password"; done
echo producer_byte_rate=1000 > "$one/.users/limited/quota"
echo 1 > "$one/.groups/leaving/kept/0"
echo '"string"' > "$one/.schemas/retired/new"
check 'the backup has begun' on_one backup now
check 'node 3 has one of each kind' wait_for 30 has_all
member_stop 3

check 'the mirror is switched' on_one mirror switch old
check 'and removed' on_one mirror remove old
echo 'remove TOPIC LITERAL orders ALLOW READ * User:leaver' >> "$one/.acls"
rmdir "$one"/{trashed,erased,.groups/leaving,.users/leaver,.schemas/retired}
check 'a topic is deleted for good' rmdir "$one"/.trash/erased@*
check 'a record is deleted' append_line "$one/kept/.ctl" 'delete-before 0:1'
echo default > "$one/kept/.config/retention.ms"
configs 1 --alter --entity-default --delete-config message.max.bytes
echo > "$one/.users/limited/quota"
echo own >> "$one/orders/0"
check 'the backup has all that' on_one backup now
member_kill 1
member_kill 2

check 'node 3 is recovered' member_recover 3 --override "topicfs.backup.url=$TEST_DIR/bucket"
check 'the plan names the deleted topic' grep -q '^  erased: its deletion' "$TEST_DIR/plan"
check 'and the mirror' grep -q 'the mirror old' "$TEST_DIR/plan"
member_start 3
is_refilled() { "$TOPICFS" backup status -b "$(address_of 3)" | grep -q '^restore  *done'; }
check 'the refill ends' wait_for 60 is_refilled
check_empty 'nothing has come back' present
check 'the switched topic takes records' append_line "$three/orders/0" later
check_equal 'and the rest is whole' 'copied own later second' "$(cat "$three"/{orders,kept}/0 | xargs)"
check 'the operator can still have the deleted topic' test -d "$three"/.trash/erased@*
finish
