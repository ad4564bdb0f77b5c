# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with cluster.sh and the tests.
# For tests of whether nodes enforce access rules. The user eve has a password and no right. Source it after cluster.sh.

rules_on=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
with_logins=listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093

# Makes eve and a topic through node $1.
populate() {
    local point
    point=$(mount_of "$1")
    mkdir "$point/pay" && echo secret >> "$point/pay/0" && echo eve-password > "$point/.users/eve/password" ||
        { fail 'a topic and a user are made'; finish; }
}

# Prints open or closed for each of these nodes, or else the error. On a node without logins a local client asks.
doors() {
    local number answer
    for number; do
        if [ -n "$(in_node "$number" ss -Htln 'sport = 9093')" ]; then
            answer=$("$TOPICFS" files -b "$cluster_net.$number:9093" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 \
                -X sasl.username=eve -X sasl.password=eve-password cat pay/0 2>&1)
        else
            answer=$(in_node "$number" "$TOPICFS" files -b 127.0.0.1:9094 cat pay/0 2>&1)
        fi
        case $answer in
        secret) echo open ;;
        *'No such file'* | *'Permission denied'*) echo closed ;;
        *) echo "$answer" ;;
        esac
    done | paste -sd ' '
}

doors_are() { [ "$(doors "${@:2}")" = "$1" ]; }
health_has() { grep -q "$2" "$(mount_of "$1")/.health"; }
restart() { member_stop "$1" && member_start "$@"; }

# Waits until node $1, which was just launched, has refused its logins.
lacks_decision() {
    wait_for 40 member_ended "$1" && ! wait "${member_pids[$1]}" && unset "member_pids[$1]" &&
        tail -n 3 "$TEST_DIR/$1/node.log" | grep -q 'needs authorizer.class.name'
}

# Kills all nodes, and empties their disks.
erase_all() {
    local number
    for number in "${!member_pids[@]}"; do
        member_kill "$number"
        umount -l "$(mount_of "$number")"
        find "$TEST_DIR/$number/data" -mindepth 1 -delete
    done
}
