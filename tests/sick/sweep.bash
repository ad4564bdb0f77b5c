# SPDX-License-Identifier: Apache-2.0
# Prepares and runs the sweep. Source it after harness.sh.
. "$source_root/tests/crash/disk.sh"

# The nodes get tmpfs, or ext4 on an image in it. So their many syncs do not slow the machine's disk.
make_sweep_disk() {
    local device
    mkdir "$TEST_DIR"/{memory,disk} && mount -t tmpfs memory "$TEST_DIR/memory" &&
        format_image "$TEST_DIR/memory/image" 12G ext4_unjournaled &&
        device=$(losetup --find --show "$TEST_DIR/memory/image") || return
    mount -o noatime,discard "$device" "$TEST_DIR/disk"
    losetup --detach "$device" && mountpoint -q "$TEST_DIR/disk"
}

# Takes the arguments of sweep/__main__.py.
run_sweep() {
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a disk and networks of its own"
    needs python3 cc kcat ip setpriv mkfs.ext4 losetup
    make_sweep_disk || skip_all "$TEST_NAME: no loop device"
    check 'the library builds' cc -O1 -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC -o "$TEST_DIR/failing_disk.so" \
        "$source_root/tests/sick/failing_disk.c"
    export TOPICFS TEST_DIR PYTHONPATH=$source_root/tests/sick:$source_root/tests/clients/beside:$source_root/tests/hostile
    check 'no fault of one node does harm' python3 -B -u -m sweep "$@"
}
