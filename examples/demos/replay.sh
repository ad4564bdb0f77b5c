#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sends a consumer group back: to the beginning, then by one hour.
set -e && cd "${1:-/mnt/kafka}"

mkdir payments .groups/audit-demo
echo "{\"ts\":$(date -d '2 hours ago' +%s000),\"payload\":\"two hours old\"}" >> payments/.json/0
echo "new" >> payments/0
echo start > .groups/audit-demo/payments/all
kcat -b localhost -G audit-demo -e -q payments
echo "once more, the last hour:"
echo @-1h > .groups/audit-demo/payments/all
kcat -b localhost -G audit-demo -e -q payments
rmdir .groups/audit-demo payments

# It prints:
# two hours old
# new
# once more, the last hour:
# new
