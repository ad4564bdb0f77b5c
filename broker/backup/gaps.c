/* SPDX-License-Identifier: Apache-2.0 */
/* The note is a row of times, two for each gap. */
#include "backup/gaps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct gaps gaps_of(const struct catalog *catalog)
{
    const char *text = catalog_note_find(catalog, catalog_cluster_note(NOTE_GAPS));
    struct gaps gaps = {0};
    for (char *end; text != NULL && gaps.count < GAPS_MAX; text = end) {
        struct gap gap = {.after_ms = strtoll(text, &end, 10)};
        gap.before_ms = strtoll(end, &end, 10);
        if (gap.before_ms <= 0)
            break;
        gaps.each[gaps.count++] = gap;
    }
    return gaps;
}

void gaps_write(const struct gaps *gaps, char ret_text[GAPS_NOTE_BYTES])
{
    size_t size = 0;
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < gaps->count; i++)
        size += (size_t)snprintf(ret_text + size, GAPS_NOTE_BYTES - size, "%s%lld %lld",
                                 i > 0 ? " " : "", (long long)gaps->each[i].after_ms,
                                 (long long)gaps->each[i].before_ms);
}

void gaps_add(struct gaps *gaps, struct gap gap)
{
    if (gaps->count > 0 && gaps->each[gaps->count - 1].after_ms == gap.after_ms)
        gaps->count--;
    if (gaps->count == GAPS_MAX)
        memmove(gaps->each, gaps->each + 1, --gaps->count * sizeof gap);
    gaps->each[gaps->count++] = gap;
}

static bool gap_has(const struct gap *gap, int64_t time_ms)
{
    return gap->after_ms < time_ms && time_ms < gap->before_ms;
}

bool gaps_have(const struct gaps *gaps, int64_t time_ms)
{
    for (uint32_t i = 0; i < gaps->count; i++)
        if (gap_has(&gaps->each[i], time_ms))
            return true;
    return false;
}

void gaps_pass(struct gaps *gaps, int64_t time_ms)
{
    for (uint32_t i = 0; i < gaps->count; i++)
        if (gap_has(&gaps->each[i], time_ms))
            gaps->each[i].after_ms = time_ms;
}
