/* SPDX-License-Identifier: Apache-2.0 */
/* A small sorted array. */
#include "fs/kinds/tables/tags.h"

#include "base/memory.h"
#include "base/search.h"

int tag_compare(const void *one, const void *other)
{
    const struct schema_tag *a = one, *b = other;
    if (claim_is_doubtful(a) != claim_is_doubtful(b))
        return claim_is_doubtful(a) ? 1 : -1;
    if (a->id == b->id || a->id == 0 || b->id == 0)
        return memcmp(&a->guid, &b->guid, sizeof a->guid);
    return (a->id > b->id) - (a->id < b->id);
}

enum error used_tags_add(struct used_tags *tags, const struct schema_tag *tag, int64_t offset)
{
    uint32_t at = lower_bound(i, 0, tags->count, tag_compare(tag, &tags->each[i]) > 0);
    if (at < tags->count && tag_compare(tag, &tags->each[at]) == 0) {
        tags->each[at].last_offset = offset;
        return ERROR_NONE;
    }
    if (at == USED_TAGS_MAX)
        return ERROR_NONE;
    if (tags->count < USED_TAGS_MAX) {
        struct used_tag *more = memory_resize(tags->each, (tags->count + 1) * sizeof *more);
        if (more == NULL)
            return ERROR_OUT_OF_MEMORY;
        tags->each = more;
        tags->count++;
    }
    memmove(&tags->each[at + 1], &tags->each[at], (tags->count - 1 - at) * sizeof *tags->each);
    tags->each[at] = (struct used_tag){.tag = *tag, .last_offset = offset};
    return ERROR_NONE;
}

void used_tags_trim(struct used_tags *tags, int64_t offset)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < tags->count; i++)
        if (tags->each[i].last_offset >= offset)
            tags->each[kept++] = tags->each[i];
    tags->count = kept;
}
