# SPDX-License-Identifier: Apache-2.0
# Runs Debian's Docker in the namespaces of engine.sh, with a socket and storage of its own. Read it after engine.sh.
# An installed Docker would start as a service and change the machine's firewall, so the packages are only unpacked.
#
#   start_docker    starts the daemon, points `docker` to it, and has it build $IMAGE

# shellcheck source=../clients/cache.sh
. "${source_root:?}/tests/clients/cache.sh"

docker_state=$TEST_DIR/engine/storage/docker
docker_cgroup=topicfs-docker-$$
docker_daemons=()

# Debian 13 has the client in a package of its own.
unpack_docker() {
    local packages=(docker.io containerd)
    grep -qx VERSION_CODENAME=bookworm /etc/os-release || packages+=(docker-cli)
    outside "$source_root/tests/unpack.sh" "$1" native "${packages[@]}"
}

# The time limit signals the test's process group. The daemons must outlive that, to remove their containers.
docker_start_daemon() {
    set -m
    setpriv --pdeathsig TERM "$@" < /dev/null &
    set +m
    docker_daemons=($! "${docker_daemons[@]}")
}

docker_start_daemons() {
    mkdir -p "$docker_state"
    # By default they would write into /opt and /etc/docker.
    printf '%s\n' 'version = 2' 'disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]' > /run/containerd.toml
    echo '{"deprecated-key-path": "/run/docker.key"}' > /run/docker.json
    docker_start_daemon containerd --config /run/containerd.toml --root "$docker_state/containerd" --address /run/containerd.sock
    wait_for 20 test -S /run/containerd.sock || return
    docker_start_daemon dockerd --config-file /run/docker.json --host "$DOCKER_HOST" --containerd /run/containerd.sock \
        --data-root "$docker_state/data" --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/$docker_cgroup"
    wait_for 30 curl -fs -o /dev/null --unix-socket /run/docker.sock http://localhost/_ping
}

# The files of the image take the place of the stages that compile. A COPY from the context would drop the setuid bit.
docker_build_image() {
    local context=$TEST_DIR/engine/context
    engine_make_context "$context" && tar -C "$context" -c image | docker import - localhost/root &&
        sed '1i FROM localhost/root AS root' "$context/Containerfile" | docker build -q -t "$IMAGE" -
}

start_docker() {
    local directory
    directory=$(cache_for docker /etc/os-release)
    prepare "$directory" unpack_docker
    export PATH=$directory/usr/bin:$directory/usr/sbin:$PATH DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=$docker_state/client
    ENGINE=docker
    trap docker_clean_up EXIT
    { docker_start_daemons && docker_build_image; } > "$TEST_DIR/engine/docker.log" 2>&1 &&
        pass "Docker $("$ENGINE" version -f '{{.Server.Version}}') starts and builds the image" && return
    tail -n 10 "$TEST_DIR/engine/docker.log"
    fail 'Docker starts and builds the image'
    finish
}

docker_clean_up() {
    local status=$? name daemon
    for name in $(docker ps -a --format '{{.Names}}'); do
        mkdir -p "$TEST_DIR/$name" && docker logs "$name" > "$TEST_DIR/$name/node.log" 2>&1
        docker rm -f "$name" > /dev/null
    done
    for daemon in "${docker_daemons[@]}"; do kill "$daemon" && wait "$daemon"; done
    rmdir /sys/fs/cgroup/{,*/}"$docker_cgroup" 2> /dev/null
    (exit "$status") # For engine_clean_up.
    engine_clean_up
}
