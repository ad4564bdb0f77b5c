/* SPDX-License-Identifier: Apache-2.0 */
/* When a shortage begins and ends. A whole node is short in tests/node/shortage.sh. */
#include "base/shortage.h"
#include "tests/test.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

TEST(a_shortage_lasts_until_a_while_after_the_last_refusal)
{
    struct shortage_watch shortages[SHORTAGE_KINDS] = {0};
    const struct shortage_watch *memory = &shortages[SHORTAGE_MEMORY];
    shortage_note(ENOENT);
    shortage_look(shortages, 0, 500);
    assert_false(memory->lasts);
    for (int64_t now_ms = 1; now_ms <= 2; now_ms++) {
        shortage_note(ENOMEM);
        shortage_look(shortages, now_ms, 500 + now_ms);
    }
    assert_false(shortages[SHORTAGE_DESCRIPTORS].lasts);
    shortage_look(shortages, 1 + SHORTAGE_OVER_MS, 0);
    assert_true(memory->lasts);
    assert_int_equal(memory->since_ms, 501);
    shortage_look(shortages, 2 + SHORTAGE_OVER_MS, 0);
    assert_false(memory->lasts);
}
