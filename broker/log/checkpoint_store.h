/* SPDX-License-Identifier: Apache-2.0 */
/* Apache Kafka's four checkpoint files, with a checksum and a copy of each in CHECKSUMS_FOLDER.
 * The file, its checksum and its copy outvote a fault in any one of them. The functions block, and
 * one runs at a time. */
#ifndef BROKER_LOG_CHECKPOINT_STORE_H
#define BROKER_LOG_CHECKPOINT_STORE_H

#include "base/executor.h"
#include "log/checkpoint_table.h"

/* Every earlier release removes folders with this suffix before it opens a log. Apache Kafka does
 * not start until the operator has removed it. So while the folder exists, no program has run that
 * changes files without their checksums. */
#define CHECKSUMS_FOLDER "topicfs.checksums-delete"

/* A sum is a file's size and CRC-32C, or 0 for no file. The two differ while it is replaced. */
struct checkpoint_sums {
    uint64_t stored;
    uint64_t next;
};

struct checkpoint_store {
    struct storage *storage;
    uint64_t era;
    bool is_new_era; /* It began with this run. */
    bool is_running; /* A run has begun, and has not stopped cleanly. */
    bool has_file;   /* The file of the sums is durable, so it can be overwritten in place. */
    struct checkpoint_sums sums[CHECKPOINT_KINDS];
};

/* Fills the table, and reports and mends a damaged file. A file without a sound copy gives no
 * offsets. Without sums the files count as they are, and a new era begins. */
enum error checkpoint_store_open(struct checkpoint_store *store, struct storage *storage,
                                 struct executor *executor, struct checkpoint_table *table,
                                 struct failure *failure);

/* Replaces the files that `changes` names, each atomically. */
enum error checkpoint_store_write(struct checkpoint_store *store,
                                  const struct checkpoint_copy *rows,
                                  const bool changes[CHECKPOINT_KINDS]);

/* Stores `is_running`, with the era and the sums. */
enum error checkpoint_store_mark(struct checkpoint_store *store, bool is_running);

#endif
