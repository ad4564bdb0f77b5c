# SPDX-License-Identifier: Apache-2.0
# A disk of the test's own, mounted where the node keeps its data. Source it after harness.sh.

has_xfs() {
    command -v mkfs.xfs > /dev/null && { grep -qw xfs /proc/filesystems || modprobe -qn xfs 2> /dev/null; }
}

# format_image FILE SIZE ext4|ext4_unjournaled|xfs|btrfs
format_image() {
    local ext4=(mkfs.ext4 -q -F -m 0 -E 'lazy_itable_init=0,lazy_journal_init=0')
    truncate -s "$2" "$1"
    case $3 in
    ext4) "${ext4[@]}" "$1" ;;
    ext4_unjournaled) "${ext4[@]}" -O ^has_journal "$1" ;;
    xfs) mkfs.xfs -q -f "$1" ;;
    btrfs) mkfs.btrfs -q -f "$1" > /dev/null ;;
    esac
}

# mount_device DEVICE DIRECTORY
mount_device() {
    if [ "$(head -c 4 "$1" | tr -d '\0')" = XFSB ]; then
        mount -o nouuid "$1" "$2" # The last mount of this UUID may live on: see mount_image.
        return
    fi
    # Without a journal ext4 is repaired first, as at boot. Status 1 means that it was.
    if [[ $(blkid -p -o value -s TYPE "$1") != btrfs && $(dumpe2fs -h "$1" 2> /dev/null) != *has_journal* ]]; then
        e2fsck -fy "$1" >> "$TEST_DIR/fsck.log" 2>&1
        [ $? -le 1 ] || return 1
    fi
    mount "$1" "$2"
}

# make_disk SIZE [KIND]: a file system of that size at $TEST_DIR/data. Skips the test where loop devices cannot be had.
make_disk() {
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a disk of its own"
    needs mkfs.ext4 losetup
    mkdir -p "$TEST_DIR/data"
    format_image "$TEST_DIR/disk.img" "$1" "${2:-ext4}"
    mount_disk 2> "$TEST_DIR/mount.log" || skip_all "$TEST_NAME: no loop device: $(cat "$TEST_DIR/mount.log")"
}

# mount_image FILE DIRECTORY
# Another test's container may still hold the previous mount of FILE. When the container ends, the kernel writes that
# mount's cached blocks into FILE. So a FILE that still has a loop device is replaced by a copy first.
# The new loop device is detached at once, so the last unmount frees it.
mount_image() {
    local device status
    [ -z "$(losetup --associated "$1")" ] || { cp --sparse=always "$1" "$1.copy" && mv "$1.copy" "$1"; } || return
    device=$(losetup --find --show "$1") || return
    mount_device "$device" "$2"
    status=$?
    losetup --detach "$device"
    return $status
}

mount_disk() {
    mount_image "$TEST_DIR/disk.img" "$TEST_DIR/data"
}

# Appends to file $1 until its file system has no free block. A large write that is refused may take none of the last
# blocks, so small ones follow. A sync may give reserved space back.
fill_disk() {
    local size
    for size in 1M 1K 1K; do
        dd if=/dev/zero of="$1" bs=$size oflag=append conv=notrunc 2> /dev/null
        sync -f "$1"
    done
}

unmount_disk() {
    wait_for 10 umount "$TEST_DIR/data"
}
