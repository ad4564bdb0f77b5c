#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One open broker refuses and stops a mirror with --acls, although the controller and the leader enforce the rules.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat
cd "$TEST_DIR" || finish

guarded=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
status_has() { mirror status old | grep -q -- "$1"; }
arrives() { wait_for 30 has_same_records "${site_address[old]}" "$BOOTSTRAP" secret; }

cluster_open 3
cluster_start "topicfs.mirror.dir=$MIRRORS" "${guarded[@]}"
# The nodes reach the source over the bridge. A first start chooses its port.
site_start old "${guarded[@]}"
site_stop old
far=$cluster_net.254:9092
echo "bootstrap.servers=$far" > "$MIRRORS/old.properties"
site_start old "listeners=PLAINTEXT://${site_address[old]},FAR://$far" topicfs.insecure=true \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT "${guarded[@]}"
seq 3 | at old produce secret 0
echo 'TOPIC LITERAL secret ALLOW READ * User:ann' >> old/mount/.acls
check 'the mirror starts' mirror start old --acls
check 'and copies' arrives

open=$(($(settled controller) % 3 + 1))
member_stop $open
member_start $open authorizer.class.name=
check 'the status names the open broker' wait_for 20 status_has "no records are copied: node $open enforces no"
echo later | at old produce secret 0
check_error 'a start is refused' "node $open enforces no access rules" mirror start old
check_equal 'and no record has come' 3 "$(records "$BOOTSTRAP" secret | wc -l)"
member_stop $open
member_start $open
check 'the other nodes go on when it enforces the rules' arrives
finish
