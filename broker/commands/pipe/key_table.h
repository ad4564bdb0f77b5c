/* SPDX-License-Identifier: Apache-2.0 */
/* A value for each key. It needs about half the memory of base/table.h for small entries, and fewer
 * cache misses. One thread at a time. */
#ifndef BROKER_COMMANDS_PIPE_KEY_TABLE_H
#define BROKER_COMMANDS_PIPE_KEY_TABLE_H

#include "base/error.h"
#include "base/slice.h"

/* The owner sets a random seed, and zeroes the rest. */
struct key_table {
    uint64_t seed;
    size_t count;
    size_t bytes; /* All its memory. */
    size_t capacity;
    struct key_slot *slots;
};

/* False, and a null value: the table lacks the key. The value is valid until that key changes. */
bool key_table_find(const struct key_table *table, struct slice key, struct slice *ret_value);
/* Copies both. The value may be null. OUT_OF_MEMORY. */
enum error key_table_put(struct key_table *table, struct slice key, struct slice value);
void key_table_remove(struct key_table *table, struct slice key);
/* Goes through the entries in any order. `*position` begins at 0. */
bool key_table_next(const struct key_table *table, size_t *position, struct slice *ret_key,
                    struct slice *ret_value);
/* The table is empty afterwards. */
void key_table_done(struct key_table *table);

#endif
