/* SPDX-License-Identifier: Apache-2.0 */
/* A value for each key. It needs about half the memory of base/table.h for small entries, and fewer
 * cache misses. One thread at a time. */
#ifndef BROKER_PIPE_STATE_KEY_TABLE_H
#define BROKER_PIPE_STATE_KEY_TABLE_H

#include "base/error.h"
#include "base/slice.h"

/* The owner sets a random seed and extra_bytes, and zeroes the rest. */
struct key_table {
    uint64_t seed;
    size_t extra_bytes; /* Each key has so many for the owner. A new key has zeros there. */
    size_t count;
    size_t bytes; /* All its memory. */
    size_t capacity;
    struct key_slot *slots;
};

/* It is valid until its key changes. All zeros: there is no such row. */
struct key_row {
    struct slice key, value;
    uint64_t hash;
    void *extra; /* Aligned for 64 bits. */
};

struct key_row key_table_row(const struct key_table *table, struct slice key);
/* As key_table_put. No row: out of memory. */
struct key_row key_table_set(struct key_table *table, struct slice key, struct slice value);

/* False, and a null value: the table lacks the key. The value is valid until that key changes. */
bool key_table_find(const struct key_table *table, struct slice key, struct slice *ret_value);
/* Copies both. The value may be null. OUT_OF_MEMORY. */
enum error key_table_put(struct key_table *table, struct slice key, struct slice value);
void key_table_remove(struct key_table *table, struct slice key);
/* Goes through the rows in any order. `*position` begins at 0. Values may change meanwhile. */
bool key_table_next(const struct key_table *table, size_t *position, struct key_row *ret_row);
/* Removes the row that key_table_next has just given. The walk may then give some rows again. */
void key_table_remove_last(struct key_table *table, size_t *position, struct slice key);
/* As key_table_next, for the rows with one hash. */
bool key_table_next_of(const struct key_table *table, uint64_t hash, size_t *position,
                       struct key_row *ret_row);
/* The table is empty afterwards. */
void key_table_done(struct key_table *table);

#endif
