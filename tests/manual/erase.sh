#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide to erasing a customer leaves no trace on the node, in the bucket or on a standby, and keeps all other records.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
needs jq
. "$source_root/tests/manual/machines.bash"

guide=guides/erase_customer.md customer=c-1042
topics=(clicks customers dlq.orders orders payments)
one=$(mount_of 1) standby=$(mount_of 2)

traces_in() { grep -rlsF "$customer" "$@"; }
is_clean() { [ -z "$(traces_in "$@")" ]; }
has_tiered() { [ "$(awk 'NR == 2 { print $NF }' "$one/clicks/.info")" -gt 0 ]; }
records_of() { (cd "$1" && for topic in "${topics[@]}" stock; do jq -c 'del(.offset)' "$topic"/.decoded/[0-9]*; done); }
standby_agrees() { cmp -s <(cat "$one"/orders/.json/[01]) <(cat "$standby"/orders/.json/[01] 2> /dev/null); }
table_files() { find "$TEST_DIR/1/data/files.cache" -type f ! -name '*.note' -size +0; }
has_no_table_files() { [ -z "$(table_files)" ]; }
bucket_is_pruned() { on 1 sh -c 'topicfs backup now && topicfs backup prune --before -0s' > /dev/null && is_clean /run/bucket; }

machines_open 2
on 1 install -d -o topicfs /run/bucket
printf '%s\n' listeners=PLAINTEXT://:9092 advertised.listeners=PLAINTEXT://node1:9092 topicfs.insecure=true \
    topicfs.backup.url=/run/bucket >> "$TEST_DIR/1/etc/server.properties"
echo bootstrap.servers=node1:9092 > "$TEST_DIR/2/etc/mirrors/east.properties"
for number in 1 2; do on $number systemctl start topicfs; done

cd "$one" || exit 1
mkdir "${topics[@]}" stock orders-old .groups/{billing,crew}
echo 2 > orders/.config/partitions
echo compact > customers/.config/cleanup.policy
echo true > clicks/.config/remote.storage.enable
echo 1MB > clicks/.config/local.retention.bytes
echo '{"type":"record","name":"Payment","fields":[{"name":"by","type":"string"},{"name":"cents","type":"long"}]}' > .schemas/payments-value/new
printf '%s\tbook\n' $customer c-104 c-7 | tee -a orders/.kv/{0,1} orders-old/.kv/0 customers/.kv/0 clicks/.kv/0 > /dev/null
printf '{"payload":{"by":"%s","cents":1999}}\n' $customer c-7 >> payments/.decoded/0
printf '{"headers":{"for":"%s"},"payload_b64":"/wAK"}\n' $customer c-7 >> dlq.orders/.json/0
# The customer in Latin-1, after a tab or a prefix, in JSON's escapes, in a URL and in base64. The key marks these records.
printf 'hidden\t%s\n' $'M\374ller c-1042' $'j\366rg@example.com' '2026\tc-1042' user_c-1042 'INFO {"to":"j\\u00f6rg@example.com"}' \
    '{"body":"{\\"to\\":\\"j\\\\u00f6rg@example.com\\"}"}' '?to=j%C3%B6rg@example.com' '{"d":"Yy0xMDQy"}' >> dlq.orders/.kv/0
printf '%s\n' $'M\374ller c-7' c-1043 jürg@example.com >> dlq.orders/0
echo pencils >> stock/0
rm "customers/.keys/$customer"
cat orders/.parquet/* > /dev/null
make_plain_queue .groups/crew
for group in billing crew; do echo end > .groups/$group/orders/all; done
cd "$TEST_DIR" || exit 1
check 'all is saved' on 1 topicfs backup now
rmdir "$one/orders-old"
# The topic is deleted before the next checkpoint is due, so no checkpoint may ever name its first piece.
for _ in 1 2 3; do seq -f %099999g 10 >> "$one/clicks/0"; done
check 'a topic is tiered' wait_for 60 has_tiered
check 'a standby starts' on 2 topicfs mirror start east --topics orders --no-schemas
check 'and has the records' wait_for 30 standby_agrees
for place in 1/data 2/data /run/bucket; do check_not "$place has the customer" is_clean $place; done
check_not 'the cache has files' has_no_table_files
records_of "$one" | grep -vwF -e $customer -e hidden > expected

type_block $guide 1
for topic in "${topics[@]}"; do
    for block in 2 3 4 5; do type_block $guide $block "s/topic=orders/topic=$topic/; s|^ *[$] |&cd ~/erasure; topic=$topic; |"; done
done
check_equal 'the groups are at the end' '0:2 1:2 0:2 1:2' "$(cat "$one"/.groups/{billing,crew}/orders/all | xargs)"
check_error 'a second save, with stale offsets, is refused' 'File exists' on 1 sh -c 'cd erasure && bash save.sh orders'
type_block $guide 4 's/^ *```console/<!-- fails -->\n&/; s|^ *[$] |&cd ~/erasure; topic=orders; |; s|/groups$|&\n   - saved/orders/ends differ...|'
save_orders() { on 1 sh -c 'cd erasure && bash save.sh orders >&2'; }
for group in billing crew; do
    echo start > "$one/.groups/$group/orders/1"
    check_error "so is a save while $group has unread records" "$group/.lag shows unread records" save_orders
    echo end > "$one/.groups/$group/orders/1"
done
check_same 'all other records are as before' expected <(records_of "$one")
check_equal 'and the settings' 'compact true' "$(cat "$one"/{customers/.config/cleanup.policy,clicks/.config/remote.storage.enable} | xargs)"
type_block $guide 6

check 'the mirror pauses' on 2 topicfs mirror pause east
rmdir "$standby/orders" && rmdir "$standby"/.trash/orders@*
check 'and starts' on 2 topicfs mirror start east
check 'the standby has the new topic' wait_for 30 standby_agrees

check 'Parquet files and indexes of keys are removed' wait_for 60 has_no_table_files
# A restart stands in for the journal's five minutes. Older objects and a shorter interval stand in for the backup's day.
echo topicfs.backup.piece.ms=500 >> 1/etc/server.properties
for number in 1 2; do on $number systemctl stop topicfs; done
find /run/bucket -type f -exec touch -d '1 day ago' {} +
for number in 1 2; do on $number systemctl start topicfs; done
type_block $guide 7
check_empty 'the standby has no trace' traces_in 2/data
type_block $guide 8
# No file tells when that interval has passed for every partition.
check 'the bucket has no trace' wait_for 30 bucket_is_pruned
check 'and is sound' on 1 topicfs backup verify
check_all_blocks_typed
finish
