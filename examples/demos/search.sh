#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Searches topics: how many errors, what happened to an order, the last error. Without -a, grep hides matches after binary data.
set -e && cd "${1:-/mnt/kafka}"

mkdir shop bank
printf '%s\n' "order-42 placed" "ERROR no stock for order-41" "order-42 sent" >> shop/0
printf '%s\n' "ERROR card refused" "order-42 paid" "ERROR bank is closed" >> bank/0
grep -a -c ERROR {shop,bank}/0
grep -a order-42 {shop,bank}/[0-9]*
tac bank/0 | grep -a -m 1 ERROR
rmdir shop bank

# It prints:
# shop/0:1
# bank/0:2
# shop/0:order-42 placed
# shop/0:order-42 sent
# bank/0:order-42 paid
# ERROR bank is closed
