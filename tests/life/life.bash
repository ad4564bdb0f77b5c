# SPDX-License-Identifier: Apache-2.0
# Prepares and runs stories. Source it after harness.sh and released.sh.
# shellcheck disable=SC2154 source=/dev/null # The harness and the prepare scripts set the variables.

fetch_go_modules() {
    go -C "$suite_dir/traffic" mod download
}

# The programs use the modules of tests/clients/traffic.
build_go_consumers() {
    local client
    for client in franz-go sarama; do
        go -C "$suite_dir/traffic" build -o "$TEST_DIR/$client" "$source_root/tests/life/consumers/$client.go" || return
    done
}

# Kafka's clients. Those that need a compiler are left out if $compiled_clients is `no`.
prepare_consumers() {
    local suite_dir=$source_root/tests/clients client
    for client in python kafkajs java; do . "$suite_dir/$client/prepare.sh"; done
    needs kcat
    prepare_python
    ln -s "$environment" "$TEST_DIR/python"
    prepare_kafkajs
    [ "${compiled_clients:-yes}" = yes ] || return 0
    prepare_java
    ln -s "$jars" "$TEST_DIR/jars"
    check 'the consumer in Java builds' javac -nowarn -proc:none -d "$TEST_DIR/classes" -cp "$jars/*" "$source_root/tests/life/consumers/Consume.java"
    needs go
    export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly
    prepare "$(cache_for traffic "$suite_dir/traffic/go.sum")" fetch_go_modules
    check 'the consumers in Go build' build_go_consumers
}

# Takes the arguments of life/__main__.py. The nodes get tmpfs, so that their syncs do not slow the machine's disk.
run_stories() {
    local tools directory
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for networks of its own"
    needs python3 cc ip ss tc nft nsenter setpriv busybox /usr/sbin/logtail /usr/sbin/rsyslogd
    for tools in gnu busybox rust; do
        directory=$("$source_root/tests/coreutils.sh" $tools)
        case $? in
        0) ln -s "$directory" "$TEST_DIR/$tools" ;;
        77) skip_all "$TEST_NAME: needs cargo or micromamba" ;;
        *) fail "the coreutils of $tools are installed" && finish ;;
        esac
    done
    # shellcheck source=/dev/null # It puts duckdb on the PATH.
    . "$source_root/tests/table/queries.bash"
    prepare_consumers
    chmod 711 "$TEST_DIR" # Users with limited rights must reach the mounts.
    mkdir "$TEST_DIR/memory"
    check 'the nodes have a disk' mount -t tmpfs memory "$TEST_DIR/memory"
    check 'the library builds' cc -O1 -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC -o "$TEST_DIR/later.so" "$source_root/tests/life/later.c"
    export TOPICFS TOPICFS_OLD TEST_DIR
    export PYTHONPATH=$source_root/tests/life:$source_root/tests/sick:$source_root/tests/clients/beside:$source_root/tests/hostile:$source_root/tests/network
    check 'each user gets what it is owed' python3 -B -u -m life "$@"
}
