#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Lines of /etc/fstab mount a cluster once, for root and for an ordinary user, and the mount reports to syslog.
# The test has a mount namespace with its own /dev, /mnt and /etc/fstab, and with this tree's programs installed.
if [ "$(id -u)" -eq 0 ] && [ -z "${IS_IN_NAMESPACE:-}" ]; then
    IS_IN_NAMESPACE=yes exec unshare --mount "$0"
fi
. "$(dirname "$0")/../harness.sh"
needs setpriv fusermount3 mount.fuse3 python3
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root"

listener=
trap 'umount -l /mnt/kafka 2> /dev/null; kill "$listener" 2> /dev/null; clean_up' EXIT
as_user() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }
sources() { awk '$2 == "/mnt/kafka" && $3 == "fuse.topicfs" { print $1 }' /proc/self/mounts; }

system_make() {
    ! mountpoint -q /mnt/kafka || umount -l /mnt/kafka # The quickstart's node may run outside this namespace.
    mount -t tmpfs -o mode=755 own /mnt && mkdir /mnt/{bin,sbin,dev,kafka} &&
        install "$TOPICFS" /mnt/bin && install "$source_root/examples/debian/mount.topicfs" /mnt/sbin &&
        mount -t overlay -o lowerdir=/mnt/bin:/usr/bin own /usr/bin && mount -t overlay -o lowerdir=/mnt/sbin:/usr/sbin own /usr/sbin &&
        mknod -m 666 /mnt/dev/null c 1 3 && mknod -m 666 /mnt/dev/fuse c 10 229 && ln -s /proc/self/fd /mnt/dev/fd &&
        mount --bind /mnt/dev /dev && touch /mnt/fstab && mount --bind /mnt/fstab /etc/fstab &&
        mount -t tmpfs -o mode=755,uid=65534 below /mnt/kafka # As the autofs of x-systemd.automount is.
}

start_node
mkdir "$MOUNT/orders"
if [ ! -e /etc/fstab ] || ! system_make; then skip_all "$TEST_NAME: needs /etc/fstab, overlayfs and mknod"; fi
echo client.id=fstab > /mnt/client
python3 -uc 'import socket
log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
log.bind("/dev/log")
while True: print(log.recv(4096).decode())' > "$TEST_DIR/syslog" &
listener=$!
wait_for 10 test -S /dev/log

for type in topicfs fuse.topicfs; do
    echo "$BOOTSTRAP,$BOOTSTRAP /mnt/kafka $type write,config=/mnt/client,user,bg,_netdev,nofail,x-systemd.automount 0 0" > /etc/fstab
    check "$type: mount -a" mount -a
    check "$type: and again" mount -a
    check_error "$type: by name it is refused then" 'a running topicfs' mount /mnt/kafka
    check_equal "$type: it is mounted once" "$BOOTSTRAP,$BOOTSTRAP" "$(sources)"
    append_line /mnt/kafka/orders/0 "$type"
    check_error "$type: others are kept out" 'Permission denied' as_user ls /mnt/kafka/orders
    wait_for 10 umount /mnt/kafka
done
check 'the mount reports to syslog' wait_for 10 grep -q '^<14>.* topicfs-mount\[[0-9]*\]: level=info event=mounted path=/mnt/kafka ' "$TEST_DIR/syslog"

umount /mnt/kafka
chown 65534 /mnt/kafka
sed 's/fuse\.topicfs/topicfs/' /etc/fstab > "$TEST_DIR/fstab" && cat "$TEST_DIR/fstab" > /etc/fstab
check 'an ordinary user mounts' as_user mount /mnt/kafka
as_user sh -c 'echo user >> /mnt/kafka/orders/0'
check 'and unmounts' wait_for 10 as_user umount /mnt/kafka
check_equal 'each has written' $'topicfs\nfuse.topicfs\nuser' "$(cat "$MOUNT/orders/0")"

echo "$BOOTSTRAP /mnt/kafka topicfs defaults 0 0" > /etc/fstab
check_empty 'without write a line mounts in silence' mount /mnt/kafka
check_error 'and read-only' 'Read-only file system' mkdir /mnt/kafka/new

mkdir /mnt/crashing && "$TOPICFS" mount "$BOOTSTRAP" /mnt/crashing
wait_for 10 grep -q 'event=mounted path=/mnt/crashing' "$TEST_DIR/syslog"
kill -SEGV "$(sed -n 's|.*\[\([0-9]*\)\]: .*event=mounted path=/mnt/crashing.*|\1|p' "$TEST_DIR/syslog")"
check 'a crash report goes to syslog too' wait_for 10 grep -q '^<10>topicfs-mount\[[0-9]*\]:   topicfs+0x' "$TEST_DIR/syslog"
stop_node
finish
