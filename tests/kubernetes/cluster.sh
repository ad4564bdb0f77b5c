# SPDX-License-Identifier: Apache-2.0
# A real Kubernetes of one machine, in namespaces of its own (machine.sh). It pulls no image. Read this after the harness.
#
#   use_cluster                   starts a cluster that ends with the test. If $KUBERNETES names the directory of one
#                                 that by_hand has started, the test uses that one
#   load_image TAG PROGRAMS [TREE]  makes localhost/topicfs:TAG from the folder PROGRAMS, with the recipe of the checkout TREE
#   add_volumes COUNT             adds empty volumes, for claims without a storage class. Each serves one claim
#   inside COMMAND...             runs a program on the cluster's machine, with kubectl, helm and the cluster's DNS
#   outside COMMAND...            runs it on a host that reaches only $MACHINE_ADDRESS

# shellcheck source=packages.sh
. "${source_root:?}/tests/kubernetes/packages.sh"

export MACHINE_ADDRESS=10.250.0.1 # machine.sh assigns it.

inside() {
    "$KUBERNETES/enter" "$@"
}

outside() {
    inside nsenter --net=/run/netns/outside "$@"
}

# Works as check, but a failure ends the test.
require() {
    local before=${checks_failed:?}
    check "$@"
    [ "$checks_failed" -eq "$before" ] || finish
}

# Builds the image $1 from the directory $2 and removes that. Podman's storage exists only in the cluster's namespace.
cluster_build_image() {
    local podman=(inside podman --storage-driver vfs --cgroup-manager cgroupfs --events-backend none --network-config-dir /run/networks)
    "${podman[@]}" build -q --layers=false --build-context "root=$2" -t "$1" "$2" > /dev/null &&
        "${podman[@]}" save -q -o "$2/image.tar" "$1" && "${podman[@]}" rmi "$1" > /dev/null &&
        inside ctr -n k8s.io images import "$2/image.tar" > /dev/null && rm -r "$2"
}

load_image() {
    local context recipe=${3:-$source_root}/examples/container
    context=$(mktemp -d "$TEST_DIR/image.XXXXXX")
    mkdir -p "$context/build/broker"
    ln -s "$(realpath "$2")" "$context/build/broker/daemon"
    sed '/^FROM scratch/,$!d' "$recipe/Containerfile" > "$context/Containerfile"
    "$recipe/root.sh" "$context/build" "$context/image" && cluster_build_image "localhost/topicfs:$1" "$context"
}

cluster_load_pause_image() {
    install -D /usr/bin/catatonit "$TEST_DIR/pause/pause"
    printf '%s\n' 'FROM scratch' 'COPY pause /' 'USER 65535' 'ENTRYPOINT ["/pause", "-P"]' > "$TEST_DIR/pause/Containerfile"
    cluster_build_image localhost/pause:latest "$TEST_DIR/pause"
}

add_volumes() {
    local name
    for _ in $(seq "$1"); do
        name=volume-$SRANDOM
        mkdir -p "$KUBERNETES/volumes/$name"
        cat << YAML
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce]
  local: {path: "$KUBERNETES/volumes/$name"}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
YAML
    done | inside kubectl create --validate=false -f - > /dev/null
}

# Prints the pid of machine.sh while it runs. The working directory tells it from a later process with the same pid.
cluster_pid() {
    local parent
    parent=$(cat "$KUBERNETES/pid" 2> /dev/null) && [ "/proc/$parent/cwd" -ef "$KUBERNETES" ] && pgrep -P "$parent"
}

cluster_ended() {
    ! cluster_pid > /dev/null
}

cluster_started_or_ended() {
    [ -e "$KUBERNETES/started" ] || [ ! -e "/proc/$1" ]
}

cluster_write_enter() {
    install /dev/stdin "$KUBERNETES/enter" << SCRIPT
#!/bin/bash
[ /proc/$1/cwd -ef ${KUBERNETES@Q} ] || { echo 'enter: the cluster has ended' >&2; exit 1; }
export PATH=${PATH@Q} KUBECONFIG=${KUBERNETES@Q}/kubeconfig {no_proxy,NO_PROXY}='*'
export {KUBECACHEDIR,HELM_{CACHE,CONFIG,DATA}_HOME}=${KUBERNETES@Q}/cache
exec nsenter -t $1 --net --mount --pid --uts env -C "\$PWD" "\${@:-bash}"
SCRIPT
}

# Starts a cluster in the new directory $KUBERNETES. The arguments are a command that decides how long it lives.
cluster_start() {
    local pid timeout=--timeout=$((60 * ${PATIENCE:-1}))s
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for namespaces of its own"
    needs podman runc ip iptables nsenter setpriv openssl curl /usr/bin/catatonit
    install_helm
    install_kubernetes
    require "the directory $KUBERNETES is new" mkdir -m 700 "$KUBERNETES"
    mkdir "$KUBERNETES/log"
    "$@" env -i -C "$KUBERNETES" PATH="$PATH" CNI_PLUGINS="$CNI_PLUGINS" \
        unshare --net --mount --pid --uts --mount-proc --kill-child \
        bash "$source_root/tests/kubernetes/machine.sh" < /dev/null > "$KUBERNETES/log/machine.log" 2>&1 &
    echo $! > "$KUBERNETES/pid"
    disown
    if ! wait_for 120 cluster_started_or_ended $! || ! pid=$(cluster_pid); then
        tail -n 5 "$KUBERNETES"/log/*.log
        fail 'Kubernetes starts'
        finish
    fi
    cluster_write_enter "$pid"
    require 'containerd runs' cluster_load_pause_image
    require 'the kubelet registers' inside kubectl wait "$timeout" --for=create node/machine
    require 'and is ready' inside kubectl wait "$timeout" --for=condition=Ready node/machine
}

# Ends all processes and keeps the logs and volumes. Only the pods' cgroups outlive the namespaces; rmdir takes empty ones only.
cluster_stop() {
    local pid
    if pid=$(cluster_pid); then
        kill -KILL "$pid"
        wait_for 30 cluster_ended || fail 'the cluster ends'
    fi
    rmdir /sys/fs/cgroup/{,*/}k8s.io/{*/,} 2> /dev/null
    rm -rf --one-file-system "$KUBERNETES/containerd"
}

cluster_clean_up() {
    local status=$?
    trap - EXIT
    [ ! -e "$KUBERNETES/pid" ] || cluster_stop
    (exit "$status") # clean_up reads this status.
    clean_up
}

use_cluster() {
    [ -z "${KUBERNETES:-}" ] || return 0
    KUBERNETES=$TEST_DIR/kubernetes
    trap cluster_clean_up EXIT
    cluster_start setpriv --pdeathsig KILL
}
