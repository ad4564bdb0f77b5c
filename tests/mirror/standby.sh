#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The commands of A SECOND DATACENTRE in topicfs-mirror(7): east is lost, west takes over, and east comes back.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs kcat

# Runs the section's command that begins with $2 on site $1.
follow() {
    local words
    read -ra words < <(sed -n '/^# A SECOND DATACENTRE/,/^# [^A]/s/^    topicfs mirror //p' \
        "$source_root/examples/manual/topicfs-mirror.7.md" | grep "^$2" | tr -d "'")
    check "$1: topicfs mirror ${words[*]}" at "$1" mirror "${words[@]}"
}
agree() { wait_for 30 has_same_records "${site_address[east]}" "${site_address[west]}" orders; }

site_start east
site_start west
echo both | at east produce orders 0
check 'west stands by' at west mirror start east --acls --quotas
check 'and has the records' agree
site_stop west
echo unseen | at east produce orders 0
site_kill east
site_start west

follow west 'switch east'
echo west | at west produce orders 0
site_start east topicfs.trash.anonymous=true
for order in start rewind switch; do follow east "$order west"; done
echo east | at east produce orders 0
check_equal "east goes on behind west's records" 'both west east' "$(at east consume orders 0 | xargs)"
while read -ra words; do
    check "east: topicfs ${words[*]}" "$TOPICFS" "${words[@]}" -b "${site_address[east]}"
done < <(sed -n '/^# A SECOND DATACENTRE/,/^# [^A]/s/^    topicfs set-aside/set-aside/p' "$source_root/examples/manual/topicfs-mirror.7.md")
check_equal 'and gets its own back' 'both west east unseen' "$(at east consume orders 0 | xargs)"
follow west 'start east$'
check 'and has all records' agree

# A share group has taken records that a rewind sets aside.
take() { head -n 1 "$TEST_DIR/$1/mount/.groups/workers/orders/take"; }
check 'west opens its copy' at west mirror switch east
for site in east west; do
    mkdir "$TEST_DIR/$site/mount/.groups/workers"
    echo share > "$TEST_DIR/$site/mount/.groups/workers/.type"
    seq -f "$site%g" 3 | at $site produce orders 0
done
takes() { for _ in $(seq "$2"); do take "$1"; done | tail -n 1; }
check_equal 'the group reads on both sides' 'east3 west1' "$(takes east 7) $(takes west 5)"
for order in start rewind switch; do follow east "$order west"; done
check_equal "after going back it goes on where the source's was" west2 "$(take east)"
finish
