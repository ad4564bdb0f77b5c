#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The journal's own disk dies. Every node's health says so, and the guide's steps lose nothing, also after a power cut.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/disks.sh"
causes stepping_back "it cuts the journal's disk off"
needs cc

cc -o "$TEST_DIR/power_cut" "$source_root/tests/crash/power_cut.c" || { fail 'power_cut builds'; finish; }
cluster_open 3
disks_make 1G
one=$(mount_of 1) data=$TEST_DIR/3/data journal=$TEST_DIR/journal
keys=("topicfs.journal.dir=$journal" topicfs.journal.bytes=4194304)
mkdir "$journal"

new_journal_disk() {
    ! mountpoint -q "$journal" || umount -l "$journal"
    rm -f "$journal.img"
    format_image "$journal.img" 64M ext4
    mount -o loop "$journal.img" "$journal" || skip_all "$TEST_NAME: no loop device"
}
cut_power() {
    mountpoint -q "$1" || { fail "$1 is a disk of its own"; finish; }
    "$TEST_DIR/power_cut" "$1" || skip_all "$TEST_NAME: this ext4 cannot be shut down"
}
append() { echo "record $RANDOM" | tee -a "$TEST_DIR/$1" >> "$one/$1/0"; }
is_journaled() { append "$1" && grep -qsa "$1-0" "$journal"/topicfs.journal.*; }
journal_disk_dies() {
    local topic number
    for topic in idle busy; do check "the journal has records of $topic" wait_for 20 is_journaled $topic; done
    cut_power "$journal"
    check 'writes go on without its disk' append busy
    for number in 1 2 3; do
        check "node $number names the fault" wait_for 20 grep -q '^journal fails: node 3' "$(mount_of $number)/.health"
    done
}
check_mended() {
    local topic
    check "all is well $1" wait_for 30 grep -qx ok "$one/.health"
    for topic in idle busy; do check_same "and $topic has every record" "$TEST_DIR/$topic" "$(mount_of 3)/$topic/0"; done
}

new_journal_disk
for number in 1 2; do member_launch $number "$cluster_list"; done
member_start 3 "${keys[@]}" || finish
for number in 1 2; do member_await $number || finish; done
make_placed idle 3
make_placed busy 3,1,2

journal_disk_dies
member_stop 3
check 'the stop is clean' test -e "$data/.kafka_cleanshutdown"
new_journal_disk
member_start 3 "${keys[@]}" || finish
check_mended 'with a new disk'

journal_disk_dies
member_kill 3
cut_power "$data"
check 'the data disk is unmounted' disk_unmount 3
disk_mount 3 || { fail 'the data disk comes back'; finish; }
new_journal_disk
member_launch 3 "$cluster_list" "${keys[@]}"
check_not 'after a power cut the start is refused' wait "$(pid_of 3)"
member_start 3 "${keys[@]}" "$(grep -o 'topicfs.journal.lost=[0-9a-f]*' "$TEST_DIR/3/node.log")" || finish
check_mended 'with the setting that it names'
finish
