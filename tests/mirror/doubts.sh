#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A planned switch that would leave topics, a setting or schemas behind refuses, until the operator accepts each kind.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/mirror/orders.bash
. "$(dirname "$0")/orders.bash"
cd "$TEST_DIR" || exit 1

# schema MOUNT TOPIC FIELD
schema() {
    echo "{\"type\":\"record\",\"name\":\"$2\",\"fields\":[{\"name\":\"$3\",\"type\":\"long\"}]}" > "$1/.schemas/$2-value/new"
}

mkdir bucket
site_start old
site_start new "topicfs.backup.url=$TEST_DIR/bucket"
old=$TEST_DIR/old/mount new=$TEST_DIR/new/mount
mkdir "$old"/{accounts,visits,shop.eu,shop_us,shop_test}
printf 'ann\t5\n' >> "$old/accounts/.kv/0"
echo 86400000 > "$old/accounts/.config/retention.ms"
schema "$new" payments cents
schema "$old" visits user
echo '{"payload":{"user":7}}' >> "$old/visits/.decoded/0"
for group in till.eu till_us; do mkdir "$old/.groups/$group" && echo 0 > "$old/.groups/$group/visits/0"; done

at new mirror start old --no-schemas --topics 'accounts,visits,shop.*,!shop_test,log-*' --groups 'till.*' > started
check 'a start names a pattern without a topic' grep -q '^doubt topics: the pattern log-\* matches no topic' started
check_equal 'and what only a regular expression would match' 'shop_us' "$(sed -n 's/^doubt topics: topic \(.*\) is left out.*/\1/p' started)"
check 'a record arrives' wait_for 10 test -s "$new/visits/0"
check 'its id has no meaning here, though a schema has that id' grep -q '"error":.*no schema has' "$new/visits/.decoded/0"

echo true > "$new/accounts/.config/remote.storage.enable"
echo compact > "$old/accounts/.config/cleanup.policy"
check_not 'the switch is refused' at new mirror switch old 2> reasons
check 'a tiered copy cannot be compacted' grep -q 'doubt settings: topic accounts .*cleanup.policy=compact' reasons
check_equal 'so it keeps every record' -1 "$(cat "$new/accounts/.config/retention.ms")"
check 'the ids are named' grep -q 'doubt schemas: .* ids' reasons
check 'and a group that is left out' grep -q 'doubt groups: group till_us is left out' reasons
check 'and the way on' grep -q -- '--accept topics,settings,schemas,groups$' reasons
check_error 'each kind must be accepted' 'doubt settings' at new mirror switch old --accept topics,schemas
at new mirror set old --groups '*'

# A consumer without membership. The read is its pace: it ends when the pipe is closed.
seq 1000 >> "$old/shop.eu/0"
offset=0
exec 6> >(while read -r -t 0.1 || [ $? -gt 128 ]; do echo $((++offset)) > "$old/.groups/till.eu/shop.eu/0"; done)
committer=$!
check_error 'a group that still commits holds up the switch' 'group till.eu still commits' \
    at new mirror switch old --topics shop.eu --accept schemas --timeout 5
exec 6>&-
wait $committer
check 'nothing has switched' says new ' 0 switched'
check 'a part of the topics has only its own doubts' append_line "$new/.mirrors/old/.ctl" 'switch visits accept=schemas'
at new mirror switch old --without-source > forced
check_equal 'a switch without the source lists the doubts and goes on' '0 topics topics settings schemas' \
    "$? $(sed -n 's/^accepted \([a-z]*\):.*/\1/p' forced | xargs)"

schema "$new" visits guest
echo '{"payload":{"guest":8}}' >> "$new/visits/.decoded/0"
mkdir "$old/log-late"
check_error 'a topic that only the source has holds up a removal' 'doubt topics: topic log-late' at new mirror remove old
check 'until it is accepted' append_line "$new/.mirrors/old/.ctl" 'remove accept=topics'
check_empty 'the mirror is gone' at new mirror list
check_equal "afterwards too, only the topic's own schemas decode" 'error guest' \
    "$(grep -o 'error\|guest\|cents' "$new/visits/.decoded/0" | xargs)"
finish
