# SPDX-License-Identifier: Apache-2.0
# Disks of the nodes' own, on loop devices. Source it after harness.sh and cluster.sh.
. "$source_root/tests/crash/disk.sh"

# disks_make SIZE [KIND...]: one for the data of each node; ext4 unless a kind is given.
# Skips the test where loop devices cannot be had.
disks_make() {
    local number kinds=("$@")
    needs mkfs.ext4 losetup
    for number in "${NODES[@]}"; do
        format_image "$TEST_DIR/$number/disk.img" "$1" "${kinds[number]:-ext4}"
        disk_mount "$number" || skip_all "$TEST_NAME: no loop device"
    done
}

# Prints nothing; the device of node N is in disk_devices[N] until it is unmounted.
disk_mount() {
    local status
    disk_devices[$1]=$(losetup --find --show "$TEST_DIR/$1/disk.img") || return
    mount_device "${disk_devices[$1]}" "$TEST_DIR/$1/data"
    status=$?
    losetup --detach "${disk_devices[$1]}"
    return $status
}
declare -A disk_devices=()

disk_unmount() {
    wait_for 10 umount "$TEST_DIR/$1/data"
}
