#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The application of streams.sh with group.protocol=streams: standbys, a killed instance, a killed coordinator.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"

settings=(offsets.topic.num.partitions=1
    # Tests group.streams.session.timeout.ms: the tasks of a killed instance move when its session ends.
    group.streams.min.session.timeout.ms=6000 group.streams.session.timeout.ms=6000
    # Tests group.streams.heartbeat.interval.ms: it keeps so short a session alive.
    group.streams.min.heartbeat.interval.ms=500 group.streams.heartbeat.interval.ms=500)

run_shop() {
    "$environment/bin/python" -B "$suite_dir/streams/shop_group.py" "$1" "$PREFIX" "$TEST_DIR" \
        java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$TEST_DIR/classes:$jars/*" || fail_quietly $?
}

prepare_java
prepare_older_java
prepare_python
check 'the application builds' javac -nowarn -d "$TEST_DIR/classes" -cp "$jars/*" "$suite_dir/streams/Shop.java"
connect "${settings[@]}"
run_shop "$BOOTSTRAP"

has_fixed_ids=yes
connect_cluster "${settings[@]}" default.replication.factor=3
export KILL_COORDINATOR=$TEST_DIR/kill_coordinator
cat > "$KILL_COORDINATOR" <<KILL
#!/usr/bin/env bash
node=\$(kcat -L -b $BOOTSTRAP -t __consumer_offsets | sed -n 's/.* partition 0, leader \([123]\),.*/\1/p')
kill -KILL "\$(cat "$TEST_DIR/cluster/\$node.pid")" && rm "$TEST_DIR/cluster/\$node.pid"
KILL
chmod +x "$KILL_COORDINATOR"
run_shop "$(IFS=,; echo "${cluster_addresses[*]}")"
disconnect_cluster
