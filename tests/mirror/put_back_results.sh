#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Putting back returns the input of an exactly-once job, and never doubles its results unasked.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/put_back.bash"

# Orders come in transactions too, but those commit no offsets.
order() { { printf '{"topic":"orders","payload":"%s"}\n' "${@:2}"; echo commit; } > "${!1}/.tx"; }

# job SITE: makes an invoice of each new order, in one transaction.
job() {
    kcat -C -q -e -b "${site_address[$1]}" -t orders -p 0 -o "$(cat "${!1}/.groups/billing/orders/0")" -f '%o %s\n' | awk '
        { printf "{\"topic\":\"invoices\",\"payload\":\"%s\"}\n", $2; offset = $1 + 1 }
        END { printf "{\"group\":\"billing\",\"topic\":\"orders\",\"partition\":0,\"offset\":%d}\ncommit\n", offset }' > "${!1}/.tx"
}

for site in east west; do site_start $site "${settings[@]}"; done
mkdir "$east"/{orders,invoices,.groups/billing}
order east 1 2
echo 0 > "$east/.groups/billing/orders/0"
job east
check 'west stands by' at west mirror start east
check "and gets the job's offset" wait_for 30 grep -qsx 2 "$west/.groups/billing/orders/0"
check 'then it falls behind' at west mirror pause east
order east 3 4
job east
order east 5
fail_over
order west 6
job west
go_back

check 'the list' tell aside list
check 'counts the results' grep -q '^invoices/0: .* 2 missing; 2 made by a job$' "$said"
check 'and takes no order for one' grep -q '^orders/0: .* 3 missing$' "$said"
for what in --all invoices; do
    check_error "restore $what has a doubt" 'doubt results: invoices/0 has 2 results of group billing, which reads orders' aside restore $what
done
check_equal 'and changes nothing' '1 2 6, 1 2 6' "$(values east orders), $(values east invoices)"
for run in first second; do
    check "the $run restore that accepts it" aside restore --all --accept results
    check_equal 'gives only the input' '1 2 6 3 4 5, 1 2 6' "$(values east orders), $(values east invoices)"
done
job east
check_equal 'each order has one invoice' '1 2 6 3 4 5' "$(values east invoices)"
check_error 'discard names the results' 'doubt results: ' aside discard --all

cp -a "$TEST_DIR/east/data/set-aside" "$TEST_DIR/kept"
check 'and needs no more than their kind' aside discard --all --accept results
cp -aT "$TEST_DIR/kept" "$TEST_DIR/east/data/set-aside"
check 'another topic takes results without a doubt' aside restore invoices --into found
check_equal 'all of them' '3 4' "$(values east found)"
check 'their own does when asked' aside restore invoices --include results
check_equal 'behind the others' '1 2 6 3 4 5 3 4' "$(values east invoices)"
finish
