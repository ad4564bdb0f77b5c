/* SPDX-License-Identifier: Apache-2.0 */
/* Records as the rows of a Parquet file. Pure: the same layout and the same rows always give the
 * same bytes. Both calls that read schemas recurse, so neither may run on a thread of the network.
 *
 *   schemas ──► table_layout_new ──► layout ──► table_writer_new, _add, _finish ──► sink */
#ifndef BROKER_TABLE_TABLE_H
#define BROKER_TABLE_TABLE_H

#include "record/record.h"
#include "schema/schema.h"

/* The columns of a table. It never changes, so threads share it without a lock. */
struct table_layout;

/* Oldest first, in the same order on every node. It may be empty, and formats may be mixed. */
struct table_schemas {
    const struct schema *const *schemas;
    uint32_t count;
};

enum table_types {
    TABLE_TYPES_EXACT,
    TABLE_TYPES_PORTABLE, /* Only types and values that all common readers take. */
};

/* Any schemas have a layout, which keeps no pointer to them. OUT_OF_MEMORY. */
enum error table_layout_new(struct table_schemas keys, struct table_schemas values,
                            enum table_types types, struct table_layout **ret_layout);
struct table_layout *table_layout_hold(struct table_layout *layout);
void table_layout_release(struct table_layout *layout); /* Accepts NULL. */

/* Covers all that decides a file's bytes except its rows: the schemas, the columns, and the
 * versions of this writer and of zstd. */
uint64_t table_layout_fingerprint(const struct table_layout *layout);

/* How to read a record's key or value. Zeroed: it names no schema, or is null. Plain JSON then
 * fills the columns of the layout's JSON Schemas. */
struct table_part {
    /* It must outlive the writer. It need not be one of the layout's: a record that does not fit
     * the columns keeps its bytes and the reason. */
    const struct schema *schema;
    struct schema_datum datum; /* With a schema. */
    int32_t schema_id;         /* 0: unknown. */
    const char *problem;       /* Why the schema that the record names is missing, or NULL. */
};

struct table_row {
    int32_t partition;
    const struct record *record;
    struct table_part key, value;
};

/* Takes the next bytes of the file. The writer returns its error. */
typedef enum error (*table_sink)(void *context, struct slice bytes);

/* One file. One thread at a time. It keeps about 16 MiB of rows, and calls the sink only from
 * table_writer_add and table_writer_finish. */
struct table_writer;

/* Takes a hold of the layout. OUT_OF_MEMORY. */
enum error table_writer_new(struct table_layout *layout, table_sink sink, void *context,
                            struct table_writer **ret_writer);

/* Adds exactly one row, whatever the record holds. After OUT_OF_MEMORY, an error of the sink or
 * TOO_LARGE (a record of about 2 GiB), the
 * writer can only be freed. */
enum error table_writer_add(struct table_writer *writer, const struct table_row *row);

/* Writes the last rows and the footer. A file without rows is valid. Errors as above. */
enum error table_writer_finish(struct table_writer *writer);

void table_writer_free(struct table_writer *writer); /* Accepts NULL. */

#endif
