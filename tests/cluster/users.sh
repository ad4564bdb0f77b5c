#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A user who is removed on one node loses his connections on all. `.health` names only the topics that its reader may see.
limit_seconds=240
TEST_LOGS=/tmp # Other users must be able to reach the mounts.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

needs python3 setpriv
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:eve' > "$TEST_DIR/principals"
cluster_open 3
cluster_start topicfs.audit=false "topicfs.mount.principals.file=$TEST_DIR/principals" \
    "listeners=PLAINTEXT://:$cluster_port,SASL_PLAINTEXT://:9093" \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer 'super.users=User:ann;User:bob;User:ANONYMOUS'
one=$(mount_of 1)

set_password() { # USER PASSWORD
    echo "$2" > "$one/.users/$1/password"
}
start_reader() { # USER NODE TOPIC
    python3 "$(dirname "$0")/by_hand.py" "$cluster_net.$2:9093" wait "$1" secret "$3" > "$TEST_DIR/$1-$2" &
    wait_for 30 grep -qs waiting "$TEST_DIR/$1-$2" || fail "$1 logs in on node $2"
}

check 'ann gets a password' wait_for 60 set_password ann secret
set_password bob secret
# Nodes apply metadata in order: a node that has these topics has the passwords.
make_placed t1 1,2,3
make_placed t2 2,3,1
make_placed t3 3,1,2
for node in 1 2 3; do
    start_reader ann "$node" "t$node"
    start_reader bob "$node" "t$node"
done
set_password bob changed
rmdir "$(mount_of 2)/.users/ann"
for node in 1 2 3; do
    check "the removed user's fetch ends on node $node" wait_for 10 grep -q closed "$TEST_DIR/ann-$node"
    append_line "$one/t$node/0" later
    check "a changed password ends nothing on node $node" wait_for 30 grep -q record "$TEST_DIR/bob-$node"
done

health_of_eve() {
    setpriv --reuid=61001 --regid=61001 --clear-groups cat "$one/.health"
}
names_both() {
    grep -q 'under-replicated: t1/0' "$one/.health" && grep -q 'under-replicated: t2/0' "$one/.health"
}
echo 'TOPIC LITERAL t1 ALLOW DESCRIBE * User:eve' > "$one/.acls"
member_stop 3
check 'the owner reads of all topics' wait_for 60 names_both
check_equal 'eve of hers alone' t1/0 "$(health_of_eve | grep -oE 't[0-9]+/0')"
echo 'CLUSTER LITERAL kafka-cluster ALLOW DESCRIBE * User:eve' > "$one/.acls"
check 'and of all with DESCRIBE on the cluster' grep -q t2/0 <(health_of_eve)
finish
