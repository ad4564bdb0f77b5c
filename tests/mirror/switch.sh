#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A planned switch refuses while it cannot be exact, misses no topic, and reports late writes.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"

site_start old group.initial.rebalance.delay.ms=0 log.retention.hours=168 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
site_start new offsets.topic.num.partitions=1
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
mkdir "$old"/{orders,busy,paid,first}
seq 3 >> "$old/orders/0"
echo LogAppendTime > "$old/orders/.config/message.timestamp.type"
echo true > "$old/orders/.config/unclean.leader.election.enable"

check 'the mirror starts' at new mirror start old
check 'records arrive' wait_for 10 holds "$new/orders/0" '1 2 3'
check_equal 'settings in force are copied, but not those of replication' '604800000 LogAppendTime false' \
    "$(cat "$new"/orders/.config/{retention.ms,message.timestamp.type,unclean.leader.election.enable} | xargs)"
check 'the table has the ends' wait_for 10 says new '^orders +0 copying +3 +3 +0 ' old --partitions
echo 1234567ms > "$old/orders/.config/retention.ms"
check 'a changed setting follows' wait_for 15 holds "$new/orders/.config/retention.ms" 1234567
check_error 'a mirror with closed topics stays' 'orders is still a read-only mirror' at new mirror remove old
check_error 'each pattern of a switch must match' 'matches ordrs' at new mirror switch old --topics first,ordrs

# The read is the writer's pace: it ends when the pipe is closed.
exec 6> >(while read -r -t 0.1 || [ $? -gt 128 ]; do echo tick >> "$old/busy/0"; done)
writer=$!
kcat -q -b "${site_address[old]}" -G billing -X auto.offset.reset=earliest -X auto.commit.interval.ms=100 orders > /dev/null 6>&- &
reader=$!
exec 5> "$old/.tx"
echo '{"topic":"paid","payload":"one"}' >&5
check 'a group reads on the source' wait_for 20 holds "$old/.groups/billing/orders/0" 3
check 'a transaction is open' wait_for 10 says new '^paid +0 copying +1 ' old --partitions
at new mirror switch old --timeout 1 2> "$TEST_DIR/reasons"
check_equal 'the switch is refused' 1 $?
for reason in 'busy/0 is still written' 'paid/0 has an open transaction' 'group billing has members'; do
    check "because $reason" grep -q "$reason" "$TEST_DIR/reasons"
done
check 'and has opened nothing' says new ' 0 switched'

"$TOPICFS" mirror switch old -b "${site_address[new]}" 2> "$TEST_DIR/waiting" 5>&- 6>&- &
switcher=$!
check 'another switch waits' wait_for 20 grep -q 'waiting: busy/0' "$TEST_DIR/waiting"
check 'a quiet topic switches meanwhile' at new mirror switch old --topics first
check 'and takes records' append_line "$new/first/0" here
kill $switcher $reader
echo commit >&5
exec 5>&- 6>&-
wait $switcher $reader $writer
# The routine looks for late writes, and runs again only when no order is left.
echo late >> "$old/first/0"
check 'a late write is named' wait_for 30 says new '^trouble: +first/0: 1 late record on the source from offset 0'
check 'the switch that lost its client has not happened' says new ' 1 switched'
rmdir "$new/first"
check 'a switched topic that is deleted is not mirrored again' wait_for 15 says new 'topic first was switched, and is not'

mkdir "$old/fresh" && touch "$old/orders/1"
echo last | tee -a "$old"/{fresh/0,orders/1} > /dev/null
check 'the rest switches' at new mirror switch old
check_equal 'with a topic and a partition of the last moment' 'last last' "$(cat "$new"/{fresh/0,orders/1} | xargs)"
check_equal 'the transaction and the offset' 'one 3' "$(cat "$new"/{paid/0,.groups/billing/orders/0} | xargs)"
check_same 'and every record of the writer' "$old/busy/0" "$new/busy/0"
check 'the topics take records at once' append_line "$new/orders/1" here
check 'the order can be repeated' at new mirror switch old
check_error 'and is final' 'is switched' at new mirror start old

site_stop old
check 'a source that is gone is a note' wait_for 30 says new '^note: +the source cannot be checked'
check_equal 'and no trouble' ok "$(cat "$new/.health")"
at new mirror status --check > /dev/null
check_equal 'but the check for late writes has no evidence' 3 $?
site_start old
mkdir "$old/forgotten"
touch "$old/orders/2" && seq 2 >> "$old/orders/2"
check 'late writes to a new partition are named' wait_for 30 says new '^trouble: +orders/2: 2 late records'
check 'and a late topic' says new '^trouble: +topic forgotten .* not copied before the switch'
site_stop old
site_stop new
site_start new
check 'they are remembered without the source' says new '^trouble: .* 2 late records'
check_error 'and hold up a removal' 'doubt records: the source had 2 late records' at new mirror remove old
check 'the mirror is removed' at new mirror remove old --accept records
check 'and its topics stay open' append_line "$new/orders/0" 4
finish
