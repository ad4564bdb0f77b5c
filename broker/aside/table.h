/* SPDX-License-Identifier: Apache-2.0 */
/* A growing hash table with rows of one size. It keeps only the 128-bit hashes of its keys. */
#ifndef BROKER_ASIDE_TABLE_H
#define BROKER_ASIDE_TABLE_H

#include "log/key_map.h"

/* The first member of every row. */
struct aside_row {
    struct key_hash hash;
    bool is_used;
};

/* Zero but for `row_bytes` at the beginning. */
struct aside_table {
    size_t row_bytes, capacity, count;
    uint8_t *rows;
};

/* NULL: there is no such row. */
void *aside_table_find(const struct aside_table *table, struct key_hash hash);

/* Finds the row, or adds a zeroed one. Other rows may move. NULL: out of memory. */
void *aside_table_add(struct aside_table *table, struct key_hash hash);

/* The next row from `*position` on, which begins at 0. NULL at the end. */
void *aside_table_next(const struct aside_table *table, size_t *position);

/* The table is empty again. */
void aside_table_done(struct aside_table *table);

#endif
