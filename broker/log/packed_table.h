/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of integers in little memory. The rows are packed in blocks of 64. A block has the least
 * value of each column, and each row has its distances from those, in as few bytes as the block
 * needs. So a column that changes slowly takes one or two bytes a row.
 *
 *   | block | block | block | the newest rows, not packed |
 *
 * Any row is read in constant time. Rows are added and removed only at the end. */
#ifndef BROKER_LOG_PACKED_TABLE_H
#define BROKER_LOG_PACKED_TABLE_H

#include "base/error.h"

#include <stddef.h>
#include <stdint.h>

enum { PACKED_COLUMNS_MAX = 6, PACKED_BLOCK_ROWS = 64 };

struct packed_block;

/* Zero-initialised. */
struct packed_table {
    struct packed_block **blocks;
    int64_t *tail; /* The rows behind the blocks. */
    size_t bytes;  /* Its memory, as the account has it. */
    uint32_t count;
    uint32_t block_count;
    uint32_t block_capacity;
    uint32_t tail_capacity;
    uint32_t columns;
};

void packed_table_done(struct packed_table *table);

/* Room for `count` more rows. `columns` is the same in each call. OUT_OF_MEMORY. */
enum error packed_table_reserve(struct packed_table *table, uint32_t columns, uint32_t count);
/* Room is reserved. */
void packed_table_append(struct packed_table *table, const int64_t *row);
/* Keeps the first `count` rows. */
void packed_table_truncate(struct packed_table *table, uint32_t count);

int64_t packed_table_at(const struct packed_table *table, uint32_t index, uint32_t column);

/* The first row with `value` or more in a column that never falls; count: none. */
uint32_t packed_table_find(const struct packed_table *table, uint32_t column, int64_t value);

/* The last row of the block of `index`, if none of its rows has less than `value` in the column.
 * Otherwise `index`. */
uint32_t packed_table_skip(const struct packed_table *table, uint32_t index, uint32_t column,
                           int64_t value);

#endif
