/* SPDX-License-Identifier: Apache-2.0 */
/* Open addressing, in a table that is at most half full. */
#include "aside/table.h"

#include "base/account.h"
#include "base/memory.h"

static struct aside_row *row_at(const struct aside_table *table, size_t index)
{
    return (struct aside_row *)(table->rows + index * table->row_bytes);
}

/* The row with the hash, or the free one where it belongs. */
static struct aside_row *place_of(const struct aside_table *table, struct key_hash hash)
{
    for (size_t index = (size_t)hash.low;; index++) {
        struct aside_row *row = row_at(table, index & (table->capacity - 1));
        if (!row->is_used || (row->hash.low == hash.low && row->hash.high == hash.high))
            return row;
    }
}

void *aside_table_find(const struct aside_table *table, struct key_hash hash)
{
    struct aside_row *row = table->count == 0 ? NULL : place_of(table, hash);
    return row != NULL && row->is_used ? row : NULL;
}

static bool grow(struct aside_table *table)
{
    struct aside_table grown = *table;
    grown.capacity = table->capacity == 0 ? 16 : table->capacity * 2;
    grown.rows = memory_allocate_array(grown.capacity, grown.row_bytes);
    if (grown.rows == NULL)
        return false;
    size_t position = 0;
    for (const struct aside_row *row; (row = aside_table_next(table, &position)) != NULL;)
        memcpy(place_of(&grown, row->hash), row, table->row_bytes);
    account_add(ACCOUNT_COPIES, (grown.capacity - table->capacity) * table->row_bytes);
    memory_free(table->rows);
    *table = grown;
    return true;
}

void *aside_table_add(struct aside_table *table, struct key_hash hash)
{
    if (table->count >= table->capacity / 2 && !grow(table))
        return NULL;
    struct aside_row *row = place_of(table, hash);
    table->count += !row->is_used;
    *row = (struct aside_row){.hash = hash, .is_used = true};
    return row;
}

void *aside_table_next(const struct aside_table *table, size_t *position)
{
    while (*position < table->capacity) {
        struct aside_row *row = row_at(table, (*position)++);
        if (row->is_used)
            return row;
    }
    return NULL;
}

void aside_table_done(struct aside_table *table)
{
    account_give(ACCOUNT_COPIES, table->capacity * table->row_bytes);
    memory_free(table->rows);
    *table = (struct aside_table){.row_bytes = table->row_bytes};
}
