/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an open file that appends records: a partition, all partitions, a blob. It is the
 * first member of the state of each of these kinds. */
#ifndef FS_APPENDER_H
#define FS_APPENDER_H

#include "fs/formats/blob.h"
#include "fs/formats/format.h"
#include "fs/formats/lines.h"
#include "fs/kinds/records/replica.h"
#include "fs/tree/kept.h"
#include "record/codec.h"

#include <pthread.h>

/* What a partition's topic wants of a batch, as last seen. */
struct append_settings {
    int32_t batch_bytes_max; /* max.message.bytes. */
    size_t line_bytes_max;   /* The longest value that fits a batch of that size alone. */
    enum codec codec;
    int32_t level;
    bool append_time;
    bool compacted;
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
};

struct appender {
    /* Around the rest; may be taken inside the monitor, never the other way round. */
    pthread_mutex_t writing;
    struct lines lines;
    struct record_input input; /* Files with a format: the line under way. */
    /* Stored batches keep their offsets, and the log ends here; -1: they get new ones. */
    int64_t restored_to;
    struct blob blob; /* Blobs: the record under way, whose bytes are in `lines`. */
    struct codec_context encoders;
    struct append_settings settings;
    /* The thread whose write(2) left the line begun; 0 unless the kernel may have cut that write in
     * pieces and this was not its last. For blobs the last thread that wrote. */
    pid_t cut_writer;
    uint32_t kept_turn; /* How much of the line begun is in the hand-over store. */
    size_t kept_size;

    /* Any thread. */
    _Atomic uint64_t line_count; /* Taken so far. */
    /* The end of its last write: there a write without O_APPEND appends, though others have added
     * records meanwhile. */
    _Atomic uint64_t written_to;
    struct inode *_Atomic appends_to; /* The partition's file that gets the lines; NULL: its own. */
};

static inline struct appender *appender_of(const struct open_file *file)
{
    return file->state;
}

static inline struct inode *open_file_target(struct open_file *file)
{
    struct inode *part = atomic_load(&appender_of(file)->appends_to);
    return part != NULL ? part : file->inode;
}

void appender_init(struct open_file *file);
void appender_done(struct open_file *file);

/* open_file_begin for a file of records. An open to change is refused for selections, and for
 * internal and deleted topics. NULL: the op is complete. */
struct open_file *appender_open(struct node_op *op, struct inode *inode);
bool appender_refuses(struct node_op *op, const struct inode *inode);

/* For file_ops.release: stores the line begun, unless no access rule allows that any more. */
void appender_release(struct tree *tree, struct open_file *file);

/* For file_ops.resume. The line begun goes into `lines`. */
void appender_resume(struct tree *tree, struct open_file *file, struct lines *lines);

/* A write(2) has been carried out with `accepted` bytes, and `lines` holds the line begun. Under
 * the `writing` lock, before the answer. */
void kept_write(struct tree *tree, struct open_file *file, const struct lines *lines,
                uint64_t request, size_t accepted);

#endif
