#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release abed9fd9 left a cluster open when it gained logins. With the step of releases.md its upgrade refuses no client.
# Afterwards such a cluster opens only by an empty key.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"
release=abed9fd9 . "$(dirname "$0")/../released.sh"

cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start topicfs.insecure=false
populate 1
cluster_settings+=("$with_logins")
for number in 1 2 3; do TOPICFS=$TOPICFS_OLD restart $number; done
check 'the release is open, and says what releases.md quotes' health_has 1 '^access open'

member_stop 1
member_launch 1 "$cluster_list"
check 'without the step an upgraded node refuses to start' lacks_decision 1
for number in 2 3; do member_kill $number; done
member_launch 1 "$cluster_list"
check 'also without a majority' lacks_decision 1
for number in 2 3; do TOPICFS=$TOPICFS_OLD member_launch $number "$cluster_list"; done
TOPICFS=$TOPICFS_OLD member_start 1 authorizer.class.name=
for number in 2 3; do member_await $number || finish; done
check 'the release starts again, also with the step' wait_for 30 doors_are 'open open open' 1 2 3
for number in 1 2 3; do
    restart $number authorizer.class.name=
    check_equal "with the step every node serves after the upgrade of node $number" 'open open open' "$(doors 1 2 3)"
done
check 'and nothing is left to report' wait_for 20 health_has 1 '^ok'
check_not 'not even a difference' health_has 1 '^settings differ'

for number in 1 2 3; do restart $number "$rules_on"; done
for number in 1 2 3; do restart $number; done
check_equal 'the rules stay on when every node loses the key' 'closed closed closed' "$(doors 1 2 3)"
check 'health names the way to turn them off' health_has 1 '^settings differ: .*still enforces.*an empty value'
for number in 1 2 3; do member_kill $number; done
finish
