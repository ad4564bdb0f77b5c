#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The journal that a killed release has left is replayed whole, also from a disk of its own: journal_upgrade.sh RELEASE
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
release=${1:-} . "$source_root/tests/released.sh"
. "$source_root/tests/stored_data.bash"
cd "$TEST_DIR" || exit 1

segment=data/orders-0/00000000000000000000.log
append() { echo "record $(wc -l < sent)" | tee -a sent >> "$MOUNT/orders/0"; }
uses_journal() { append && grep -qas "$(tail -n 1 sent)" {data,own}/topicfs.journal.*; }

# survives_crash WHERE [SETTING]: the last ten records are only in the journal, as after a power cut.
survives_crash() {
    local size
    : > sent
    TOPICFS=$TOPICFS_OLD start_node "${@:2}"
    mkdir "$MOUNT/orders"
    check "the release has a journal $1" wait_for 20 uses_journal
    size=$(stat -c %s $segment)
    for _ in {1..10}; do append; done
    kill_node
    truncate -s "$size" $segment
    start_node "${@:2}"
    check_same 'its replay restores the records' sent "$MOUNT/orders/0"
    stop_node
    rm -r data
}

mkdir own
survives_crash 'in its data directory'
! release_is_since 0.4.0 || survives_crash 'on a disk of its own' "topicfs.journal.dir=$PWD/own"
finish
