# SPDX-License-Identifier: Apache-2.0
# Prepares and runs stories. Source it after harness.sh and released.sh.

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
    chmod 711 "$TEST_DIR" # Users with limited rights must reach the mounts.
    mkdir "$TEST_DIR/memory"
    check 'the nodes have a disk' mount -t tmpfs memory "$TEST_DIR/memory"
    check 'the library builds' cc -O1 -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC -o "$TEST_DIR/later.so" "$source_root/tests/life/later.c"
    export TOPICFS TOPICFS_OLD TEST_DIR
    export PYTHONPATH=$source_root/tests/life:$source_root/tests/sick:$source_root/tests/clients/beside:$source_root/tests/hostile:$source_root/tests/network
    check 'each user gets what it is owed' python3 -B -u -m life "$@"
}
