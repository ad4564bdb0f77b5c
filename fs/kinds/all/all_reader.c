/* SPDX-License-Identifier: Apache-2.0 */
/* read(2) on the merged records of a topic. */
#include "fs/kinds/all/all_reader.h"

#include "base/memory.h"
#include "fs/kinds/all/all_stream.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"

#include <errno.h>

enum {
    WINDOW_BYTES = 1 << 20,
    WINDOW_KEPT_BYTES = 256 << 10, /* Of what was read, for reads that go back a little. */
    PARTITIONS_LOOK_MS = 1000,     /* How soon the records of a partition that was added come. */
};

struct all_reader {
    struct all_stream_owner owner;
    struct tree *tree;
    struct open_file *file;
    struct range *range; /* From where to where it was read, or is to be. */
    struct all_stream *stream;
    bool follows;        /* At the end a read waits for the next record. */
    bool as_they_come;   /* The stream has no end. */
    bool is_over;        /* The stream has given all it has. */
    bool end_was_told;   /* By a read that gave nothing. */
    bool reading;        /* From the stream, */
    bool passing;        /* and what comes is passed over. */
    struct list waiting; /* struct read_op, in the order they came. */
    uint8_t *window;
    size_t window_size;
    uint64_t end;         /* The position behind the window. */
    uint64_t given_to;    /* Where the last read ended. */
    struct node_op *look; /* Asks where the partitions end now; NULL: not under way. */
    struct timer timer;   /* Looks for partitions that were added. */
};

/* One read(2). */
struct read_op {
    struct op op;
    struct list link;
    struct all_reader *reader;
    uint64_t position;
    uint8_t *block;
    size_t size;
    size_t used;
    bool waits;
    bool would_wait; /* And the file is open with O_NONBLOCK. */
};

static void reader_serve(struct all_reader *reader);

/* ---- the stream ---- */

/* The owner's edges, read from the beginning or on. False: out of memory. */
static bool stream_renew(struct all_reader *reader, const struct range *range)
{
    struct all_stream *stream = all_stream_new(reader->tree, reader->file->inode, range,
                                               reader->as_they_come, &reader->owner);
    if (stream == NULL)
        return false;
    all_stream_close(reader->stream, NULL);
    reader->stream = stream;
    reader->is_over = false;
    reader->end_was_told = false;
    return true;
}

/* A file that is followed goes on behind the end of its range, with whatever comes. False: out of
 * memory. */
static bool follow_on(struct all_reader *reader)
{
    struct range *range = reader->range;
    if (!reader->follows || reader->as_they_come || !all_stream_is_over(reader->stream))
        return true;
    for (uint32_t i = 0; i < range->count; i++)
        range->each[i] = (struct edge){range->each[i].to, INT64_MAX};
    range->skip = 0;
    reader->as_they_come = true;
    return stream_renew(reader, range);
}

/* The first read ends with it, unless it has got something. */
static void read_fail(struct all_reader *reader, enum error error, const char *reason)
{
    if (list_empty(&reader->waiting))
        return;
    struct read_op *read = container_of(reader->waiting.next, struct read_op, link);
    list_remove(&read->link);
    op_complete(&read->op, read->used > 0 ? ERROR_NONE : error, reason);
}

static void poll_wake(struct all_reader *reader)
{
    if (reader->file->poll_handle != NULL && all_reader_is_ready(reader))
        open_file_wake(reader->tree, reader->file);
}

static void stream_gave(struct all_stream_owner *owner, size_t got, enum error error)
{
    struct all_reader *reader = container_of(owner, struct all_reader, owner);
    reader->reading = false;
    reader->end += got;
    reader->window_size = reader->passing ? 0 : reader->window_size + got;
    reader->is_over = got == 0 && error == ERROR_NONE;
    if (error == ERROR_NONE && !follow_on(reader))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE)
        read_fail(reader, error, NULL);
    reader_serve(reader);
    poll_wake(reader);
}

static void stream_has_more(struct all_stream_owner *owner)
{
    poll_wake(container_of(owner, struct all_reader, owner));
}

/* The next bytes into the window, whose last ones stay. */
static enum error window_fill(struct all_reader *reader)
{
    if (reader->window == NULL)
        reader->window = memory_allocate_raw(WINDOW_BYTES);
    if (reader->window == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (reader->window_size > WINDOW_KEPT_BYTES) {
        memmove(reader->window, reader->window + reader->window_size - WINDOW_KEPT_BYTES,
                WINDOW_KEPT_BYTES);
        reader->window_size = WINDOW_KEPT_BYTES;
    }
    reader->reading = true;
    reader->passing = false;
    all_stream_read(reader->stream, reader->window + reader->window_size,
                    WINDOW_BYTES - reader->window_size);
    return ERROR_NONE;
}

/* ---- the end, which may have moved ---- */

static void ends_known(struct node_op *op)
{
    enum error error = ERROR_STALE;
    struct all_reader *reader = op->file == NULL ? NULL : all_file_of(op->file)->all_reader;
    struct range *fresh = reader == NULL ? NULL : range_new(op, op->op.inode, &error);
    if (fresh != NULL) {
        struct range *old = reader->range;
        for (uint32_t i = 0; i < fresh->count && i < old->count; i++)
            fresh->each[i].from = old->each[i].to;
        fresh->skip = 0;
        if (!stream_renew(reader, fresh))
            error = ERROR_OUT_OF_MEMORY;
        for (uint32_t i = 0; error == ERROR_NONE && i < fresh->count && i < old->count; i++)
            fresh->each[i].from = old->each[i].from;
        fresh->skip = old->skip;
        fresh->skips_offsets = old->skips_offsets;
        reader->range = error == ERROR_NONE ? fresh : old;
        memory_free(error == ERROR_NONE ? old : fresh);
    }
    node_op_done(op, error);
}

/* Nobody waits for this answer but the reader. */
static bool ends_reply(struct op *op)
{
    const struct node_op *look = node_op_of(op);
    struct all_reader *reader = look->file == NULL ? NULL : all_file_of(look->file)->all_reader;
    if (reader == NULL)
        return true;
    reader->look = NULL;
    if (op->error != ERROR_NONE)
        read_fail(reader, op->error, look->reason[0] != '\0' ? look->reason : NULL);
    reader_serve(reader);
    return true;
}

static enum error ends_look(struct all_reader *reader)
{
    struct tree *tree = reader->tree;
    if (tree->closing)
        return ERROR_INTERRUPTED;
    struct node_op *op = node_op_new(tree, NULL, reader->file->inode, NULL, ends_reply);
    if (op == NULL)
        return ERROR_OUT_OF_MEMORY;
    op->file = reader->file;
    reader->look = op;
    op_enter(&op->op);
    op_settle(&op->op); /* Answered inside the monitor, when it is complete. */
    range_ask(op, reader->file->inode, tree->options.write_timeout_ms, ends_known);
    return ERROR_NONE;
}

/* ---- reads ---- */

/* Copies what the window has of it. */
static void window_copy(struct all_reader *reader, struct read_op *read)
{
    uint64_t at = read->position + read->used, begin = reader->end - reader->window_size;
    if (at < begin || at >= reader->end)
        return;
    size_t left = (size_t)(reader->end - at), wanted = read->size - read->used;
    size_t count = left < wanted ? left : wanted;
    memcpy(read->block + read->used, reader->window + (at - begin), count);
    read->used += count;
}

/* Its bytes are not in the window: sees to it that they will be. */
static enum error reader_move(struct all_reader *reader, uint64_t at)
{
    if (at < reader->end) {
        if (!stream_renew(reader, reader->range))
            return ERROR_OUT_OF_MEMORY;
        reader->end = 0;
        reader->window_size = 0;
    }
    if (at - reader->end <= WINDOW_KEPT_BYTES)
        return window_fill(reader);
    reader->reading = true;
    reader->passing = true;
    all_stream_read(reader->stream, NULL, (size_t)(at - reader->end));
    return ERROR_NONE;
}

/* True: it is over. Otherwise something is under way. */
static bool read_step(struct all_reader *reader, struct read_op *read, enum error *ret_error)
{
    uint64_t at = read->position + read->used;
    bool is_elsewhere = at < reader->end - reader->window_size || at > reader->end;
    if (reader->follows && is_elsewhere) /* There is only what comes next. */
        read->position = at = reader->end;
    window_copy(reader, read);
    if (read->used == read->size || (read->used > 0 && (reader->follows || reader->is_over)))
        return true;
    at = read->position + read->used;
    if (reader->follows && !read->waits && !all_stream_is_ready(reader->stream)) {
        read->would_wait = true;
        return true;
    }
    if (reader->is_over && at >= reader->end) {
        bool is_first = !reader->end_was_told;
        reader->end_was_told = true;
        if (is_first || reader->range->has_end || at > reader->end)
            return true;
        *ret_error = ends_look(reader);
    } else {
        *ret_error = reader_move(reader, at);
    }
    return *ret_error != ERROR_NONE;
}

static void reader_serve(struct all_reader *reader)
{
    while (!reader->reading && reader->look == NULL && !list_empty(&reader->waiting)) {
        enum error error = ERROR_NONE;
        struct read_op *read = container_of(reader->waiting.next, struct read_op, link);
        if (!read_step(reader, read, &error))
            continue;
        list_remove(&read->link);
        reader->given_to = read->position + read->used;
        op_complete(&read->op, error, NULL);
    }
}

static struct read_op *read_of(struct op *op)
{
    return container_of(op, struct read_op, op);
}

/* What the stream gives meanwhile stays in the window. */
static void read_cancel(struct op *op)
{
    list_remove(&read_of(op)->link);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void read_release(struct op *op)
{
    block_pool_give(&op->tree->blocks, read_of(op)->block);
    memory_free(read_of(op));
}

static bool read_reply(struct op *op)
{
    const struct read_op *read = read_of(op);
    if (read->would_wait)
        return reply_errno(op->tree, op->fuse, EAGAIN);
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_data(op->tree, op->fuse, read->block, read->used);
}

void all_reader_read(struct tree *tree, struct fuse_req *request, struct all_reader *reader,
                     size_t size, uint64_t position, bool waits)
{
    struct read_op *read = memory_allocate(sizeof *read);
    uint8_t *block = read == NULL ? NULL : block_pool_take(&tree->blocks);
    if (block == NULL) {
        memory_free(read);
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
        return;
    }
    op_begin(&read->op, tree, request, reader->file->inode, "read");
    read->op.reply = read_reply;
    read->op.replies_outside = true;
    read->op.cancel = read_cancel;
    read->op.release = read_release;
    read->op.is_interruptible = reader->follows;
    read->reader = reader;
    read->position = position;
    read->block = block;
    read->size = size < tree->blocks.block_size ? size : tree->blocks.block_size;
    read->waits = waits;
    list_init(&read->link);
    monitor_enter(tree->monitor);
    op_enter(&read->op);
    if (reader->follows) /* Who reads on has what was given before. */
        all_reader_keep(reader);
    list_push(&reader->waiting, &read->link);
    reader_serve(reader);
    if (!waits && reader->follows && !read->op.complete && !all_stream_is_ready(reader->stream)) {
        read->would_wait = true;
        read_cancel(&read->op);
    }
    monitor_leave(tree->monitor);
    op_settle(&read->op);
}

bool all_reader_is_ready(struct all_reader *reader)
{
    return !reader->follows || !inode_alive(reader->tree, reader->file->inode) ||
           reader->end > reader->given_to ||
           (!reader->reading && all_stream_is_ready(reader->stream));
}

/* ---- opening and closing ---- */

/* A follower reads partitions that were added since from their beginning. */
static void partitions_look(struct timer *timer)
{
    struct all_reader *reader = container_of(timer, struct all_reader, timer);
    const struct catalog_topic *topic = inode_topic(reader->tree, reader->file->inode);
    uint32_t count = reader->range->count;
    executor_timer_start(tree_executor(reader->tree), timer, PARTITIONS_LOOK_MS);
    if (!reader->as_they_come || topic == NULL || topic->partition_count <= count)
        return;
    size_t size = sizeof *reader->range + topic->partition_count * sizeof reader->range->each[0];
    struct range *range = memory_allocate(size);
    if (range == NULL)
        return; /* It is tried again. */
    range->count = topic->partition_count;
    for (uint32_t i = 0; i < range->count; i++)
        range->each[i] = (struct edge){0, INT64_MAX};
    bool was_reading = reader->reading;
    if (!all_stream_edges(reader->stream, range->each) || !stream_renew(reader, range)) {
        memory_free(range);
        return;
    }
    memory_free(reader->range);
    reader->range = range;
    reader->reading = false;
    if (was_reading && window_fill(reader) != ERROR_NONE)
        reader_serve(reader);
}

struct all_reader *all_reader_new(struct tree *tree, struct open_file *file, struct range *range)
{
    struct all_reader *reader = memory_allocate(sizeof *reader);
    if (reader == NULL) {
        memory_free(range);
        return NULL;
    }
    *reader = (struct all_reader){
        .owner = {.caller = file->caller, .read = stream_gave, .arrived = stream_has_more},
        .tree = tree,
        .file = file,
        .range = range,
        .follows = file->inode->class->follows && !range->has_end,
        .timer = {.fire = partitions_look},
    };
    list_init(&reader->waiting);
    if (!stream_renew(reader, range) || !follow_on(reader)) {
        all_reader_close(reader);
        return NULL;
    }
    if (reader->follows)
        executor_timer_start(tree_executor(tree), &reader->timer, PARTITIONS_LOOK_MS);
    return reader;
}

/* Without a record between two readings, which a line that is being given is, the place before it
 * stays. A follower is told from there on, and may hear the last records twice. */
void all_reader_keep(struct all_reader *reader)
{
    const struct range *range = reader->range;
    size_t size = sizeof *range + range->count * sizeof range->each[0];
    bool is_between = !reader->reading && reader->given_to == reader->end;
    if (reader->tree->kept == NULL)
        return;
    struct range *now = memory_allocate(size);
    if (now == NULL)
        return;
    memcpy(now, range, size);
    if (!reader->follows || (is_between && all_stream_edges(reader->stream, now->each))) {
        for (uint32_t i = 0; reader->as_they_come && i < now->count; i++)
            now->each[i].to = now->each[i].from;
        kept_put(reader->tree->kept, KEPT_RANGE, reader->file->kernel_number, now, size);
    }
    memory_free(now);
}

struct all_reader *all_reader_again(struct tree *tree, struct open_file *file, struct slice past)
{
    struct range head;
    if (past.size < sizeof head)
        return NULL;
    memcpy(&head, past.data, sizeof head);
    if (past.size != sizeof head + head.count * sizeof head.each[0])
        return NULL;
    struct range *range = memory_allocate(past.size);
    if (range == NULL)
        return NULL;
    memcpy(range, past.data, past.size);
    return all_reader_new(tree, file, range);
}

void all_reader_close(struct all_reader *reader)
{
    if (reader == NULL)
        return;
    if (reader->look != NULL)
        reader->look->file = NULL;
    executor_timer_stop(tree_executor(reader->tree), &reader->timer);
    all_stream_close(reader->stream, reader->window);
    memory_free(reader->range);
    memory_free(reader);
}
