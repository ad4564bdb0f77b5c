#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Readers of a partition stay exact when records are removed and the nodes then restart twice: in every view and with
# selectors, on the leader, on a follower, on a node without a replica and on `topicfs mount`.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/../foreign/mounts.bash"
needs python3

cluster_open 3
cluster_start default.replication.factor=2 min.insync.replicas=1 log.cleaner.backoff.ms=100
mount_remote remote "$BOOTSTRAP"
for topic in deleted compacted; do make_placed $topic 1,2 1,2 1,2 1,2 1,2 1,2 1,2 1,2 1,2 1,2 1,2; done

restart_all() {
    local number
    for number in 3 2 1; do
        kill "-$1" "$(pid_of $number)"
        wait "$(pid_of $number)" 2> /dev/null
        member_start $number
        check "node $number is in sync after SIG$1" wait_for 30 isr_is_full deleted 0 2
    done
}

# The readers print their checks, and ask for each restart with a line.
mkfifo "$TEST_DIR/restarted"
exec 5<> "$TEST_DIR/restarted"
ended=no
while read -r -u 6 word rest; do
    case $word in
    restart) restart_all "$rest" 6<&- && echo >&5 ;;
    pass | fail) "$word" "$rest" ;;
    end) ended=yes ;;
    esac
done 6< <(python3 -u "$source_root/tests/cluster/reader_places.py" "$(mount_of 1)" "$(mount_of 2)" "$(mount_of 3)" "$TEST_DIR/remote" <&5)
check_equal 'the readers come to their end' yes $ended
unmount_remote remote
finish
