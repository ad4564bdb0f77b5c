/* SPDX-License-Identifier: Apache-2.0 */
/* A run is a file of sorted rows in the cache. It is written once, from front to back.
 *
 *   | block of about 4 KiB | block | ... | a fence for each block |
 *
 * The fences stay in memory, so finding a key costs one read. Outside the monitor. */
#ifndef FS_KEY_RUN_H
#define FS_KEY_RUN_H

#include "fs/kinds/derived/cache.h"
#include "fs/kinds/keys/key_rows.h"

/* As it lies in the manifest. */
struct key_run_head {
    uint64_t id; /* Part of the file's name. 0: it has no name yet. */
    uint64_t row_bytes;
    uint32_t block_count;
    uint32_t fences_checksum;
};

struct key_run {
    struct key_run_head head;
    struct derived_file *file;
    struct text fences;
};

/* For a zeroed run with its head. Close it after a failure too. */
enum error key_run_open(struct key_run *run, struct derived_cache *cache, const char *name,
                        struct failure *failure);
/* Also inside the monitor. */
void key_run_close(struct key_run *run);

/* Zero it, and set `run.file` and `failure`. */
struct key_run_writer {
    struct key_run run;
    struct failure *failure;
    struct text unwritten;
    size_t block_bytes;
    uint64_t last_order;
};

enum error key_run_add(struct key_run_writer *writer, const uint8_t *row);
/* Completes writer->run. It is closed if `error` is set, or if this fails. */
enum error key_run_finish(struct key_run_writer *writer, enum error error);

/* Goes through a run or through sorted rows. Zero it, and set one of the first two. */
struct key_cursor {
    const struct key_run *run;
    const struct key_rows *rows;
    const uint8_t *at; /* The encoded row. NULL: the end. */
    struct key_row row;

    uint32_t next;      /* A block or a slot. */
    uint32_t span;      /* The blocks of the last read. */
    struct text blocks; /* The caller frees it. */
};

/* Both fail with STALE if the file is damaged or gone. The first is called once. */
enum error key_cursor_seek(struct key_cursor *cursor, uint64_t order, struct failure *failure);
enum error key_cursor_next(struct key_cursor *cursor, struct failure *failure);

#endif
