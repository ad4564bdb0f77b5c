# SPDX-License-Identifier: Apache-2.0
# Nodes that are configured by Kafka's keys alone and run as in a container. Source it in place of harness.sh and
# cluster.sh. Node N is the host nodeN, with node.id N-1. The test has a mount namespace and an /etc/hosts of its own.
#
#   name_known N...                      these names resolve from now on, for every node
#   kafka_launch N ROLES [KEY=VALUE...]  starts a node, with cluster_settings
#   brokers_seen N                       the brokers' ids as a client of node N sees them: "0 1 2"
#   voters_seen N                        the voters' ids as node N knows them
#   wipe N                               kills the node and empties its data directory
#   has_reported N TEXT, is_healthy N, prints EXPECTED COMMAND...     for wait_for

if [ -z "${HAS_OWN_MOUNTS:-}" ] && [ "$(id -u)" -eq 0 ]; then
    HAS_OWN_MOUNTS=1 exec unshare --mount bash "$0" "$@"
fi
# shellcheck source=../harness.sh
. "$(dirname "${BASH_SOURCE[0]}")/../harness.sh"
# shellcheck source=cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"

[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: namespaces need root"
# A copy of another test's mount would keep that test's node running after its umount.
awk '$3 ~ /^fuse(\.|$)/ { print $2 }' /proc/self/mounts | xargs -r umount -cil 2> /dev/null
unset "${!KAFKA_@}" CLUSTER_ID
echo '127.0.0.1 localhost' > "$TEST_DIR/hosts"
echo 'hosts: files' > "$TEST_DIR/nsswitch.conf"
mount --bind "$TEST_DIR/hosts" /etc/hosts
mount --bind "$TEST_DIR/nsswitch.conf" /etc/nsswitch.conf
mkdir -p /run/netns && mount -t tmpfs netns /run/netns

name_known() {
    local number
    for number; do echo "$cluster_net.$number node$number" >> "$TEST_DIR/hosts"; done
}

kafka_launch() {
    local number=$1 roles=$2 listeners='' setting overrides=()
    shift 2
    [[ $roles != *broker* ]] || listeners=PLAINTEXT://:9092
    [[ $roles != *controller* ]] || listeners+=${listeners:+,}CONTROLLER://node$number:9093
    [[ $roles != *broker* ]] || overrides=(--override "advertised.listeners=PLAINTEXT://$(address_of "$number")")
    for setting in "node.id=$((number - 1))" "process.roles=$roles" "listeners=$listeners" controller.listener.names=CONTROLLER \
        inter.broker.listener.name=PLAINTEXT "log.dirs=$TEST_DIR/$number/data" "${cluster_settings[@]}" "$@"; do
        overrides+=(--override "$setting")
    done
    nsenter --net="/run/netns/$cluster_name-$number" -- "$TOPICFS" --container "${overrides[@]}" "$(mount_of "$number")" \
        >> "$TEST_DIR/$number/node.log" 2>&1 &
    member_pids[$number]=$!
}

brokers_seen() {
    kcat -L -m 2 -b "$(address_of "$1")" 2> /dev/null | sed -n 's/^  broker \([0-9]*\) at .*/\1/p' | sort | paste -sd ' '
}

voters_seen() {
    awk '$2 == "leader" || $2 == "voter" { print $1 }' "$(mount_of "$1")/.cluster/quorum" | sort | paste -sd ' '
}

wipe() {
    member_kill "$1"
    rm -r "${TEST_DIR:?}/$1/data"
    : > "$TEST_DIR/$1/node.log"
}

has_reported() {
    grep -qs -e "$2" "$TEST_DIR/$1/node.log"
}

is_healthy() {
    grep -qx ok "$(mount_of "$1")/.health" 2> /dev/null
}

prints() {
    [ "$("${@:2}" 2> /dev/null)" = "$1" ]
}
