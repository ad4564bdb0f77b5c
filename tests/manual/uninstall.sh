#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide to uninstalling leaves nothing of the package's node, or of an ordinary user's.
. "$(dirname "$0")/../harness.sh"
needs dpkg-deb groupadd userdel
. "$source_root/tests/manual/machines.bash"

guide=guides/uninstall.md
machines_open 2

# This package only stops the service, as debhelper's script does. tests/package removes and purges the whole one.
tree=$TEST_DIR/package
install -D "$TOPICFS" "$tree/usr/bin/topicfs"
install -D -m 644 "$source_root/examples/debian/server.properties" "$tree/etc/topicfs/server.properties"
printf '#!/bin/bash\nsystemctl stop topicfs\n' | install -D /dev/stdin "$tree/DEBIAN/prerm"
echo /etc/topicfs/server.properties > "$tree/DEBIAN/conffiles"
printf '%s\n' 'Package: topicfs' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: topicfs' > "$tree/DEBIAN/control"
dpkg-deb -Znone -b "$tree" /run/topicfs.deb > /dev/null
# The guide deletes two directories, which on these machines are a mount and a link.
check 'the package is installed' on 1 sh -ec 'umount /etc/topicfs; rm /var/lib/topicfs; install -d -o topicfs /var/lib/topicfs
    mount -t tmpfs dpkg /var/lib/dpkg; mount -t tmpfs log /var/log
    mkdir /var/lib/dpkg/info /var/lib/dpkg/updates; touch /var/lib/dpkg/status
    groupadd -f topicfs-users; dpkg -i /run/topicfs.deb; systemctl start topicfs; mkdir /mnt/kafka/orders; echo book >> /mnt/kafka/orders/0'
type_block $guide 1
check 'the records outlast the removal' on 1 grep -rq book /var/lib/topicfs/orders-0
type_block $guide 2
check_empty 'the purge leaves no file' on 1 find /etc /usr/bin /var/lib /mnt -maxdepth 1 -name 'topicfs*' -o -path /mnt/kafka

as_user=("$source_root/tests/manual/machine/enter" node2 setpriv --reuid=nobody --regid=nogroup --clear-groups
    env -C /run/ann -u XDG_DATA_HOME HOME=/run/ann)
on 2 install -d -o nobody /run/ann /mnt/kafka
check "a user's node runs" "${as_user[@]}" sh -ec 'topicfs /mnt/kafka; mkdir /mnt/kafka/orders; echo book >> /mnt/kafka/orders/0'
machine '' "${as_user[@]}"
for path in .cache/topicfs .local/share/topicfs/{venv,warehouse}; do
    check "the user has a file in $path" "${as_user[@]}" install -D /dev/null "$path/staged"
done
type_block $guide 3
check_equal 'of these, only the tables stay' /run/ann/.local/share/topicfs/warehouse/staged "$(find /run/ann -name staged)"
check "and so do the user's records" test -d /run/ann/.local/share/topicfs/orders-0
type_block $guide 4
type_block $guide 5 's|[$] |&data=~/.local/share/topicfs; |'
check_empty 'and leaves no file' find /run/ann "$(mount_of 2)" -type f
check_all_blocks_typed
finish
