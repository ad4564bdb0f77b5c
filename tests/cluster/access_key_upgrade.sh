#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The upgrade from release d7456f18 neither closes nor opens a cluster. Its nodes count when another node lacks the key.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"
release=d7456f18 . "$(dirname "$0")/../released.sh"

cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start "$with_logins" "$rules_on"
cluster_settings=("$with_logins") # cluster.sh sets topicfs.insecure, so these logins need no decision.
populate 1

fourth="listeners=PLAINTEXT://$(address_of 4),SASL_PLAINTEXT://:9093"
member_join 4 "$cluster_list" "$fourth"
check_equal 'a new node without the key follows the older nodes' closed "$(doors 4)"
restart 3 "$rules_on"
check_equal 'an upgraded node stays closed' 'closed closed closed' "$(doors 1 2 3)"
restart 3
check_equal 'also when it loses the key' closed "$(doors 3)"
check 'it names an older node that has the key' wait_for 20 health_has 3 '^settings differ: node 3 lacks .* node 1 has'

for number in 1 2; do TOPICFS=$TOPICFS_OLD restart $number; done
check_equal 'without the key anywhere, only the older nodes open' 'open open closed closed' "$(doors 1 2 3 4)"
restart 3 authorizer.class.name=
restart 4 "$fourth" authorizer.class.name=

for number in 1 2; do
    restart $number
    check_equal "it stays open when node $number is upgraded" 'open open open open' "$(doors 1 2 3 4)"
done
for number in 1 2 3 4; do member_kill $number; done
finish
