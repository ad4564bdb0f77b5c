/* SPDX-License-Identifier: Apache-2.0 */
/* Open addressing with linear probing. */
#include "pipe/state/key_table.h"

#include "base/memory.h"

enum { CAPACITY_MIN = 16, MALLOC_OVERHEAD_BYTES = 16 };

struct entry {
    uint32_t key_size;
    uint32_t value_size : 31, is_null : 1;
    uint8_t bytes[]; /* The extra, the key and the value. */
};

struct key_slot {
    uint64_t hash;
    struct entry *entry; /* NULL: the slot is free. */
};

static uint64_t mix(uint64_t word)
{
    __uint128_t product = (__uint128_t)word * UINT64_C(0x9e3779b97f4a7c15);
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

static uint64_t hash_of(const struct key_table *table, struct slice key)
{
    uint64_t hash = mix(table->seed ^ key.size), word;
    size_t at = 0;
    for (; at + sizeof word <= key.size; at += sizeof word) {
        memcpy(&word, key.data + at, sizeof word);
        hash = mix(hash ^ word);
    }
    for (word = 0; at < key.size; at++)
        word = word << 8 | key.data[at];
    return mix(mix(hash ^ word));
}

static struct key_row row_of(const struct key_table *table, const struct key_slot *slot)
{
    struct entry *entry = slot->entry;
    if (entry == NULL)
        return (struct key_row){0};
    const uint8_t *key = entry->bytes + table->extra_bytes;
    return (struct key_row){slice_from(key, entry->key_size),
                            entry->is_null ? SLICE_NULL
                                           : slice_from(key + entry->key_size, entry->value_size),
                            slot->hash, entry->bytes};
}

static size_t cost_of(const struct key_table *table, const struct entry *entry)
{
    return entry == NULL ? 0
                         : MALLOC_OVERHEAD_BYTES + sizeof *entry + table->extra_bytes +
                               entry->key_size + entry->value_size;
}

/* The key's slot, or the free one that it would get. */
static struct key_slot *slot_find(const struct key_table *table, struct slice key, uint64_t hash)
{
    for (size_t at = hash;; at++) {
        struct key_slot *slot = &table->slots[at & (table->capacity - 1)];
        if (slot->entry == NULL ||
            (slot->hash == hash && slice_equals(row_of(table, slot).key, key)))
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

struct key_row key_table_row(const struct key_table *table, struct slice key)
{
    return table->count == 0 ? (struct key_row){0}
                             : row_of(table, slot_find(table, key, hash_of(table, key)));
}

bool key_table_find(const struct key_table *table, struct slice key, struct slice *ret_value)
{
    const struct key_row row = key_table_row(table, key);
    *ret_value = row.value;
    return row.extra != NULL;
}

/* The key may lie in the row that it names. */
struct key_row key_table_set(struct key_table *table, struct slice key, struct slice value)
{
    uint64_t hash = hash_of(table, key);
    if (table->count >= table->capacity / 4 * 3 && key_table_row(table, key).extra == NULL &&
        !grow(table))
        return (struct key_row){0};
    struct key_slot *slot = slot_find(table, key, hash);
    size_t former_cost = cost_of(table, slot->entry);
    struct entry *entry = slot->entry;
    if (entry == NULL || entry->value_size != value.size)
        entry = memory_resize(entry, sizeof *entry + table->extra_bytes + key.size + value.size);
    if (entry == NULL)
        return (struct key_row){0};
    *entry = (struct entry){(uint32_t)key.size, value.size & INT32_MAX, slice_is_null(value)};
    if (former_cost == 0) {
        memset(entry->bytes, 0, table->extra_bytes);
        memcpy(entry->bytes + table->extra_bytes, key.data, key.size);
        table->count++;
    }
    if (value.size > 0)
        memcpy(entry->bytes + table->extra_bytes + key.size, value.data, value.size);
    table->bytes = table->bytes + cost_of(table, entry) - former_cost;
    *slot = (struct key_slot){hash, entry};
    return row_of(table, slot);
}

enum error key_table_put(struct key_table *table, struct slice key, struct slice value)
{
    return key_table_set(table, key, value).extra == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

void key_table_remove(struct key_table *table, struct slice key)
{
    struct key_slot *slot = table->count == 0 ? NULL : slot_find(table, key, hash_of(table, key));
    if (slot == NULL || slot->entry == NULL)
        return;
    table->count--;
    table->bytes -= cost_of(table, slot->entry);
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

bool key_table_next(const struct key_table *table, size_t *position, struct key_row *ret_row)
{
    while (*position < table->capacity) {
        *ret_row = row_of(table, &table->slots[(*position)++]);
        if (ret_row->extra != NULL)
            return true;
    }
    return false;
}

void key_table_remove_last(struct key_table *table, size_t *position, struct slice key)
{
    key_table_remove(table, key);
    (*position)--; /* A later entry may have moved into its slot. */
}

bool key_table_next_of(const struct key_table *table, uint64_t hash, size_t *position,
                       struct key_row *ret_row)
{
    while (table->count > 0) {
        const struct key_slot *slot = &table->slots[(hash + (*position)++) & (table->capacity - 1)];
        if (slot->entry == NULL || slot->hash == hash) {
            *ret_row = row_of(table, slot);
            return slot->entry != NULL;
        }
    }
    return false;
}

void key_table_done(struct key_table *table)
{
    for (size_t i = 0; i < table->capacity; i++)
        memory_free(table->slots[i].entry);
    memory_free(table->slots);
    *table = (struct key_table){.seed = table->seed, .extra_bytes = table->extra_bytes};
}
