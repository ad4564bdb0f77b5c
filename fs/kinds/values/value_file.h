/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an open small file that takes writes, for ops_value.c and value_write.c. */
#ifndef FS_VALUE_FILE_H
#define FS_VALUE_FILE_H

#include "fs/kinds/values/small_file.h"
#include "fs/tree/kept.h"

#include <pthread.h>

struct value_file {
    /* Around `value`; may be taken inside the monitor, never the other way round. */
    pthread_mutex_t writing;
    struct value value;
    bool is_within_line; /* The last piece, even if it was refused, did not end with a newline. */
    off_t last_position; /* Of the last write. */
    pid_t last_thread;
    bool awaits_newline;       /* That write has carried out an order without one. */
    struct kept_value kept;    /* The fields from `request` on are up to date. */
    bool is_restored;          /* The topic is being restored: see fs/tree/restore.h. */
    bool overwrites;           /* It is known to be opened without O_APPEND. */
    atomic_bool awaits_schema; /* It was opened to take one, and nothing is written yet. */
    atomic_bool is_emptied;    /* It was truncated, and nothing is written yet: stores_emptying. */
    size_t kept_size;          /* The bytes of text in KEPT_VALUE. */
    size_t counted_bytes;      /* See fs/tree/write_room.h. */
};

static inline struct value_file *state_of(const struct open_file *file)
{
    return file->state;
}

/* Whether the program before has had the request at hand. Under the `writing` lock. */
static inline bool is_repeated(const struct open_file *file)
{
    return op_asked() != 0 && op_asked() == state_of(file)->kept.request;
}

static inline struct slice written(const struct open_file *file)
{
    return slice_from(state_of(file)->value.text.bytes, state_of(file)->value.text.size);
}

static inline bool ends_within_line(struct slice text)
{
    return text.size > 0 && text.data[text.size - 1] != '\n';
}

/* These two save the value for the next program. Under the `writing` lock. The first `unchanged`
 * bytes are as at the last call. */
void value_keep(struct tree *tree, const struct open_file *file);
void value_keep_from(struct tree *tree, const struct open_file *file, size_t unchanged);

/* Notes that the op has taken the value, in case the kernel repeats its request. */
void value_keep_result(struct op *op);

/* The op takes `input` over. */
void value_give_input(struct node_op *op, const struct open_file *file, struct text input);

void value_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                 const struct file_io *io);

#endif
