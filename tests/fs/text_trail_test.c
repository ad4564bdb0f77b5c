/* SPDX-License-Identifier: Apache-2.0 */
/* A trail has the last bytes that were added, whatever pieces they came in. */
#include "fs/kinds/records/text_trail.h"
#include "tests/test.h"

static uint8_t file[10 * TEXT_TRAIL_BYTES], out[2 * TEXT_TRAIL_BYTES];

TEST(the_last_bytes_are_kept)
{
    struct text_trail trail = {0};
    for (size_t i = 0; i < sizeof file; i++)
        file[i] = (uint8_t)(i % 251);
    for (size_t end = 0, size = 1; end + size <= sizeof file; size += size / 2 + 1) {
        text_trail_add(&trail, end, file + end, size);
        end += size;
        size_t kept = end < TEXT_TRAIL_BYTES ? end : TEXT_TRAIL_BYTES;
        assert_int_equal(text_trail_copy(&trail, end - kept, out, sizeof out), kept);
        assert_memory_equal(out, file + end - kept, kept);
        assert_int_equal(text_trail_copy(&trail, end - kept - 1, out, sizeof out), 0);
        assert_int_equal(text_trail_copy(&trail, end, out, sizeof out), 0);
    }
    text_trail_done(&trail);
}

TEST(a_jump_forgets_them)
{
    struct text_trail trail = {0};
    text_trail_add(&trail, 0, file, 100);
    text_trail_add(&trail, 101, file, 100);
    assert_int_equal(text_trail_copy(&trail, 99, out, 5), 0);
    assert_int_equal(text_trail_copy(&trail, 101, out, 5), 5);
    text_trail_done(&trail);
}
