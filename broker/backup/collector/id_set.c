/* SPDX-License-Identifier: Apache-2.0 */
/* Open addressing. A bucket may hold millions of objects, too many for an allocation each. */
#include "backup/collector/id_set.h"

#include "base/crc32c.h"
#include "base/memory.h"

enum { CAPACITY_FIRST = 64 };

/* The slot that holds the id, or the free one where it belongs. */
static struct uuid *slot_of(const struct id_set *set, const struct uuid *id)
{
    size_t at = crc32c(0, id->bytes, UUID_BYTES);
    for (;; at++) {
        struct uuid *slot = &set->slots[at & (set->capacity - 1)];
        if (uuid_is_zero(slot) || uuid_equals(slot, id))
            return slot;
    }
}

bool id_set_has(const struct id_set *set, const struct uuid *id)
{
    if (uuid_is_zero(id))
        return set->has_zero;
    return set->count > 0 && !uuid_is_zero(slot_of(set, id));
}

static enum error grow(struct id_set *set)
{
    struct id_set larger = *set;
    larger.capacity = set->capacity == 0 ? CAPACITY_FIRST : 2 * set->capacity;
    larger.slots = memory_allocate_array(larger.capacity, sizeof *larger.slots);
    if (larger.slots == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < set->capacity; i++)
        if (!uuid_is_zero(&set->slots[i]))
            *slot_of(&larger, &set->slots[i]) = set->slots[i];
    memory_free(set->slots);
    *set = larger;
    return ERROR_NONE;
}

enum error id_set_add(struct id_set *set, const struct uuid *id)
{
    set->has_zero = set->has_zero || uuid_is_zero(id);
    if (id_set_has(set, id))
        return ERROR_NONE;
    if (set->count >= set->capacity / 2 && grow(set) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    *slot_of(set, id) = *id;
    set->count++;
    return ERROR_NONE;
}

void id_set_done(struct id_set *set)
{
    memory_free(set->slots);
    *set = (struct id_set){0};
}
