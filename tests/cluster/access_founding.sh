#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An unused cluster denies if any broker has logins, whichever node comes first. A cluster in use needs a decision.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"

cluster_open 3
cluster_settings=(topicfs.insecure=false)
protocols=listener.security.protocol.map=CONTROLLER:PLAINTEXT,LOCAL:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
without_logins=listeners=PLAINTEXT://:9092,LOCAL://127.0.0.1:9094

# launch_as NODE ROLE SETTING...: node 1 is the only voter.
launch_as() {
    member_launch "$1" '' "node.id=$1" "process.roles=$2" "controller.quorum.voters=1@$(address_of 1)" \
        controller.listener.names=CONTROLLER "$protocols" "${@:3}"
}
launch_controller() { launch_as 1 controller "listeners=CONTROLLER://$(address_of 1)"; }
start_broker() {
    launch_as "$1" broker "advertised.listeners=PLAINTEXT://$(address_of "$1")" "${@:2}"
    member_await "$1" || finish
    member_await 1 || finish
}

launch_controller
start_broker 2 "$without_logins"
start_broker 3 "$with_logins"
check 'with a separate controller, the earlier broker follows the one with logins' \
    wait_for 20 grep -q access_denied_by_default "$TEST_DIR/2/node.log"
populate 3
check_equal 'both deny' 'closed closed' "$(doors 2 3)"
check "so does the controller's mount" wait_for 20 grep -qx 'topicfs_access_rules_enforced 1' "$(mount_of 1)/.metrics"
check 'the cluster is healthy' wait_for 20 health_has 3 '^ok'
echo 'TOPIC LITERAL pay ALLOW READ * User:eve' > "$(mount_of 3)/.acls"
check_equal 'a rule lets the user in' open "$(doors 3)"
erase_all

launch_controller
start_broker 2 "$without_logins"
populate 2
launch_as 3 broker "advertised.listeners=PLAINTEXT://$(address_of 3)" "$with_logins"
check 'a broker cannot bring logins into a cluster in use' lacks_decision 3
check_equal 'which goes on as it was' open "$(doors 2)"
member_stop 2
start_broker 2 "$without_logins" authorizer.class.name=
start_broker 3 "$with_logins"
check_equal "the broker follows the cluster's empty key" 'open open' "$(doors 2 3)"
member_stop 3
start_broker 3 "$with_logins"
check_equal 'also at its next start' open "$(doors 3)"
erase_all

launch_controller
start_broker 2 "$with_logins" "$rules_on" log.retention.ms=5d
check "the controller's mount follows a broker's key" wait_for 20 grep -qx 'topicfs_access_rules_enforced 1' "$(mount_of 1)/.metrics"
check 'the cluster is ok' wait_for 20 health_has 2 '^ok'
mkdir "$(mount_of 2)/kept"
check "the controller's mount shows the brokers' retention" wait_for 20 grep -qx 432000000 "$(mount_of 1)/kept/.config/retention.ms"
check_not 'that is no difference' health_has 2 'settings differ'
start_broker 3 "$with_logins" "$rules_on" allow.everyone.if.no.acl.found=true
check 'any node names one that opens what no rule names' wait_for 20 grep -q '^partly open: node 3 ' "$(mount_of 2)/.cluster/access"
erase_all

# found_with SETTING...: only node 3 has logins and these settings.
found_with() {
    local number
    for number in 1 2; do member_launch $number "$cluster_list" "$protocols" "$without_logins"; done
    member_launch 3 "$cluster_list" "$with_logins" "$@"
    for number in 1 2 3; do member_await $number || finish; done
    populate 3
}

found_with
check_equal 'the only founder with logins denies' closed "$(doors 3)"
check 'and the others follow' wait_for 20 doors_are 'closed closed' 1 2
erase_all

member_launch 1 '' topicfs.token.file= listeners=PLAINTEXT://127.0.0.1:9092
member_await 1 || finish
member_stop 1
for number in 1 2 3; do member_launch $number "$cluster_list" "$with_logins"; done
for number in 1 2 3; do member_await $number || finish; done
populate 1
check_equal "a cluster denies if it grows from the package's first start" 'closed closed closed' "$(doors 1 2 3)"
erase_all

for number in 1 2 3; do member_launch $number "$cluster_list" "$protocols" "$without_logins"; done
for number in 1 2 3; do member_await $number || finish; done
for number in 1 2 3; do member_kill $number; done
: > "$TEST_DIR/1/node.log"
member_launch 1 "$cluster_list" "$with_logins"
check 'a node of an unused cluster gets logins without a majority' wait_for 30 grep -q started_without_majority "$TEST_DIR/1/node.log"
for number in 2 3; do member_launch $number "$cluster_list" "$with_logins"; done
for number in 1 2 3; do member_await $number || finish; done
populate 1
check_equal 'that cluster denies' 'closed closed closed' "$(doors 1 2 3)"
erase_all

found_with "$rules_on"
check 'they also follow a founder with the key' wait_for 20 doors_are 'closed closed closed' 1 2 3
for number in 1 2 3; do member_stop $number; done
finish
