#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every node of a cluster shows and orders a mirror, and the command outlives the controller that it has asked.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat
cd "$TEST_DIR" || finish

cluster_open 3
cluster_start "topicfs.mirror.dir=$MIRRORS"
# The nodes reach the source over the bridge. A first start chooses its port.
site_start old
site_stop old
far=$cluster_net.254:9092
echo "bootstrap.servers=$far" > "$MIRRORS/old.properties"
site_start old "listeners=PLAINTEXT://${site_address[old]},FAR://$far" topicfs.insecure=true \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT group.initial.rebalance.delay.ms=0
seq 3 | at old produce orders 0
first=$(settled controller)
second=$((first % 3 + 1))
third=$((second % 3 + 1))

m=$(mount_of $second)/.mirrors/old
check 'a node that is not the controller makes a mirror' mkdir "$m"
echo orders > "$m/topics"
check_equal 'and shows its change at once' orders "$(cat "$m/topics")"
check 'and starts it' append_line "$m/.ctl" start
check 'records arrive' wait_for 30 has_same_records "${site_address[old]}" "$BOOTSTRAP" orders
check 'the third node has the report' grep -q ^orders "$(mount_of $third)/.mirrors/old/partitions"
check 'the controller has the metrics' wait_for 10 grep -qx 'topicfs_mirror_topics{mirror="old"} 1' "$(mount_of "$first")/.metrics"
check_equal 'and a sum counts them once' 1 "$(cat ./[123]/mount/.metrics | grep -c ^topicfs_mirror_lag_records)"

kcat -b "${site_address[old]}" -G billing -X auto.offset.reset=earliest -X auto.commit.interval.ms=100 -q orders > /dev/null &
consumer=$!
check 'a group reads on the source' wait_for 20 grep -qsx 3 old/mount/.groups/billing/orders/0
BOOTSTRAP=$(address_of "$first") mirror switch old > switch.out 2> switch.err &
switcher=$!
check 'the command says why it waits' wait_for 30 grep -q 'waiting: .*billing' switch.err
member_kill "$first"
kill $consumer
check 'it ends the switch with the next controller' wait $switcher
check 'the topic is open' append_line "$(mount_of $third)/orders/0" new

echo late | at old produce orders 0
for node in $second $third; do
    check "node $node reports a late write" wait_for 40 grep -q '^late writes: ' "$(mount_of "$node")/.health"
done
finish
