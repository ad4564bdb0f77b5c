#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes follow the offsets of a source, leave their own readers alone, and switch only when the offsets are exact.
limit_seconds=240
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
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
for group in workers eager redone; do
    mkdir $groups/$group
    make_plain_queue $groups/$group
    head -n 1 $groups/$group/orders/take > /dev/null
done
echo 20s > $groups/workers/.config/share.record.lock.duration.ms
mirror start old --topics orders,invoices --groups '!other'
check 'offsets are copied, at most up to the local end' wait_for 40 prints '4 5 5 5 10 1 1 1' here {billing,early,rewound,deleted,beyond,workers,eager,redone}/orders/0
check_equal 'with their metadata' '4 partition time' "$(offsets show "$BOOTSTRAP" billing orders)"
check 'a share group has its type and settings' wait_for 10 prints 'share 20000' here workers/{.type,.config/share.record.lock.duration.ms}
check_equal 'an excluded group is not copied' -1 "$(offsets show "$BOOTSTRAP" other orders)"

offsets commit "$BOOTSTRAP" early orders 8
mount_remote near "$BOOTSTRAP" -o write
check_equal 'a share group can read the copy' 2 "$(head -n 1 near/.groups/eager/orders/take)"
unmount_remote near
echo 0 | tee $groups/{rewound,redone}/orders/0 > /dev/null
check 'a rewind is followed' wait_for 40 prints '0 0' here {rewound,redone}/orders/0
check 'a local reader is named' wait_for 40 status_has 'group early has read further here'

reader_start "$old" billing invoices
obstacle 'a member on the source is named' 'group billing has members on the source that use invoices: till at'
mkfifo hold
offsets pending "$old" flow orders 6 < hold > opened &
pending=$!
exec 7> hold
wait_for 30 grep -qs open opened
obstacle 'so is a first offset in an open transaction' 'group flow has offsets in an open transaction' --topics orders
exec 7>&-
wait "$pending"
rmdir $groups/deleted
head -n 1 $groups/workers/orders/take > /dev/null
check 'a topic switches while the group reads another on the source' mirror switch old --topics orders
check_equal 'with the last offsets, and those of the local readers' '6 2 8 2' "$(here {flow,workers,early,eager}/orders/0)"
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
