/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of --table in memory, and the field `tables` of a line. Outside the monitor. */
#ifndef BROKER_PIPE_LINES_LOOKUP_H
#define BROKER_PIPE_LINES_LOOKUP_H

#include "fs/formats/decoded.h"
#include "pipe/lines/key_form.h"
#include "pipe/options.h"
#include "pipe/state/key_table.h"

struct lookup_index {
    struct key_table rows;
    /* An older value of a deleted key may still come from another partition. The owner empties this
     * when it has read all partitions. */
    struct key_table tombstones;
};

struct lookup_table {
    const struct pipe_table_option *option;
    struct lookup_index values;
    struct lookup_index forms;      /* For each key_form, the latest key of `values` that has it. */
    int64_t text_keys, binary_keys; /* Counts of records. No field can find the latter. */
    /* The lock guards these four. */
    struct text key_name; /* The name in the keys that have one field, such as {"id":7}. */
    bool has_key_name, has_several_key_names;
    bool has_plain_key; /* It is no object. */
    struct schema_set schemas;
    struct schema_cursor cursor;
};

/* One thread at a time stores records, while any number make lines. */
struct lookup_tables {
    const struct pipe_options *options;
    pthread_rwlock_t lock;         /* Guards all rows. */
    struct text row, key, scratch; /* For the thread that stores. */
    struct key_form form;          /* The same. */
    struct lookup_table each[];
};

/* NULL: out of memory. */
struct lookup_tables *lookup_tables_new(const struct pipe_options *options, uint64_t seed);
/* Accepts NULL. */
void lookup_tables_free(struct lookup_tables *tables);

/* PENDING: the table's cursor wants schemas. OUT_OF_MEMORY. */
enum error lookup_store(struct lookup_tables *tables, struct lookup_table *table, int32_t partition,
                        const struct record *record);

/* For --state-memory. The forms and the rows' offsets do not count, so that the limits of running
 * pipes stay sufficient. */
size_t lookup_table_bytes(const struct lookup_table *table);
size_t lookup_extra_bytes(const struct lookup_table *table); /* The forms and the offsets. */
/* For the thread that stores. */
void lookup_tombstones_drop(struct lookup_table *table);
/* Drops the rows whose records lie below the start of their partition. For the same thread. */
void lookup_deleted_drop(struct lookup_tables *tables, struct lookup_table *table,
                         const int64_t *starts);

struct lookup_counts {
    int64_t records, with_field, found;
    int64_t unfit; /* A single value was looked up, but all keys need an object. */
};

/* The look-ups for one run. The owner sets `tables`, which may be NULL, and zeroes the rest. */
struct lookup_run {
    struct lookup_tables *tables;
    struct lookup_counts counts[PIPE_TABLES_MAX];
    struct text scratch;
    struct key_form form;
    bool has_failed; /* Out of memory. */
};

/* No row changes between these two calls, which one thread makes. */
void lookup_run_begin(struct lookup_run *run);
void lookup_run_end(struct lookup_run *run);

/* Adds `tables` to the record's line, which is the text from `begin` on. An error removes the line.
 * MALFORMED with a reason in `refusal`. OUT_OF_MEMORY. */
enum error lookup_line_extend(struct lookup_run *run, const struct record *record,
                              struct text *text, size_t begin, struct record_input *refusal);

#endif
