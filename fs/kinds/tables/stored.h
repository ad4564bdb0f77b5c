/* SPDX-License-Identifier: Apache-2.0 */
/* A table's files in the cache. They are never synced, so each has a checksum. A *note* is a small
 * file that only saves work: it may fail to be written or read. Outside the monitor. */
#ifndef FS_TABLES_STORED_H
#define FS_TABLES_STORED_H

#include "fs/kinds/derived/cache.h"
#include "fs/tree/tree.h"

/* A Parquet file's note. It outlives the file, so stat(2) need not make the file again. */
struct table_facts {
    uint64_t size; /* 0: not known. */
    int64_t time_ms;
    uint64_t checksum;
};

/* The name in the cache for `name` in the topic of `inode`. */
const char *stored_name(const struct inode *inode, const char *name, char out[DERIVED_NAME_BYTES]);

void stored_note_write(struct tree *tree, const struct inode *inode, const char *name,
                       struct slice bytes);
void stored_note_remove(struct tree *tree, const struct inode *inode, const char *name);
/* Fills an empty text, which the caller frees. It stays empty without a sound note. */
void stored_note_read(struct tree *tree, const struct inode *inode, const char *name,
                      struct text *ret_bytes);

/* Opens the Parquet file of `inode`. NULL: the cache has no file with these facts. */
struct derived_file *stored_file_open(struct tree *tree, const struct inode *inode,
                                      const struct table_facts *facts, bool is_checked);

#endif
