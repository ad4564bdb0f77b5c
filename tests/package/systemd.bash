# SPDX-License-Identifier: Apache-2.0
# Runs a script under a real systemd, in a system of its own. Source it after harness.sh.

# boot_systemd SETUP [ARGUMENT...]: the shell code SETUP mounts a root with /proc, /dev, /run and /inside.sh, and enters it.
# The output of /inside.sh goes to $TEST_DIR/booted.out, and that of the boot to boot.out.
boot_systemd() {
    local groups group
    groups=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/self/mounts)
    group=$groups/topicfs-test-$$
    touch "$TEST_DIR"/{boot,booted}.out
    [ -n "$groups" ] && mkdir "$group" || return
    printf 'set -e\n%s\n' "$1" | cat - /dev/fd/3 > "$TEST_DIR/boot.sh" 3<<'INSIDE'
cat > etc/systemd/system/booted.service <<'UNIT'
[Unit]
DefaultDependencies=no
Wants=dbus.service systemd-journald.socket systemd-journald.service
After=dbus.service systemd-journald.service
[Service]
Type=oneshot
ExecStart=/bin/bash /inside.sh
ExecStopPost=/bin/systemctl exit
StandardOutput=append:/out
UNIT
touch out
mount --bind "${0%/*}/booted.out" out
mount -t sysfs sys sys
mount -t cgroup2 cgroups sys/fs/cgroup
pivot_root . mnt
umount -l /mnt
mount --make-rshared / # Which systemd leaves to others where it believes to be in a container.
exec env -i container=test PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --system --unit=booted.service
INSIDE
    (
        echo "$BASHPID" > "$group/cgroup.procs"
        exec timeout --kill-after=5 900 unshare --mount --pid --net --cgroup --ipc --uts --fork --kill-child \
            bash "$TEST_DIR/boot.sh" "${@:2}"
    ) < /dev/null > "$TEST_DIR/boot.out" 2>&1
    wait_for 10 find "$group" -type d -delete 2> /dev/null # systemd leaves its own groups below it.
}
