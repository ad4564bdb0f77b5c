# SPDX-License-Identifier: Apache-2.0
# The scenes of one machine with a node at /mnt/kafka and localhost:9092.
# shellcheck shell=bash disable=SC2154 # The harness sets the variables.

# Puts topicfs and Kafka's commands on the PATH, and enters an empty home. The build directory may be closed to other users.
install_programs() {
    local name
    mount -t tmpfs programs /srv && mkdir /srv/{bin,home} && cp "$TOPICFS" "$TOPICFS-tools" /srv/bin/ || return
    for name in topics console-producer console-consumer consumer-groups configs acls get-offsets transactions; do
        ln -s topicfs-tools "/srv/bin/kafka-$name" && ln -s topicfs-tools "/srv/bin/kafka-$name.sh"
    done
    export PATH=/srv/bin:$PATH HOME=/srv/home
    cd "$HOME" || return
}

# Root types the commands. The arguments go to the node.
scene_node() {
    install_programs && mkdir -p /var/lib/topicfs && mount -t tmpfs data /var/lib/topicfs &&
        mount -t tmpfs mounts /mnt && mkdir /mnt/kafka && topicfs "$@" /mnt/kafka >> "$NODE_LOG" 2>&1
}

# An ordinary user types the commands, as a member of the group that the node admits.
scene_user() {
    { grep -v '^topicfs-users:' /etc/group && echo topicfs-users:x:61000:nobody; } > "$TEST_DIR/group" && mount --bind "$TEST_DIR/group" /etc/group &&
        scene_node "$@" && chown nobody "$HOME" && machine '' setpriv --reuid=nobody --regid=nogroup --init-groups
}

# The reader waits for retention or compaction.
scene_housekeeping() {
    scene_user --override log.retention.check.interval.ms=500 --override log.cleaner.backoff.ms=500
}

scene_audited() {
    scene_node --override topicfs.audit=true
}

scene_http() {
    scene_node --override topicfs.files.listener=127.0.0.1:8082
}

# Lets an ordinary user mount, as udev does.
open_fuse() {
    mknod -m 666 /srv/fuse c 10 229 && mount --bind /srv/fuse /dev/fuse
}

# A second cluster listens at other:9093, and the test reaches its files at /mnt/other.
scene_two_clusters() {
    echo '127.0.0.1 localhost other' > "$TEST_DIR/hosts" && mount --bind "$TEST_DIR/hosts" /etc/hosts &&
        scene_user && open_fuse && mkdir /mnt/other &&
        topicfs --override log.dirs=/srv/other --override listeners=PLAINTEXT://127.0.0.1:9093 \
            --override topicfs.http.listener=none --override topicfs.registry.listener=none /mnt/other >> "$NODE_LOG" 2>&1
}

# The node has crashed, and was started again.
scene_crashed() {
    scene_node && NODE_PID=$(cat /var/lib/topicfs/topicfs.pid) && kill -SEGV "$NODE_PID" && wait_for 10 node_ended &&
        topicfs /mnt/kafka >> "$NODE_LOG" 2>&1
}

# The second of three segments of `orders` was deleted.
scene_damaged() {
    local first
    causes damage 'it removes a segment'
    scene_node && mkdir /mnt/kafka/orders && echo 2000 > /mnt/kafka/orders/.config/internal.segment.bytes || return
    for first in 0 100 200; do seq -f 'order %g' $first $((first + 99)) >> /mnt/kafka/orders/0; done
    NODE_PID=$(cat /var/lib/topicfs/topicfs.pid) && kill "$NODE_PID" && wait_for 20 node_ended &&
        rm /var/lib/topicfs/orders-0/*100.log && topicfs /mnt/kafka >> "$NODE_LOG" 2>&1
}
