#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# After a common mistake the last line of .errors is new, and names the cause and the way on. Probes add no line.
. "$(dirname "$0")/../harness.sh"
needs jq python3

start_node offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
cd "$MOUNT" || exit 1
mkdir plain table .groups/crew
echo compact > table/.config/cleanup.policy
printf 'k\tv\n' >> plain/.kv/0
failures() { grep -v event= .errors; }

while IFS='|' read -r pattern command; do
    before=$(failures | wc -l)
    timeout 60 bash -c "$command" > /dev/null 2>&1 < /dev/null && fail "$command is refused"
    reason=$(failures | tail -n "+$((before + 1))" | tail -n 1 | cut -f 5)
    check "$command: $reason" grep -qE "$pattern" <<< "$reason"
done << 'END'
no such topic.*mkdir|echo x >> missing/0
no such topic|cat missing/0
no such topic|rmdir missing
no such group.*mkdir|head -n 1 .groups/missing/plain/take
no such group|echo 0 > .groups/missing/plain/0
no such topic|echo 0 > .groups/crew/missing/0
mean \.lag|cat .groups/crew/lag
mean \.health|cat health
\.all|echo x >> plain/all
mean \.all@-5|python3 -c 'open("plain/all@-5")'
mean \.json|echo {} >> plain/json/0
mean all|cat plain/.json/.all
before the view|cat plain/.json/.follow/0
lists its partitions|cat plain/7
no such setting|cat plain/.config/retention
retention|echo 7d > plain/.config/retention
NAME@TIME|cat .trash/plain/0
zone|cat plain/0@2026-08-23T10:00:00
zone|cat plain/.all@2026-08-23T10:00:00
T10:00:00Z|echo @2026-08-23T10:00:00 > .groups/crew/plain/0
use cat|tail -f plain/.follow/0
use cat|tail -n 5 plain/.follow/.json/all@start
without a key|echo '{"topic":"table","payload":"x"}' > .tx
abort.*no partition 3|{ echo '{"topic":"plain","partition":3,"payload":"x"}'; echo commit; } > .tx
no such topic|echo '{"group":"crew","topic":"missing"}' > .tx
\.kv|echo x >> table/0
need a key|seq 5000 | jq -c '{payload: tostring}' >> table/.json/0
tojson|seq 5000 | jq -c '{payload: .}' >> table/.json/0
jq -c|jq -n '{payload: "x"}' >> plain/.json/0
>>|echo x > plain/0
\.trash|mv plain renamed
END

check_equal 'tail reads a followed range, which ends' v "$(timeout 20 tail plain/.follow/0@0:1)"

before=$(failures)
for name in missing .git HEAD errors plain/.git plain/1 plain/.json/.hidden .groups/missing; do
    check_not "$name is probed" python3 -c 'import os, sys; sys.exit(not os.path.exists(sys.argv[1]))' "$name"
done
mkdir health .groups/new && touch plain/1 && echo 0 > .groups/new/plain/0
check_equal 'probes and new names add no line' "$before" "$(failures)"

for time in "$(TZ=IST-5:30 date -Is -d @1772618400)" "$(TZ=EST5 date --rfc-3339=ns -d @1772618400)"; do
    check "ts takes $time" append_line health/.json/0 "{\"ts\":\"$time\",\"payload\":\"x\"}"
    check_equal 'and so do selectors' 1772618400000 "$(jq .ts health/.json/{0,all}"@$time" | uniq)"
    check 'and offsets' append_line .groups/new/health/0 "@$time"
done
cd / || exit 1
stop_node
finish
