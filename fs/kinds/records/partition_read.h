/* SPDX-License-Identifier: Apache-2.0 */
/* read(2) of a partition file. The thread of the request reads what needs no other node: the
 * batches that the file holds, and the cached ones of a direct source. The rest becomes an op
 * (read_op.h).
 *
 * A thread that has answered a read prepares as much again while the program works on it:
 *
 *   thread 1    read n   -> answer | prepare n + 1 |
 *   program                        | work on n     | read n + 1
 *   thread 2                                                    -> answer | prepare n + 2 | ...
 *
 * Outside the monitor. */
#ifndef FS_PARTITION_READ_H
#define FS_PARTITION_READ_H

#include "fs/kinds/records/partition_file.h"

/* The block of text that a read puts into the file's cache. The read waits for its batches. */
struct fill {
    enum { FILL_NONE, FILL_UNDER_WAY, FILL_FAILED, FILL_OVER } state;
    uint64_t begin;
    size_t size, filled;
    bool is_optional; /* It begins before the bytes of the read. */
};

/* Feeds an open file's text_reader with batches during one read. */
struct feed {
    struct text_source text;
    struct tree *tree;
    struct open_file *file;
    struct source_point wanted; /* Where the reader has last asked for batches. */
    bool starved;               /* Result: it needs source_read_start for them. */
    /* With `starved`: about so many bytes of batches end a read that has sought. 0: it goes
     * straight on. */
    uint64_t seek_bytes;
    struct fill fill;
    bool needs_all; /* The caller takes fewer bytes for the end of the file. */
    bool is_read;   /* It serves a read(2), which begins at `read_from`. */
    uint64_t read_from;
    bool has_batches;
    struct source_batches
        batches;              /* For `wanted`. Their numbers stay when the reader takes them. */
    uint32_t refusal_count;   /* How often the heap has refused this read. */
    bool has_awaited_marks;   /* See marks_file_load. */
    const char *stale_reason; /* If it is set, the read fails with STALE. */
};

/* Whether the read has to fail if the record at `wanted` was deleted. */
bool feed_needs_wanted(const struct feed *feed);

/* Whether the read can do without the batches at `wanted`. If they fail, set FILL_FAILED. */
static inline bool feed_wanted_is_optional(const struct feed *feed)
{
    return feed->fill.state == FILL_UNDER_WAY && feed->fill.is_optional;
}

void feed_init(struct feed *feed, struct tree *tree, struct open_file *file);

/* As text_reader_read, through the file's cache. If it starves, it gives the bytes before that. */
enum error feed_read(struct feed *feed, uint64_t position, uint8_t *out, size_t size,
                     size_t *ret_size);

/* Finding a place unpacks batches too, so the heap may refuse a read that has its turn. True: the
 * error is such a refusal, and the read has paused until there is room to unpack. */
bool feed_awaits_heap(struct feed *feed, enum error error);

/* Makes the size of a file of values cover its reader. Under the file's lock. */
void read_size_note(const struct tree *tree, const struct open_file *file);

/* Has this node's disk checked. A leader elsewhere checks its own. */
void read_report_damage(const struct open_file *file, uint64_t position);
#define DAMAGE_REASON "records on the disk are damaged or missing; .health names their offsets"

/* file_ops.read. */
void partition_file_read(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         const struct file_io *io);

/* All `size` bytes at `position`, when they were prepared: a block of tree->blocks, now the
 * caller's. NULL: they are to be read. */
uint8_t *read_ahead_take(struct tree *tree, struct open_file *file, uint64_t position, size_t size);

/* After the answer to a read of `size` bytes that ended at `position`. The caller holds the file:
 * it may be closed by now. */
void read_ahead(struct tree *tree, struct open_file *file, uint64_t position, size_t size);

#endif
