/* SPDX-License-Identifier: Apache-2.0 */
/* Which side of a recovery a node is on, and a lineage's bytes. */
#include "replicate/core/lineage.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

static const struct uuid kept = {{11}}, lost = {{22}};
static const struct lineage founded = {.count = 0};
static const struct lineage first = {
    .id = {{1}}, .count = 1, .survivor_count = 2, .survivors = {{{33}}, {{11}}}};
static const struct lineage apart = {
    .id = {{2}}, .count = 1, .survivor_count = 1, .survivors = {{{11}}}};
static const struct lineage second = {
    .id = {{3}}, .parent = {{1}}, .count = 2, .survivor_count = 1, .survivors = {{{11}}}};

TEST(only_a_survivor_of_the_same_parent_follows)
{
    assert_int_equal(lineage_judge(&founded, &kept, &founded), LINEAGE_SAME);
    assert_int_equal(lineage_judge(&founded, &kept, &first), LINEAGE_SURVIVOR);
    assert_int_equal(lineage_judge(&founded, &lost, &first), LINEAGE_GIVEN_UP);
    assert_int_equal(lineage_judge(&first, &kept, &founded), LINEAGE_AHEAD);
    assert_int_equal(lineage_judge(&apart, &kept, &first), LINEAGE_APART);
    assert_int_equal(lineage_judge(&first, &kept, &second), LINEAGE_SURVIVOR);
    assert_int_equal(lineage_judge(&apart, &kept, &second), LINEAGE_GIVEN_UP);
}

TEST(bytes_of_any_size_are_read_or_refused)
{
    static uint8_t bytes[LINEAGE_BYTES_MAX + UUID_BYTES];
    struct lineage read;
    assert_int_equal(lineage_encode(&founded, bytes).size, 0);
    assert_true(lineage_decode(lineage_encode(&first, bytes), &read));
    assert_memory_equal(&read, &first, sizeof read);
    for (size_t size = 1; size <= sizeof bytes; size++) {
        bool whole = size > LINEAGE_HEADER_BYTES && size <= LINEAGE_BYTES_MAX &&
                     (size - LINEAGE_HEADER_BYTES) % UUID_BYTES == 0;
        assert_int_equal(lineage_decode(slice_from(bytes, size), &read), whole);
    }
    bytes[2 * UUID_BYTES] = 0x80; /* A negative count. */
    assert_false(lineage_decode(slice_from(bytes, LINEAGE_BYTES_MAX), &read));
}
