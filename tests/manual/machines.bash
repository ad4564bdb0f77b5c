# SPDX-License-Identifier: Apache-2.0
# Machines node1, node2, ... as the Debian package leaves them, for the operators' guides. Source it after harness.sh, and
# after whatever needs the network: it runs the script anew in namespaces of its own.
#
#   machines_open COUNT       all of tests/cluster/cluster.sh then works. A bare `$` of a page is node1
#   package_starts N...       runs the node with the default configuration, as the installation does
#   on N COMMAND...           runs it as root on machine N, where machine/ stands in for systemd and ssh
#   type_on N GUIDE BLOCK     type_block of blocks.bash, on machine N
#
# $TEST_DIR/N has the machine's data (/var/lib/topicfs), etc (/etc/topicfs), home and node.log.
# shellcheck shell=bash disable=SC2154,SC2034 # The harness and cluster.sh share the variables.
if [ $$ != 1 ]; then
    needs unshare setpriv openssl
    unshare --mount --net true 2> /dev/null || skip_all "$TEST_NAME: needs root for machines of its own"
    HARNESS_LIMITED=1 TOPICFS=$TOPICFS unshare --mount --net --pid --fork --kill-child --mount-proc bash "$0" < /dev/null ||
        fail "$TEST_NAME on its machines"
    finish
fi
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/manual/blocks.bash"
export LC_ALL=C.UTF-8 TZ=UTC no_proxy='*'
unset TOPICFS_CLIENT_CONFIG

machines_open() {
    local number
    ip link set lo up
    # The quickstart's node may run outside this namespace. Release 0.6.0 would not start above its hidden mount.
    ! mountpoint -q /mnt/kafka || umount -l /mnt/kafka
    mount -t tmpfs -o mode=755 run /run
    mknod -m 666 /run/fuse c 10 229 && mount --bind /run/fuse /dev/fuse # As udev makes it.
    mkdir /run/machine
    SERVICE_AMBIENT=$(unit_capabilities AmbientCapabilities) SERVICE_BOUNDING=$(unit_capabilities CapabilityBoundingSet)
    export SERVICE_AMBIENT SERVICE_BOUNDING
    echo '127.0.0.1 localhost' > /run/hosts
    mount --bind /run/hosts /etc/hosts
    cluster_open "$1"
    machine '' "$source_root/tests/manual/machine/enter" node1
}

# name_machine N NAME: gives it a further host name and prompt.
name_machine() {
    echo "$cluster_net.$1 $2" >> /run/hosts
    [ -e "/run/$2" ] || ln -s "node$1" "/run/$2"
    machine "$2" "$source_root/tests/manual/machine/enter" "$2"
}

eval "network_$(declare -f member_open)"
member_open() {
    local own=$TEST_DIR/$1
    network_member_open "$1"
    mkdir -p "$own"/{home,etc/mirrors,mnt/kafka} "/run/node$1"
    # The node's mount reaches the test through this shared directory.
    mount --bind "$own/mnt" "$own/mnt" && mount --make-shared "$own/mnt"
    name_machine "$1" "node$1"
    in_node "$1" unshare --mount --uts --propagation unchanged "$source_root/tests/manual/machine/boot" "node$1" "$own" "$TOPICFS" ||
        { fail "machine $1 boots"; finish; }
}

on() {
    "$source_root/tests/manual/machine/enter" "node$1" "${@:2}"
}

package_starts() {
    local number
    for number; do on "$number" systemctl start topicfs || { fail "the package starts a node on machine $number"; finish; }; done
}

type_on() {
    machine '' "$source_root/tests/manual/machine/enter" "node$1"
    type_block "${@:2}"
    machine '' "$source_root/tests/manual/machine/enter" node1
}

mount_of() {
    echo "$TEST_DIR/$1/mnt/kafka"
}

address_of() {
    echo "node$1:9092"
}

pid_of() {
    cat "$TEST_DIR/$1/pid" 2> /dev/null
}

# The first launch replaces the package's configuration, and later ones keep the file.
member_launch() {
    local etc=$TEST_DIR/$1/etc
    if [ ! -e "$etc/token" ]; then
        on "$1" install -m 600 -o topicfs "$TEST_DIR/token" /etc/topicfs/token
        printf '%s\n' "topicfs.nodes=$2" topicfs.token.file=/etc/topicfs/token log.dirs=/var/lib/topicfs \
            topicfs.insecure=true "${cluster_settings[@]}" "${@:3}" > "$etc/server.properties"
    fi
    on "$1" systemctl start --no-block topicfs
}

member_runs() {
    [ -e "$TEST_DIR/$1/pid" ]
}

member_stop() {
    on "$1" systemctl stop topicfs || fail "node $1 stopped cleanly"
}

member_kill() {
    kill -KILL "$(pid_of "$1")" && wait_for 20 member_ended "$1"
}

member_pause() {
    member_hidden[$1]=paused
    kill -STOP "$(pid_of "$1")"
    wait_for 5 grep -qs '^State:.*stop' /proc/"$(pid_of "$1")"/task/*/status
}

member_resume() {
    unset "member_hidden[$1]"
    kill -CONT "$(pid_of "$1")"
}

# The rest ends with the namespaces.
cluster_clean_up() {
    local number
    for number in "${NODES[@]}"; do kill -KILL "$(pid_of "$number")" 2> /dev/null; done
}

# health_has N PATTERN
health_has() {
    timeout 5 grep -qs "$2" "$(mount_of "$1")/.health"
}
