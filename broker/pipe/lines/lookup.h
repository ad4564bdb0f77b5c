/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of --table in memory, and the field `tables` of a line. Outside the monitor. */
#ifndef BROKER_PIPE_LINES_LOOKUP_H
#define BROKER_PIPE_LINES_LOOKUP_H

#include "fs/formats/decoded.h"
#include "pipe/options.h"
#include "pipe/state/key_table.h"

struct lookup_table {
    const struct pipe_table_option *option;
    struct key_table rows;
    /* An older value of a deleted key may still come from another partition. The owner empties this
     * when it has read all partitions. */
    struct key_table tombstones;
    int64_t text_keys, binary_keys; /* Counts of records. No field can find the latter. */
    struct schema_set schemas;
    struct schema_cursor cursor;
};

/* One thread at a time stores records, while any number make lines. */
struct lookup_tables {
    const struct pipe_options *options;
    pthread_rwlock_t lock;         /* Guards all rows. */
    struct text row, key, scratch; /* For the thread that stores. */
    struct lookup_table each[];
};

/* NULL: out of memory. */
struct lookup_tables *lookup_tables_new(const struct pipe_options *options, uint64_t seed);
/* Accepts NULL. */
void lookup_tables_free(struct lookup_tables *tables);

/* PENDING: the table's cursor wants schemas. OUT_OF_MEMORY. */
enum error lookup_store(struct lookup_tables *tables, struct lookup_table *table, int32_t partition,
                        const struct record *record);

struct lookup_counts {
    int64_t records, with_field, found;
};

/* The look-ups for one run. The owner sets `tables`, which may be NULL, and zeroes the rest. */
struct lookup_run {
    struct lookup_tables *tables;
    struct lookup_counts counts[PIPE_TABLES_MAX];
    struct text scratch;
};

/* No row changes between these two calls, which one thread makes. */
void lookup_run_begin(struct lookup_run *run);
void lookup_run_end(struct lookup_run *run);

/* Adds `tables` to the record's line, which is the text from `begin` on. An error removes the line.
 * MALFORMED with a reason in `refusal`. OUT_OF_MEMORY. */
enum error lookup_line_extend(struct lookup_run *run, const struct record *record,
                              struct text *text, size_t begin, struct record_input *refusal);

#endif
