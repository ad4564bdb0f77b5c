/* SPDX-License-Identifier: Apache-2.0 */
/* The sizes that a writer was told: none is missed, and few positions count beside them. */
#include "fs/kinds/records/told_ends.h"

#include "tests/test.h"

TEST(few_sizes_are_exact)
{
    struct told_ends ends = {0};
    for (uint64_t i = 0; i < TOLD_RANGES_MAX; i++)
        assert_true(told_ends_add(&ends, i * 3 % TOLD_RANGES_MAX * 10));
    assert_true(!told_ends_add(&ends, 30));
    for (uint64_t position = 0; position < 200; position++)
        assert_true(told_ends_have(&ends, position) ==
                    (position % 10 == 0 && position / 10 < TOLD_RANGES_MAX));
}

TEST(many_sizes_are_all_kept)
{
    enum { COUNT = 1000, FIRST = 1000000 };
    struct told_ends ends = {0};
    assert_true(told_ends_add(&ends, 5));
    for (uint64_t i = 0; i < COUNT; i++)
        (void)told_ends_add(&ends, FIRST + i * 7 % COUNT * 10);
    assert_true(ends.count == TOLD_RANGES_MAX);
    for (uint64_t i = 0; i < COUNT; i++)
        assert_true(told_ends_have(&ends, FIRST + i * 10));
    assert_true(told_ends_have(&ends, 5) && !told_ends_have(&ends, 6));
    assert_true(!told_ends_have(&ends, FIRST - 1) && !told_ends_have(&ends, FIRST + COUNT * 10));

    assert_true(told_ends_forget_below(&ends, FIRST + 500));
    assert_true(!told_ends_forget_below(&ends, FIRST + 500));
    assert_true(!told_ends_have(&ends, 5) && !told_ends_have(&ends, FIRST + 490));
    assert_true(told_ends_have(&ends, FIRST + 500) && told_ends_have(&ends, FIRST + 510));
    assert_true(told_ends_forget_below(&ends, UINT64_MAX) && ends.count == 0);
}
