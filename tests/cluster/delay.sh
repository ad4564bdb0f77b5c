#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Wires that hold packets back, DELAYS times under clients: nothing is lost, and who is near does not wait for who is far.
: "${DELAYS:=3}"
limit_seconds=$((120 + DELAYS * 25))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

# How long a line takes to the leader of topic `near`, in ms: the median of nine.
write_ms() {
    local file began
    file=$(mount_of "$(leader_of near 0)")/near/0
    for _ in {1..9}; do
        began=${EPOCHREALTIME/[.,]/}
        echo line >> "$file" || return
        echo $(((${EPOCHREALTIME/[.,]/} - began) / 1000))
    done | sort -n | sed -n 5p
}

# How long the port of node $1 takes to answer, in ms: there and back.
connect_ms() {
    local began=${EPOCHREALTIME/[.,]/}
    (exec 3<> "/dev/tcp/$(address_of "$1" | tr : /)") && echo $(((${EPOCHREALTIME/[.,]/} - began) / 1000))
}

needs vde_switch wirefilter
causes stepping_back 'one wire takes 400 ms, and on a busy machine wirefilter makes connections time out'
clients_build
cluster_open 4
cluster_start log.segment.bytes=1048576
plain_kind=unordered # journal.h
clients_begin
make_topic near 1
delays=0
for ((round = 0; round < DELAYS; round++)); do
    clients_work 300 "before delay $round" || break
    leader=$(settled leader_of port "$(random_below 3)")
    case $((round % 3)) in
    0) slow=$leader wire=20+10 ;;
    1) slow=$(settled controller) wire=100+50 ;;
    2) slow="${NODES[*]}" wire=30+20 ;;
    esac
    for number in $slow; do delay "$number" "$wire" || finish; done
    clients_work 3000 "with node $slow $wire ms away" || break
    for number in $slow; do delay_end "$number"; done
    delays=$((round + 1))
done
check_equal 'the cluster went on with every slow wire' "$DELAYS" "$delays"

# One that is not among the replicas of a partition may be as far away as it likes.
wait_for 30 all_are_placed near 1 || fail 'the topic has three replicas in sync'
pin_leaders near
far=$(printf '%s\n' "${NODES[@]}" | grep -vxF "$(info_column near 0 3 | tr ',' '\n')")
before=$(write_ms)
delay "$far" 400
check 'the wire is as slow as it is said to be' test "$(connect_ms "$far")" -ge 800
during=$(write_ms)
# A busy machine gets longer, but less than the way to that node and back.
limit_ms=$((${PATIENCE:-1} < 4 ? 200 * ${PATIENCE:-1} : 800))
check "a write does not wait for a node that has nothing to do with it ($before ms, then $during ms)" \
    test "$during" -lt "$limit_ms"
delay_end "$far"
clients_work 100 'at last'
clients_end
finish
