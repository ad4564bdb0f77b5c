#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The seeds that scenarios.txt lists for one scenario of the simulator break no promise: seeds.sh SCENARIO
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
: "${TOPICFS:=$here/../../build/broker/daemon/topicfs}"
read -r _ program first count reach < <(grep "^${1:?name a scenario of scenarios.txt} " "$here/scenarios.txt")
[ -n "$reach" ] || { echo "not ok - scenarios.txt has no scenario $1" && exit 1; }
export SIMULATE=${TOPICFS%/broker/daemon/topicfs}/tests/sim/$program
if [ "$reach" -gt 0 ]; then
    words="$reach seeds from $first meet every situation, and break no promise"
    "$SIMULATE" --seed "$first" --count "$reach" --reach 2>&1 | tail -n 40 || { echo "not ok - $words" && exit 1; }
    echo "ok - $words"
fi
exec "$here/run_seeds.sh" $((first + reach)) $((count - reach))
