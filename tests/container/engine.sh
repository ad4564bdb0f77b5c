# SPDX-License-Identifier: Apache-2.0
# The harness for tests that need a container engine. Read it in place of tests/harness.sh, before anything else:
#
#     limit_seconds=120
#     . "$(dirname "$0")/engine.sh"
#
#     make_image
#     start_container kafka -p 9092:9092 "$IMAGE"
#     check 'it starts' wait_for 10 log_has kafka event=node_started
#     check 'the port is published' kcat -L -b 127.0.0.1:9092
#     finish
#
# The test runs in a network and a mount namespace of its own, where podman has empty storage. Every port of 127.0.0.1
# is free, nothing outside is reachable, and containers find each other by name. All mounts are shared, as under systemd.
# At the end every container is removed. The log of each stays in $TEST_DIR/NAME/node.log if the test failed.
#
#   make_image [TAG...]           makes $IMAGE from $TOPICFS, the programs beside it and the last stage of the Containerfile,
#                                 or loads $IMAGE_FILE, the output of `podman save localhost/topicfs`
#   start_container NAME ARG...   podman run -d --name NAME ARG...; ends the test if podman refuses
#   stop_container NAME           SIGTERM; fails unless it ends by itself with status 0
#   remove_container NAME...      kills and removes, with anonymous volumes
#   container_runs NAME, container_ended NAME, log_has NAME PATTERN      for wait_for and check
#   container_log NAME, container_status NAME, container_address NAME   print the log, the exit status, the IP address
#   start_docker_api              serves Docker's API; exports DOCKER_HOST and the variables for Testcontainers
#   outside COMMAND...            runs a program in the machine's own network, to install packages into $TEST_DIR

if [ -z "${ENGINE_OUTSIDE_NET:-}" ] && [ "$(id -u)" -eq 0 ] && unshare --mount --net true 2> /dev/null; then
    exec {ENGINE_OUTSIDE_NET}< /proc/self/ns/net
    export ENGINE_OUTSIDE_NET
    exec unshare --mount --net bash "$0" "$@"
fi
# shellcheck source=../harness.sh
. "$(dirname "${BASH_SOURCE[0]}")/../harness.sh"

[ -n "${ENGINE_OUTSIDE_NET:-}" ] || skip_all "$TEST_NAME: needs root with the right to make namespaces, for a network of its own"
needs podman runc ip iptables nsenter /usr/lib/podman/netavark /usr/lib/podman/aardvark-dns
# runc refuses to start a container without them.
[ -e /sys/fs/cgroup/cgroup.controllers ] || [ -d /sys/fs/cgroup/devices ] ||
    skip_all "$TEST_NAME: no container can run here, because /sys/fs/cgroup has no control groups"

IMAGE=localhost/topicfs
ENGINE=podman # docker.bash has another one, for the functions that start, stop and inspect a container.
ENGINE_API_PID=

outside() {
    nsenter --net="/proc/$$/fd/$ENGINE_OUTSIDE_NET" "$@"
}

engine_configure() {
    local files
    # Podman's default limits can be above the hard ones.
    files=$(ulimit -Hn)
    export CONTAINERS_CONF=$TEST_DIR/engine/containers.conf CONTAINERS_STORAGE_CONF=$TEST_DIR/engine/storage.conf
    cat > "$CONTAINERS_CONF" << CONF
[containers]
default_ulimits = ["nofile=$files:$files", "nproc=4096:4096"]
default_capabilities = ["CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP", "SETGID",
    "SETPCAP", "SETUID", "SYS_CHROOT"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "$TEST_DIR/engine/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
pull_policy = "never"
CONF
    printf '%s\n' '[storage]' 'driver = "overlay"' 'runroot = "/run/containers/storage"' \
        'graphroot = "/var/lib/containers/storage"' > "$CONTAINERS_STORAGE_CONF"
    # The default network as podman makes it, but with names.
    cat > "$TEST_DIR/engine/networks/podman.json" << CONF
{"name": "podman", "id": "$(printf '%064d' 1)", "driver": "bridge", "network_interface": "podman0", "dns_enabled": true,
 "subnets": [{"subnet": "10.88.0.0/16", "gateway": "10.88.0.1"}], "ipam_options": {"driver": "host-local"}}
CONF
}

engine_start() {
    local resolver
    # Under systemd this file is in /run, which is about to be covered.
    resolver=$(realpath -m /etc/resolv.conf)
    [[ $resolver != /run/* ]] || cp "$resolver" "$TEST_DIR/resolv.conf"
    # A copy of another test's mount would keep that test's node running after its umount.
    awk '$3 ~ /^fuse(\.|$)/ { print $2 }' /proc/self/mounts | xargs -r umount -cil 2> /dev/null
    # A bridge takes the lowest hardware address of its ports. Unless it announces a change, an earlier container
    # loses its gateway and name server for up to a minute.
    echo 1 > /proc/sys/net/ipv4/conf/all/arp_notify
    mkdir -p "$TEST_DIR"/engine/{networks,storage} /var/lib/containers &&
        mount --bind "$TEST_DIR/engine/storage" /var/lib/containers &&
        mount -t tmpfs -o mode=755 run /run &&
        { [ ! -e "$TEST_DIR/resolv.conf" ] || install -D -m 644 "$TEST_DIR/resolv.conf" "$resolver"; } &&
        mount -t tmpfs locks /dev/shm &&
        mount --make-rshared / &&
        ip link set lo up &&
        engine_configure
}

engine_make_context() {
    local context=$1 build=$TEST_DIR/engine/build program
    rm -rf "$context" "$build"
    mkdir -p "$context" "$build/broker/daemon"
    for program in "${TOPICFS%/*}"/topicfs-*; do
        [ ! -f "$program" ] || ln -s "$(realpath "$program")" "$build/broker/daemon/"
    done
    ln -s "$(realpath "$TOPICFS")" "$build/broker/daemon/topicfs"
    sed '/^FROM scratch/,$!d' "$source_root/examples/container/Containerfile" > "$context/Containerfile"
    "$source_root/examples/container/root.sh" "$build" "$context/image"
}

engine_build_image() {
    local context=$TEST_DIR/engine/context
    if ! engine_make_context "$context" ||
        ! podman build -q --layers=false --build-context "root=$context" -t "$IMAGE" "$context" > /dev/null; then
        fail 'the image is made'
        finish
    fi
    rm -rf "$context"
}

make_image() {
    local tag
    if [ -z "${IMAGE_FILE:-}" ]; then
        engine_build_image
    else
        podman load -q -i "$IMAGE_FILE" > /dev/null || { fail "$IMAGE_FILE is loaded"; finish; }
    fi
    for tag; do podman tag "$IMAGE" "$tag"; done
}

start_container() {
    "$ENGINE" run -d --name "$@" > /dev/null && return
    fail "the container $1 starts"
    finish
}

container_runs() {
    [ "$("$ENGINE" container inspect -f '{{.State.Running}}' "$1")" = true ]
}

container_ended() {
    ! container_runs "$1"
}

container_status() {
    "$ENGINE" container inspect -f '{{.State.ExitCode}}' "$1"
}

container_address() {
    "$ENGINE" container inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"
}

container_log() {
    "$ENGINE" logs "$1" 2>&1
}

log_has() {
    grep -q -e "$2" <<< "$(container_log "$1")"
}

stop_container() {
    local status
    "$ENGINE" stop -t $((20 * ${PATIENCE:-1})) "$1" > /dev/null
    status=$(container_status "$1")
    [ "$status" = 0 ] || fail "the container $1 stopped cleanly (status $status)"
}

remove_container() {
    podman rm -f -v -t 0 "$@" > /dev/null
}

start_docker_api() {
    export DOCKER_HOST=unix:///run/docker.sock TESTCONTAINERS_RYUK_DISABLED=true
    export TESTCONTAINERS_CONNECTION_MODE=docker_host TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1
    podman system service -t 0 "$DOCKER_HOST" > "$TEST_DIR/engine/api.log" 2>&1 &
    ENGINE_API_PID=$!
    wait_for 20 curl -fs -o /dev/null --unix-socket /run/docker.sock http://localhost/_ping && return
    fail "podman serves Docker's API"
    finish
}

engine_clean_up() {
    local status=$? name
    trap - EXIT
    [ -z "$ENGINE_API_PID" ] || kill "$ENGINE_API_PID" 2> /dev/null
    if [ "$checks_failed" -gt 0 ] || [ "$finished" = no ]; then
        for name in $(podman ps -a --format '{{.Names}}'); do
            mkdir -p "$TEST_DIR/$name" && container_log "$name" > "$TEST_DIR/$name/node.log"
        done
    fi
    podman pod rm -a -f -t 0 > /dev/null
    podman rm -a -f -t 0 > /dev/null
    umount -R -l /var/lib/containers
    rm -rf --one-file-system "$TEST_DIR/engine/storage"
    (exit "$status") # For clean_up.
    clean_up
}

engine_start || { fail 'podman gets storage and a network of its own'; finish; }
trap engine_clean_up EXIT
