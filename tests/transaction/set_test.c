/* SPDX-License-Identifier: Apache-2.0 */
/* Sets of partitions: sorted, each once, with their own names. */
#include "tests/test.h"
#include "transaction/state.h"
#include "transaction/transaction_fixture.h"

TEST(sets_grow_and_hold_each_once)
{
    char name[] = "orders";
    const struct transaction_partition first[] = {{slice_of(name), 2}, {slice_of("b"), 0}};
    const struct transaction_partition more[] = {
        {slice_of("order"), 7}, {slice_of("orders"), 2}, {slice_of("b"), 1}, {slice_of("b"), 1}};
    struct transaction_set *small = transaction_set_with(NULL, first, 2);
    assert_non_null(small);
    struct transaction_set *large = transaction_set_with(small, more, 4);
    assert_non_null(large);
    name[0] = '?'; /* Whoever asked is gone. */
    memory_free(small);
    assert_int_equal(large->count, 4);
    for (uint32_t i = 0; i < 4; i++)
        assert_true(transaction_set_has(large, &more[i]));
    const struct transaction_partition others[] = {
        {slice_of("orders"), 3}, {slice_of("c"), 0}, {SLICE_EMPTY, 0}};
    for (uint32_t i = 0; i < 3; i++) {
        assert_false(transaction_set_has(large, &others[i]));
        assert_false(transaction_set_has(NULL, &others[i]));
    }
    memory_free(large);
}
