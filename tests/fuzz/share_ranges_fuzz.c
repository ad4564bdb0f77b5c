/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: writes of share state, merged as ranges and compared with a plain array.
 * Each four bytes are a range: first offset, length, delivery count, state. A length of 255 ends a
 * write instead, and its first byte is the new start offset. The last two bytes also choose the
 * wait. */
#include "base/assertion.h"
#include "share/state_ranges.h"

enum { OFFSETS = 512, WRITE_RANGES_MAX = 64, END_OF_WRITE = 255 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Above 0, and in the order in which one range wins over another. */
static int rank(const struct state_range *range)
{
    return (1 + range->delivery_count * 256 + range->delivery_state) * 16 -
           (int)range->due_timestamp * 4 - range->wait_ms;
}

static void compare(const struct state_ranges *ranges, const int *ranks, int64_t start)
{
    int64_t at = start;
    for (size_t i = 0; i < ranges->count; i++) {
        const struct state_range *range = &ranges->each[i];
        ASSERT(state_range_is_valid(range) && range->first >= at);
        ASSERT(i == 0 || range->first > at || rank(range) != rank(range - 1));
        for (; at <= range->last; at++)
            ASSERT(ranks[at] == (at < range->first ? 0 : rank(range)));
    }
    for (; at < OFFSETS; at++)
        ASSERT(ranks[at] == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct state_ranges stored = {0};
    struct state_range added[WRITE_RANGES_MAX];
    int ranks[OFFSETS] = {0};
    size_t count = 0;
    int64_t start = 0;
    for (; size >= 4; data += 4, size -= 4) {
        if (data[1] != END_OF_WRITE) {
            struct state_range *range = &added[count++];
            *range = (struct state_range){
                data[0],      data[0] + data[1], (int16_t)(data[2] % 4), (int8_t)(data[3] % 5),
                data[2] / 64, data[3] / 64};
            for (int64_t at = range->first; at <= range->last; at++)
                ranks[at] = ranks[at] > rank(range) ? ranks[at] : rank(range);
        } else if (data[0] > start) {
            start = data[0];
        }
        if (data[1] != END_OF_WRITE && count < WRITE_RANGES_MAX && size >= 8)
            continue;
        struct state_ranges merged;
        enum error error = state_ranges_merge(&stored, added, count, start, &merged);
        ASSERT(error == ERROR_NONE);
        state_ranges_done(&stored);
        stored = merged;
        count = 0;
        compare(&stored, ranks, start);
    }
    state_ranges_done(&stored);
    return 0;
}
