#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three replicas of a tiered copy are rewound. Only the leader sets the whole tail aside, and each record is restored once.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

source_start() {
    local listeners=PLAINTEXT://$cluster_net.254:9092,LOCAL://${site_address[old]}
    site_start old "listeners=$listeners" "advertised.listeners=$listeners" \
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOCAL:PLAINTEXT topicfs.insecure=true
}
words_on() { xargs < "$(mount_of "$1")/orders/0"; }
is_only_in_bucket() { ! grep -qs "$1" "$TEST_DIR"/[123]/data/orders-0/*.log; }

cluster_open 3
echo "bootstrap.servers=$cluster_net.254:9092" > "$MIRRORS/old.properties"
site_start old
mkdir "$old/orders" "$TEST_DIR/bucket"
echo common >> "$old/orders/0"
site_stop old
cp -a "$TEST_DIR/old/data" "$TEST_DIR/old/earlier"
source_start
echo tiered >> "$old/orders/0"
cluster_start "topicfs.mirror.dir=$MIRRORS" topicfs.trash.anonymous=true "topicfs.backup.url=$TEST_DIR/bucket" \
    topicfs.backup.interval.ms=500 topicfs.backup.piece.ms=500 log.retention.check.interval.ms=200
wait_for 20 has_voters 1 3
site_address[new]=$(address_of 1)
check 'the mirror starts' mirror start old
check 'and copies' wait_for 30 prints 'common tiered' words_on 1
config=$(mount_of 1)/orders/.config
echo true > "$config/remote.storage.enable"
echo 1ms > "$config/local.retention.ms"
check 'the records leave all disks' wait_for 30 is_only_in_bucket tiered
echo 3600000ms > "$config/local.retention.ms"
echo local >> "$old/orders/0"
check 'a later one is copied' wait_for 30 prints 'common tiered local' words_on 1

site_stop old
rm -r "$TEST_DIR/old/data" && mv "$TEST_DIR/old/earlier" "$TEST_DIR/old/data"
source_start
echo other >> "$old/orders/0"
check "the source's old disk stops the partition" wait_for 30 status_has 'from offset 1 to 2'
check 'it is rewound' mirror rewind old --topics orders
check 'and switched' mirror switch old
check 'the records are restored' "$TOPICFS" set-aside restore -b "$(address_of 1)" --all
for node in 1 2 3; do check "node $node has each once" wait_for 30 prints 'common other tiered local' words_on $node; done
check 'all copies are discarded' "$TOPICFS" set-aside discard -b "$(address_of 1)" --all
finish
