/* SPDX-License-Identifier: Apache-2.0 */
/* Open addressing with linear probing. */
#include "commands/pipe/key_table.h"

#include "base/memory.h"

enum { CAPACITY_MIN = 16, MALLOC_OVERHEAD_BYTES = 16 };

struct entry {
    uint32_t key_size, value_size;
    bool is_null;
    uint8_t bytes[];
};

struct key_slot {
    uint64_t hash;
    struct entry *entry; /* NULL: the slot is free. */
};

static uint64_t hash_of(const struct key_table *table, struct slice key)
{
    uint64_t hash = table->seed;
    for (size_t i = 0; i < key.size; i++) {
        hash = (hash ^ key.data[i]) * UINT64_C(0x9e3779b97f4a7c15);
        hash ^= hash >> 32;
    }
    return hash;
}

static struct slice key_of(const struct entry *entry)
{
    return slice_from(entry->bytes, entry->key_size);
}

static struct slice value_of(const struct entry *entry)
{
    return entry->is_null ? SLICE_NULL
                          : slice_from(entry->bytes + entry->key_size, entry->value_size);
}

static size_t cost_of(const struct entry *entry)
{
    return entry == NULL
               ? 0
               : MALLOC_OVERHEAD_BYTES + sizeof *entry + entry->key_size + entry->value_size;
}

/* The key's slot, or the free one that it would get. */
static struct key_slot *slot_find(const struct key_table *table, struct slice key, uint64_t hash)
{
    for (size_t at = hash;; at++) {
        struct key_slot *slot = &table->slots[at & (table->capacity - 1)];
        if (slot->entry == NULL || (slot->hash == hash && slice_equals(key_of(slot->entry), key)))
            return slot;
    }
}

static bool grow(struct key_table *table)
{
    size_t capacity = table->capacity == 0 ? CAPACITY_MIN : table->capacity * 2;
    struct key_slot *slots = memory_allocate_array(capacity, sizeof *slots);
    if (slots == NULL)
        return false;
    for (size_t i = 0; i < table->capacity; i++) {
        size_t at = table->slots[i].hash;
        if (table->slots[i].entry == NULL)
            continue;
        while (slots[at & (capacity - 1)].entry != NULL)
            at++;
        slots[at & (capacity - 1)] = table->slots[i];
    }
    memory_free(table->slots);
    table->bytes += (capacity - table->capacity) * sizeof *slots;
    table->slots = slots;
    table->capacity = capacity;
    return true;
}

bool key_table_find(const struct key_table *table, struct slice key, struct slice *ret_value)
{
    const struct entry *entry =
        table->count == 0 ? NULL : slot_find(table, key, hash_of(table, key))->entry;
    *ret_value = entry == NULL ? SLICE_NULL : value_of(entry);
    return entry != NULL;
}

enum error key_table_put(struct key_table *table, struct slice key, struct slice value)
{
    if (table->count >= table->capacity / 4 * 3 && !grow(table))
        return ERROR_OUT_OF_MEMORY;
    uint64_t hash = hash_of(table, key);
    struct key_slot *slot = slot_find(table, key, hash);
    size_t former_cost = cost_of(slot->entry);
    struct entry *entry = slot->entry;
    if (entry == NULL || entry->value_size != value.size)
        entry = memory_resize(entry, sizeof *entry + key.size + value.size);
    if (entry == NULL)
        return ERROR_OUT_OF_MEMORY;
    *entry = (struct entry){(uint32_t)key.size, (uint32_t)value.size, slice_is_null(value)};
    memcpy(entry->bytes, key.data, key.size);
    if (value.size > 0)
        memcpy(entry->bytes + key.size, value.data, value.size);
    table->count += former_cost == 0;
    table->bytes = table->bytes + cost_of(entry) - former_cost;
    *slot = (struct key_slot){hash, entry};
    return ERROR_NONE;
}

void key_table_remove(struct key_table *table, struct slice key)
{
    struct key_slot *slot = table->count == 0 ? NULL : slot_find(table, key, hash_of(table, key));
    if (slot == NULL || slot->entry == NULL)
        return;
    table->count--;
    table->bytes -= cost_of(slot->entry);
    memory_free(slot->entry);
    /* An entry moves into the hole if its probe has passed there. */
    size_t mask = table->capacity - 1, hole = (size_t)(slot - table->slots);
    for (size_t at = (hole + 1) & mask; table->slots[at].entry != NULL; at = (at + 1) & mask) {
        if (((at - table->slots[at].hash) & mask) >= ((at - hole) & mask)) {
            table->slots[hole] = table->slots[at];
            hole = at;
        }
    }
    table->slots[hole].entry = NULL;
}

bool key_table_next(const struct key_table *table, size_t *position, struct slice *ret_key,
                    struct slice *ret_value)
{
    while (*position < table->capacity) {
        const struct entry *entry = table->slots[(*position)++].entry;
        if (entry != NULL) {
            *ret_key = key_of(entry);
            *ret_value = value_of(entry);
            return true;
        }
    }
    return false;
}

void key_table_done(struct key_table *table)
{
    for (size_t i = 0; i < table->capacity; i++)
        memory_free(table->slots[i].entry);
    memory_free(table->slots);
    *table = (struct key_table){.seed = table->seed};
}
