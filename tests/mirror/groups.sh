#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes follow the offsets of a source, leave their own readers alone, and switch only when the offsets are exact.
limit_seconds=240
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"
prepare_python

site_start old
old=${site_address[old]} groups=old/mount/.groups
connect_cluster "topicfs.mirror.dir=$MIRRORS"
here() { "$TOPICFS" files -b "$BOOTSTRAP" cat "${@/#/.groups/}" | xargs; }

for topic in orders invoices private; do
    seq 10 | at old produce $topic 0
    offsets commit "$old" billing $topic 4 'partition time'
done
for group in early rewound deleted other; do offsets commit "$old" $group orders 5; done
offsets commit "$old" beyond orders 99
mkdir $groups/workers
echo share > $groups/workers/.type
echo 20s > $groups/workers/.config/share.record.lock.duration.ms
head -n 1 $groups/workers/orders/take > /dev/null
mirror start old --topics orders,invoices --groups '!other'
check 'offsets are copied, at most up to the local end' wait_for 40 prints '4 5 5 10 1' here {billing,early,deleted,beyond,workers}/orders/0
check_equal 'with their metadata' '4 partition time' "$(offsets show "$BOOTSTRAP" billing orders)"
check 'a share group has its type and settings' wait_for 10 prints 'share 20000' here workers/{.type,.config/share.record.lock.duration.ms}
check_equal 'an excluded group is not copied' -1 "$(offsets show "$BOOTSTRAP" other orders)"

offsets commit "$BOOTSTRAP" early orders 8
echo 2 > $groups/rewound/orders/0
check 'a rewind is followed' wait_for 40 prints 2 here rewound/orders/0
check 'a local reader is named' wait_for 40 status_has 'group early has read further here'

reader_start "$old" billing invoices
obstacle 'a member on the source is named' 'group billing has members on the source that use invoices: till at'
mkfifo hold
offsets pending "$old" flow orders 6 < hold > pending &
pending=$!
exec 7> hold
wait_for 30 grep -q open pending
obstacle 'so is a first offset in an open transaction' 'group flow has offsets in an open transaction' --topics orders
exec 7>&-
wait "$pending"
rmdir $groups/deleted
head -n 1 $groups/workers/orders/take > /dev/null
check 'a topic switches while the group reads another on the source' mirror switch old --topics orders
check_equal 'with the last offsets, and that of the local reader' '6 2 8' "$(here {flow,workers,early}/orders/0)"
check_equal 'a deleted group has none' -1 "$(offsets show "$BOOTSTRAP" deleted orders)"
reader_stop

reader_start "$BOOTSTRAP" billing invoices
echo 7 | tee $groups/billing/{orders,invoices}/0 > /dev/null
obstacle 'a local member of a switching topic is named' 'group billing has members in this cluster'
reader_stop
reader_start "$BOOTSTRAP" billing orders
check 'one of a switched topic is no obstacle' mirror switch old
check_equal 'its group gets the offsets of the rest only' '4 7' "$(here billing/{orders,invoices}/0)"
reader_stop
check_equal 'a member goes on there' '8 9 10' "$(kcat -q -e -b "$BOOTSTRAP" -G billing invoices | xargs)"
disconnect_cluster
