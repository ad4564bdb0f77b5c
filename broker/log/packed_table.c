/* SPDX-License-Identifier: Apache-2.0 */
/* Packing rows of integers into blocks, and reading them. */
#include "log/packed_table.h"

#include "base/account.h"
#include "base/array.h"
#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "base/search.h"

#include <string.h>
#include <sys/param.h>

enum { ROWS_MAX = 1 << 30 };

struct packed_block {
    int64_t least[PACKED_COLUMNS_MAX];
    uint8_t starts[PACKED_COLUMNS_MAX + 1]; /* Of each column in a row, and the row's size. */
    uint8_t bytes[]; /* The rows, and padding so that each number is read as eight bytes. */
};

static size_t block_bytes(size_t row_bytes)
{
    return sizeof(struct packed_block) + PACKED_BLOCK_ROWS * row_bytes + sizeof(uint64_t);
}

static uint8_t width_of(uint64_t distance)
{
    uint8_t width = 0;
    for (; distance > 0; distance >>= 8)
        width++;
    return width;
}

/* NULL: out of memory. */
static struct packed_block *block_pack(const int64_t *rows, uint32_t columns)
{
    struct packed_block head = {0};
    for (uint32_t column = 0; column < columns; column++) {
        int64_t least = INT64_MAX, most = INT64_MIN;
        for (uint32_t row = 0; row < PACKED_BLOCK_ROWS; row++) {
            least = MIN(least, rows[row * columns + column]);
            most = MAX(most, rows[row * columns + column]);
        }
        head.least[column] = least;
        head.starts[column + 1] =
            (uint8_t)(head.starts[column] + width_of((uint64_t)most - (uint64_t)least));
    }
    struct packed_block *block = memory_allocate(block_bytes(head.starts[columns]));
    if (block == NULL)
        return NULL;
    *block = head;
    uint8_t *at = block->bytes;
    for (uint32_t row = 0; row < PACKED_BLOCK_ROWS; row++, at += head.starts[columns]) {
        for (uint32_t column = 0; column < columns; column++)
            store_le64(at + head.starts[column], (uint64_t)*rows++ - (uint64_t)head.least[column]);
    }
    return block;
}

static int64_t block_at(const struct packed_table *table, const struct packed_block *block,
                        uint32_t row, uint32_t column)
{
    size_t at = (size_t)row * block->starts[table->columns] + block->starts[column];
    int width = block->starts[column + 1] - block->starts[column];
    uint64_t mask = width == 8 ? UINT64_MAX : (UINT64_C(1) << 8 * width) - 1;
    return (int64_t)((uint64_t)block->least[column] + (load_le64(block->bytes + at) & mask));
}

static uint32_t tail_count(const struct packed_table *table)
{
    return table->count - table->block_count * PACKED_BLOCK_ROWS;
}

static void bytes_add(struct packed_table *table, int64_t change)
{
    account_set(ACCOUNT_PARTITIONS, &table->bytes, (size_t)((int64_t)table->bytes + change));
}

static int64_t block_cost(const struct packed_table *table, const struct packed_block *block)
{
    return (int64_t)(block_bytes(block->starts[table->columns]) + sizeof *table->blocks);
}

void packed_table_done(struct packed_table *table)
{
    account_set(ACCOUNT_PARTITIONS, &table->bytes, 0);
    for (uint32_t i = 0; i < table->block_count; i++)
        memory_free(table->blocks[i]);
    memory_free(table->blocks);
    memory_free(table->tail);
    *table = (struct packed_table){0};
}

/* Moves the oldest rows of the tail into a block. */
static enum error tail_pack(struct packed_table *table)
{
    if (!array_room(table->blocks, table->block_capacity, table->block_count, 1))
        return ERROR_OUT_OF_MEMORY;
    struct packed_block *block = block_pack(table->tail, table->columns);
    if (block == NULL)
        return ERROR_OUT_OF_MEMORY;
    table->blocks[table->block_count++] = block;
    bytes_add(table, block_cost(table, block));
    memmove(table->tail, table->tail + (size_t)PACKED_BLOCK_ROWS * table->columns,
            (size_t)tail_count(table) * table->columns * sizeof *table->tail);
    return ERROR_NONE;
}

enum error packed_table_reserve(struct packed_table *table, uint32_t columns, uint32_t count)
{
    ASSERT(columns <= PACKED_COLUMNS_MAX);
    ASSERT(table->columns == 0 || table->columns == columns);
    table->columns = columns;
    if (count > ROWS_MAX - table->count)
        return ERROR_OUT_OF_MEMORY;
    while (tail_count(table) >= PACKED_BLOCK_ROWS) {
        enum error error = tail_pack(table);
        if (error != ERROR_NONE)
            return error;
    }
    uint32_t needed = tail_count(table) + count;
    if (needed <= table->tail_capacity)
        return ERROR_NONE;
    uint32_t capacity = MAX(needed, MIN(2 * table->tail_capacity, (uint32_t)PACKED_BLOCK_ROWS));
    int64_t *grown = memory_resize(table->tail, (size_t)capacity * columns * sizeof *grown);
    if (grown == NULL)
        return ERROR_OUT_OF_MEMORY;
    table->tail = grown;
    bytes_add(table,
              (int64_t)((size_t)(capacity - table->tail_capacity) * columns * sizeof *grown));
    table->tail_capacity = capacity;
    return ERROR_NONE;
}

void packed_table_append(struct packed_table *table, const int64_t *row)
{
    ASSERT(tail_count(table) < table->tail_capacity);
    memcpy(table->tail + (size_t)tail_count(table) * table->columns, row,
           table->columns * sizeof *row);
    table->count++;
}

void packed_table_truncate(struct packed_table *table, uint32_t count)
{
    ASSERT(count <= table->count);
    table->count = count;
    while (table->block_count * PACKED_BLOCK_ROWS > count) {
        struct packed_block *block = table->blocks[--table->block_count];
        uint32_t first = table->block_count * PACKED_BLOCK_ROWS;
        ASSERT(table->tail_capacity >= PACKED_BLOCK_ROWS); /* The block came from there. */
        for (uint32_t row = 0; first + row < count; row++) {
            for (uint32_t column = 0; column < table->columns; column++)
                table->tail[row * table->columns + column] = block_at(table, block, row, column);
        }
        bytes_add(table, -block_cost(table, block));
        memory_free(block);
    }
}

int64_t packed_table_at(const struct packed_table *table, uint32_t index, uint32_t column)
{
    ASSERT(index < table->count && column < table->columns);
    uint32_t packed = table->block_count * PACKED_BLOCK_ROWS;
    if (index >= packed)
        return table->tail[(size_t)(index - packed) * table->columns + column];
    return block_at(table, table->blocks[index / PACKED_BLOCK_ROWS], index % PACKED_BLOCK_ROWS,
                    column);
}

uint32_t packed_table_find(const struct packed_table *table, uint32_t column, int64_t value)
{
    return lower_bound(i, 0, table->count, packed_table_at(table, i, column) < value);
}

uint32_t packed_table_skip(const struct packed_table *table, uint32_t index, uint32_t column,
                           int64_t value)
{
    uint32_t block = index / PACKED_BLOCK_ROWS;
    bool skips = block < table->block_count && table->blocks[block]->least[column] >= value;
    return skips ? (block + 1) * PACKED_BLOCK_ROWS - 1 : index;
}
