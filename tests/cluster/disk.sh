#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The disk of a follower, then of a leader, is full, then slow, under clients: others go on, it comes back by itself.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"
. "$(dirname "$0")/disks.sh"
causes stepping_back 'it fills a disk and cuts it off'

make_room() {
    rm "$TEST_DIR/$1/data/lost+found/filler"
}

is_out_of_sync() {
    [[ ,$(isr_of port 0), != *,$1,* ]]
}

says_full() {
    grep -qiE 'level=(warning|error).*(space|disk)' "$TEST_DIR/$1/node.log"
}

others_say_full() {
    grep -q "^disk full: node $1 .* free, since 20[-0-9]*T" "$(mount_of $(($1 % 3 + 1)))/.health"
}

fill_and_free() {
    local role=$1 number=$2
    fill_disk "$TEST_DIR/$number/data/lost+found/filler"
    check "the full disk of a $role takes it out of the replicas in sync at once" wait_for 8 is_out_of_sync "$number"
    check_not 'and it leads nothing' test "$(leader_of port 0)" = "$number"
    clients_work 300 "while the disk of a $role is full" && pass "writers go on while the disk of a $role is full"
    check "node $number says so" wait_for 5 says_full "$number"
    check 'the others know which disk it is' wait_for 15 others_say_full "$number"
    make_room "$number"
    check "with room again the $role comes back by itself" wait_for 40 all_in_sync port 3 3
    clients_work 300 "after the disk of a $role was full" && pass "writers go on after the disk of a $role was full"
}

# throttle N OPERATIONS: so many writes a second to its device, 0: as many as it takes. The group stays: its file is the
# kernel's.
throttle() {
    local number group=$TEST_CGROUP
    number=$(mountpoint -d "$TEST_DIR/$1/data")
    if [ -e "$group/io.max" ]; then
        echo "$number wiops=${2/#0/max}" > "$group/io.max"
    else
        echo "$number $2" > "$group/blkio.throttle.write_iops_device"
    fi || return
    echo "$(pid_of "$1")" > "$group/cgroup.procs"
}

clients_build
cluster_open 3
disks_make 96M
cluster_start log.segment.bytes=1048576
plain_kind=unordered # journal.h
clients_begin
clients_work 300 'at first'
leader=$(leader_of port 0)
follower=$(printf '%s\n' "${NODES[@]}" | grep -vx "$leader" | head -n 1)
fill_and_free follower "$follower"
fill_and_free leader "$(leader_of port 0)"

TEST_CGROUP=/sys/fs/cgroup/blkio/topicfs-test-$$
! grep -qsw io /sys/fs/cgroup/cgroup.subtree_control || TEST_CGROUP=/sys/fs/cgroup/topicfs-test-$$ # Version 2.
if mkdir "$TEST_CGROUP" 2> /dev/null && leader=$(leader_of port 0) && throttle "$leader" 5; then
    clients_work 2000 "while the leader's disk is slow" && pass "writers go on while the leader's disk is slow"
    throttle "$leader" 0
    check 'and all are in sync after it' wait_for 40 all_in_sync port 3 3
else
    skip "$TEST_NAME: no blkio cgroup for a slow disk"
fi
clients_work 100 'at last'
clients_end
for number in "${NODES[@]}"; do member_stop "$number"; done
for number in "${NODES[@]}"; do disk_unmount "$number"; done
rmdir "$TEST_CGROUP" 2> /dev/null
finish
