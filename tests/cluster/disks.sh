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

disk_mount() {
    mount_image "$TEST_DIR/$1/disk.img" "$TEST_DIR/$1/data"
}

disk_unmount() {
    wait_for 10 umount "$TEST_DIR/$1/data"
}
