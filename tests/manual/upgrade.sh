#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide to an upgrade takes a cluster from the last release to this one, and both of its ways back work.
limit_seconds=900 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
read -r release old_version _ < <(tail -n 1 "$source_root/tests/releases.txt")
. "$source_root/tests/released.sh"
needs dpkg-deb
. "$source_root/tests/manual/machines.bash"

# pack PROGRAM VERSION: a package that restarts the service, as debhelper's script does. tests/package builds the whole one.
pack() {
    local tree=$TEST_DIR/package
    install -D "$1" "$tree/usr/bin/topicfs"
    printf '#!/bin/bash\nsystemctl restart topicfs\n' | install -D /dev/stdin "$tree/DEBIAN/postinst"
    printf '%s\n' 'Package: topicfs' "Version: $2-1~bookworm" 'Architecture: all' 'Maintainer: none' 'Description: topicfs' > "$tree/DEBIAN/control"
    dpkg-deb -Znone -b "$tree" "/run/topicfs_$2-1~bookworm_amd64.deb" > /dev/null
}

TOPICFS=$TOPICFS_OLD machines_open 3
pack "$TOPICFS_OLD" "$old_version"
pack "$TOPICFS" "$("$TOPICFS" --version | cut -d ' ' -f 2)"
on 1 install -d -o topicfs /run/bucket
for number in "${NODES[@]}"; do
    on "$number" sh -c 'ln -s /run/*.deb . && mount -t tmpfs dpkg /var/lib/dpkg && mount -t tmpfs log /var/log &&
        mkdir /var/lib/dpkg/info /var/lib/dpkg/updates && touch /var/lib/dpkg/status'
done
cluster_start topicfs.backup.url=/run/bucket
one=$(mount_of 1)
mkdir "$one/orders"
seq 100 >> "$one/orders/0"
check 'the old cluster is healthy' wait_for 30 health_has 1 ^ok

type_on 1 guides/upgrade.md 1
checkpoint=$(on 1 topicfs backup now | grep -oE '[0-9]{8}-[-0-9a-f]+')
type_on 1 guides/upgrade.md 2
seq 101 200 >> "$one/orders/0"
type_on 1 guides/upgrade.md 4
check_equal 'the node runs the old release' "$old_version" "$(cat "$one/.brokers/1/version")"
check_equal 'and has all records' "$(seq 200)" "$(cat "$one/orders/0")"
for number in "${NODES[@]}"; do type_on "$number" guides/upgrade.md 2; done
type_on 3 guides/upgrade.md 3
check_empty 'the two releases agree on the defaults' grep -h event=setting_agreed "$TEST_DIR"/[123]/node.log
check_equal 'so has the upgraded cluster' "$(seq 200)" "$(cat "$one/orders/0")"
check 'it goes on with its backup' on 1 topicfs backup now

for number in "${NODES[@]}"; do
    member_kill "$number"
    rm -r "$TEST_DIR/$number/data"
    on "$number" install "$TOPICFS_OLD" /usr/bin/topicfs
done
cluster_start
check 'the old release restores its checkpoint' on 1 topicfs backup restore --checkpoint "$checkpoint"
check_equal 'with the records from before' "$(seq 100)" "$(cat "$one/orders/0")"
check_all_blocks_typed
finish
