#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The simulator catches each bug of planted_SCENARIO/*.patch, with a seed that passes without the bug: planted.sh SCENARIO
# A bug that seeds seldom show names a unit test instead, in the lines "Test: PROGRAM" and "Fails: CASE".
limit_seconds=900
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/planting.bash"

SEEDS_MAX=4000
scenario=${1:?name a scenario of scenarios.txt}
read -r _ program first _ < <(grep "^$scenario " "$source_root/tests/sim/scenarios.txt")

# Succeeds when one of $2 seeds from $1 on breaks a promise or an assertion, and sets $seed. A timeout shows nothing.
seeds_show() {
    timeout 300 "$name/program" --seed "$1" --count "$2" > "$name/output" 2>&1
    case $? in 0 | 124) return 1 ;; esac
    seed=$(grep -o '^seed [0-9]*' "$name/output" | tail -n 1 | cut -d ' ' -f 2)
    [ -n "$seed" ]
}

# A change to the simulator or the product gives a seed another course. Then the search begins anew.
catches() {
    local known
    known=$(sed -n 's/^Seed \([0-9]*\) shows it\.$/\1/p' "$patch")
    if [ -z "$known" ] || ! seeds_show "$known" 1; then
        seeds_show "$first" "$SEEDS_MAX" || return
        echo "  To save the search, write into $patch: Seed $seed shows it."
    fi
    echo "  $(grep -h -m 1 'BROKEN\|ssert\|belief' "$name/output")"
    "tests/sim/$program" --seed "$seed" > "$name/without" 2>&1 || { echo "seed $seed fails without the bug too" && return 1; }
}

unit_test_catches() {
    timeout 300 "$name/program" > "$name/output" 2>&1
    # A long error is cut off without its newline, so the verdict may not begin its line.
    grep -o "\\[  FAILED  ] $(sed -n 's/^Fails: //p' "$patch")\$" "$name/output" | head -n 1 | grep . || return
    "$unit_test" > "$name/without" 2>&1 || { echo "$unit_test fails without the bug too" && return 1; }
}

for patch in "$source_root/tests/sim/planted_$scenario"/*.patch; do
    bug=$(basename "$patch" .patch)
    name=$TEST_DIR/$bug
    unit_test=$(sed -n 's/^Test: //p' "$patch")
    if plant "$patch" "${unit_test:-tests/sim/$program}" "$name/program"; then
        check "$bug is caught" "${unit_test:+unit_test_}catches"
    else
        fail "$bug: the patch applies and builds"
    fi
    rm -f "$name/program"
done
finish
