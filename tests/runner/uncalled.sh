#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The product has no function that only tests call, apart from those of tests/uncalled.exempt.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

uncalled=$source_root/tests/uncalled.py
cd "$source_root" || exit
check_empty 'the product calls each of its functions' "$uncalled"

cd "$TEST_DIR" && mkdir broker tests || exit
cat > broker/roll.h << 'SOURCE'
/* Nothing calls roll(). */
struct roll;
int roll(struct roll *state);

static inline int step(void)
{
    return 1;
}
SOURCE
cat > broker/roll.c << 'SOURCE'
int roll(struct roll *state)
{
    return state->roll + step() + puts("roll");
}

void probe(void)
{
}
SOURCE
echo 'int test(void) { return roll(0); }' > tests/roll_test.c
echo 'probe step # roll' > tests/uncalled.exempt
check_equal 'a function that only a test calls is named, and so is a needless exemption' \
    "broker/roll.c:1: the product never calls roll: delete it, or move it into the tests
tests/uncalled.exempt: step needs no exemption" "$("$uncalled")"
finish
