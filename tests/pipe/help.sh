#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The five examples of topicfs pipe --help work as they are printed.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic customers
echo compact > "$MOUNT/customers/.config/cleanup.policy"
printf '7\t{"name":"Ann"}\n' >> "$MOUNT/customers/.kv/0"
topic orders
printf '{"shop":"north","customer":7,"state":"%s","at":"2026-%s","total":%s}\n' \
    paid 03-29T22:00:00Z 1 open 03-29T12:00:00Z 2 paid 03-28T23:00:00Z 4 paid '03-29 23:59' 8 >> "$MOUNT/orders/0"

mapfile -t examples < <("$TOPICFS" pipe --help | sed -e :join -e '/\\$/{N;s/\\\n//;b join}' | sed -n 's/^  topicfs pipe /pipe /p')
check_equal 'there are five' 5 "${#examples[@]}"
for example in "${examples[@]:0:4}"; do check "$example" eval "$example"; done
check_equal 'a filter' '1 4 8' "$(jq .total "$MOUNT/paid/0" | xargs)"
check_equal 'a sum by local day' '2026-03-29=12 2026-03-30=1' "$(jq -r '"\(.start[:10])=\(.sum)"' "$MOUNT/daily/0" | xargs)"
check_equal 'running counts' '{"count":4}' "$(cat "$MOUNT/counts/.keys/north")"
check_equal 'a look-up' 'Ann Ann Ann Ann' "$(jq .name "$MOUNT/named/0" | xargs)"
check_equal 'a dry run' '1 2 4 8' "$(eval "${examples[4]}" | jq .total | xargs)"
finish
