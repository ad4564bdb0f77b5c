/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an open file that appends records: a partition, all partitions, a blob. It is the
 * first member of the state of each of these kinds. */
#ifndef FS_APPENDER_H
#define FS_APPENDER_H

#include "fs/formats/blob.h"
#include "fs/formats/decoded.h"
#include "fs/formats/lines.h"
#include "fs/kinds/records/inode_records.h"
#include "fs/kinds/records/write_behind.h"
#include "fs/sources/appending.h"
#include "fs/tree/kept.h"

#include <pthread.h>

/* A call that waits until the file's tails are stored, or one of them has failed. */
struct tail_waiter {
    struct list link;
    void (*done)(struct tail_waiter *waiter, enum error error, const char *reason);
};

/* The bytes with which a write goes on with the line begun, up to and with the newline. */
struct line_rest {
    size_t size; /* 0: there are none. */
    uint32_t checksum;
};

/* The last write, if it was a program's buffer that ends within a line. */
struct written_buffer {
    struct line_rest first_line; /* By this a repetition is known. Empty: it was no such write. */
    pid_t thread;
    bool has_failed;
};

struct appender {
    /* Around the rest; may be taken inside the monitor, never the other way round. */
    pthread_mutex_t writing;
    struct lines lines;
    /* Set while the last write has failed. The line begun is then no record, and is kept only for a
     * writer that repeats these bytes. */
    struct line_rest refused;
    struct written_buffer buffer;
    bool was_short;            /* The last write got a short count, so the next one has its rest. */
    bool was_full;             /* It had the size of a full buffer, too. */
    bool is_stopped;           /* Lines were lost with a wrong one, so no later line is taken. */
    struct record_input input; /* Files with a format: the line under way. */
    struct line_encoder encoder; /* For `.decoded`. */
    /* Stored batches keep their offsets, and the log ends here; -1: they get new ones. */
    int64_t restored_to;
    /* The file is `N@OFFSET`: no record of another writer may lie at or after `required_end`. */
    bool is_conditional;
    int64_t required_end;
    struct blob blob; /* Blobs: the record under way, whose bytes are in `lines`. */
    struct codec_context encoders;
    struct append_settings settings;
    /* The thread whose write(2) left the line begun; 0 unless the kernel may have cut that write in
     * pieces and this was not its last. For blobs the last thread that wrote. */
    pid_t cut_writer;
    bool follows_piece;      /* The next write may belong to the same write(2) as the last. */
    enum error hidden_error; /* The kernel may have turned this failure into a short count. */
    uint32_t kept_turn;      /* How much of the line begun is in the hand-over store. */
    size_t kept_size;
    size_t counted_bytes;    /* See fs/tree/write_room.h. */
    uint64_t failed_request; /* The last call that failed, in case a restart loses its answer. */
    enum error failure;
    /* The failure of a tail that no call has reported. It changes only inside the monitor. */
    enum error tail_error;

    /* Files of a whole topic. */
    int32_t sticky; /* The partition for records without a key; -1: not chosen yet. */
    size_t sticky_bytes;
    bool awaits_piece; /* The last request seems not to be the end of its write(2). */
    uint8_t *written;  /* One bit for each partition that was written to. */
    size_t written_size;
    bool has_written_any; /* Those bits were lost at a hand-over. */

    /* Inside the monitor. */
    struct write_behind *behind; /* NULL: the file is not buffered. */
    uint32_t tails_running;
    struct list tail_waiters;

    /* Any thread. */
    _Atomic uint64_t line_count;   /* Taken so far. */
    _Atomic pid_t last_thread;     /* It has made the last write. */
    _Atomic uint64_t others_lines; /* Taken before that thread began to write. */
    /* The end of its last write: there a write without O_APPEND appends, though others have added
     * records meanwhile. */
    _Atomic uint64_t written_to;
};

static inline struct appender *appender_of(const struct open_file *file)
{
    return file->state;
}

/* Whether a record ends with a newline, and not as its length or close(2) says. */
static inline bool has_lines(const struct inode *inode)
{
    const struct inode_class *class = inode->class;
    return !inode_is_blob(inode) && (class->format == NULL || class->format->measure == NULL);
}

void appender_init(struct open_file *file);
void appender_done(struct tree *tree, struct open_file *file);

#define CONDITION_BUFFERED_REASON                                                                  \
    "a buffered write returns before its condition could be checked: use a file that is not "      \
    "buffered"

/* Whether the inode is `N@OFFSET`, the one selection that can be written (view_places.c). */
bool view_names_end(struct tree *tree, const struct inode *inode, int64_t *ret_end);

/* open_file_begin for a file of records. An open to change is refused for other selections, and for
 * internal and deleted topics. NULL: the op is complete. */
struct open_file *appender_open(struct node_op *op, struct inode *inode);
bool appender_refuses(struct node_op *op, const struct inode *inode);

/* The memory of encoders between two writes. They are freed if writers are short of memory. */
size_t appender_encoders_trim(struct codec_context *encoders);

/* These take the `writing` lock. */
size_t appender_held_bytes(struct open_file *file);
bool appender_has_tail(struct appender *appender);

/* Under the `writing` lock. False from the first: out of memory. */
bool appender_set_written(struct appender *appender, int32_t partition);
bool appender_has_written(const struct appender *appender, int32_t partition);

/* Adds a line about a tail to .errors. Inside the monitor. */
void appender_note(struct tree *tree, struct open_file *file, enum error error, const char *reason);

/* Both drop the tail, the second only if its writer was killed. Outside the monitor. */
void appender_abandon(struct tree *tree, struct open_file *file);
bool appender_drops_cut_tail(struct tree *tree, struct open_file *file);

/* For file_ops. The first two store the tail, the first only if the access rules still allow it,
 * and the second not if its rest is still in the writer's buffer. */
void appender_release(struct tree *tree, struct open_file *file);
void appender_finish(struct tree *tree, struct open_file *file);
void appender_resume(struct tree *tree, struct open_file *file);

/* Saves the state for the next program, under the `writing` lock and before the answer. `request`
 * is a write(2) that has taken `accepted` bytes, or 0. */
void appender_save(struct tree *tree, struct open_file *file, uint64_t request, size_t accepted);

/* The same after a failed call. The state has moved on, so the call must not run again. */
void appender_save_failure(struct tree *tree, struct open_file *file, uint64_t request,
                           enum error error);

/* True: the request failed in the previous program, and is now answered with that error. */
bool appender_repeats_failure(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                              const char *verb);

/* The store holds an errno, because the values of enum error differ between releases. */
enum error error_with_errno(int errno_value);

/* For file_ops.flush. A buffered file waits for its records. The close fails if the tail would be
 * refused, so that `cp` of half a backup fails. It stores the tail only in `N@OFFSET`. */
void appender_flush(struct tree *tree, struct fuse_req *request, struct open_file *file);

/* Before each write. */
void appender_note_thread(struct appender *appender, pid_t thread);

#endif
