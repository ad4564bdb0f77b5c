#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# /etc/fstab or a mount unit names a filesystem that is not mounted. A node writes neither records, nor its journal, nor its
# backup into the bare mount point, where that filesystem would hide them.
# shellcheck disable=SC2317 # check and wait_for call the functions.
if [ -z "${OWN_MOUNTS:-}" ] && [ -e /etc/fstab ] && unshare --mount true 2> /dev/null; then OWN_MOUNTS=1 exec unshare --mount "$0"; fi
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
[ -n "${OWN_MOUNTS:-}" ] || skip_all "$TEST_NAME: needs /etc/fstab, and the right to make a mount namespace"
needs systemd-escape

cd "$TEST_DIR" || finish
here=$(pwd -P) units=/etc/systemd/system
mkdir disk 'my disk' share bucket units
: > fstab
mount --bind fstab /etc/fstab
mount --bind units $units
mount --make-shared / # As under systemd, where a node makes itself a view of the mounts.
choose_port
point="$here/my disk"

expect() { printf '%s\n' '# A comment' '/dev/swap none swap sw 0 0' "/dev/absent ${1// /\\040} ext4 ${2:-defaults} 0 2" > fstab; }
run() { timeout $((20 * ${PATIENCE:-1})) "$TOPICFS" -f --no-mount --override "listeners=PLAINTEXT://$BOOTSTRAP" "${@/#/--override=}"; }
refuses() { check_error "$1" "$point is not mounted: mount it" run "${@:2}"; }

expect "$point"
refuses 'a node does not start on the bare mount point' "log.dirs=$point"
refuses 'nor below it' "log.dirs=$point/a/b"
refuses 'nor with its journal there' "log.dirs=$here/data" "topicfs.journal.dir=$point"
ln -s 'my disk/data' dangling
refuses 'nor through a link that leads there' log.dirs=./bucket/../dangling
ln -s "$point" link
for options in nofail noauto noauto,x-systemd.automount; do
    expect "$here/link/" $options
    refuses "nor if the line names a link, with $options" "log.dirs=$point/data"
done
check_error 'the refusal names the other way out' 'remove its line from /etc/fstab' run "log.dirs=$point"

: > fstab
unit=$(systemd-escape --path --suffix=mount "$point")
printf '[Mount]\nWhat=/dev/absent\nWhere=%s\n' "$point" > "$units/$unit"
check_error 'a mount unit counts too' 'remove or mask its mount unit' run "log.dirs=$point"
mkdir $units/local-fs.target.wants
mv "$units/$unit" "$here/vendor.mount"
ln -s "$here/vendor.mount" "$units/local-fs.target.wants/$unit"
refuses 'and so does an enabled one of a package' "log.dirs=$point"
check_empty 'nothing was written' ls -A "$point"
ln -s /dev/null "$units/$unit"
mount=no start_node "log.dirs=$point/data"
pass 'a masked unit does not count'
stop_node

expect "$point"
refuses 'data that an earlier start has left in the mount point does not help' "log.dirs=$point/data"
mount --bind disk "$point"
printf '/dev/absent %s ext4 nofail\n' "$here/share" "$here/my" >> fstab
start_node "log.dirs=$here/link/data" "topicfs.backup.url=$here/share" topicfs.backup.interval.ms=300
mkdir "$MOUNT/orders"
check 'with its disk the node serves, also while the share of its backup is away' append_line "$MOUNT/orders/0" kept
names_share() { grep -q "$here/share is not mounted" "$MOUNT/.health"; }
check 'the health names the share' wait_for 30 names_share
check_empty 'and its mount point stays empty' ls -A share
mount --bind bucket share
check 'the backup begins when the share is mounted' wait_for 60 grep -rqs kept bucket
umount -l share
append_line "$MOUNT/orders/0" later
check 'and stops when it is unmounted' wait_for 30 names_share
stop_node
check_empty 'again without a write' ls -A share
umount "$point"
finish
