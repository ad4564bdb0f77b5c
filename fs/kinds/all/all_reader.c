/* SPDX-License-Identifier: Apache-2.0 */
/* read(2) on the merged records of a topic. */
#include "fs/kinds/all/all_reader.h"

#include "base/memory.h"
#include "fs/kinds/all/all_reader_state.h"
#include "fs/tree/activity.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"

#include <errno.h>

/* One read(2). */
struct read_op {
    struct op op;
    struct list link;
    struct all_reader *reader;
    uint64_t file_position;
    uint64_t position; /* In the stream. */
    uint8_t *block;
    size_t size;
    size_t used;
    bool waits;
    bool needs_all;
    bool has_looked;   /* For new records behind the end. */
    bool has_searched; /* A search answers after one read of the stream. */
    bool would_wait;   /* And the file is open with O_NONBLOCK. */
    uint8_t exact[];   /* The block of a reader with an exact_size. */
};

static void reader_serve(struct all_reader *reader);

/* ---- checkpoints ---- */

static uint64_t merged_to(const struct all_reader *reader)
{
    return reader->end > reader->merged_before ? reader->end : reader->merged_before;
}

static void candidate_promote(struct all_reader *reader, uint64_t position)
{
    if (reader->candidate.range == NULL || position < reader->candidate.position)
        return;
    memory_free(reader->checkpoint.range);
    reader->checkpoint = reader->candidate;
    reader->candidate.range = NULL;
    reader->is_kept = false;
}

/* A read begins at `position`, so the reader has the bytes before it. */
static void checkpoint_advance(struct all_reader *reader, uint64_t position)
{
    size_t given = 0;
    candidate_promote(reader, position);
    if (reader->candidate.range != NULL || !reader->has_moved || reader->tree->kept == NULL)
        return;
    reader->candidate.range = all_stream_rest(reader->stream, &given);
    reader->candidate.position = reader->end - given;
    reader->has_moved = reader->candidate.range == NULL;
    candidate_promote(reader, position);
}

/* For a new stream, which begins at reader->end. */
static void checkpoint_reset(struct all_reader *reader)
{
    memory_free(reader->candidate.range);
    reader->candidate.range = NULL;
    reader->has_moved = true;
    reader->is_merged = false;
    checkpoint_advance(reader, reader->end);
}

/* A follower's checkpoint ends behind the records that have just come. */
static void checkpoint_extend(struct all_reader *reader)
{
    size_t given;
    struct range *before = reader->checkpoint.range;
    struct range *now = before == NULL ? NULL : all_stream_rest(reader->stream, &given);
    if (now == NULL)
        return;
    for (uint32_t i = 0; i < now->count; i++)
        now->each[i].from = i < before->count ? before->each[i].from : 0;
    memory_free(before);
    reader->checkpoint.range = now;
}

void all_reader_keep(struct all_reader *reader)
{
    struct kept *kept = reader->tree->kept;
    const struct range *rest = reader->checkpoint.range;
    if (kept == NULL || rest == NULL)
        return;
    const struct kept_cursor cursor = {.size = sizeof cursor,
                                       .end_was_told = reader->end_was_told,
                                       .is_merged = reader->is_merged,
                                       .end_request = reader->end_request,
                                       .position = reader->checkpoint.position,
                                       .merged_to = merged_to(reader),
                                       .given_to = reader->given_to,
                                       .shift = reader->shift};
    /* Only a reader that does not follow can go back to the start of its range. */
    const struct range *range = reader->follows ? rest : reader->range;
    uint64_t file = reader->file->kernel_number;
    ledger_begin(kept_ledger(kept));
    kept_put(kept, KEPT_RANGE, file, range, range_bytes(range->count));
    kept_put_with(kept, KEPT_CURSOR, file, &cursor, sizeof cursor,
                  slice_from(rest, reader->follows ? 0 : range_bytes(rest->count)));
    ledger_end(kept_ledger(kept));
    reader->is_kept = true;
}

/* ---- the stream ---- */

/* The owner's edges, read from the beginning or on. False: out of memory. */
static bool stream_renew(struct all_reader *reader, const struct range *range)
{
    if (reader->stream != NULL && !all_stream_save_places(reader->stream))
        return false;
    struct all_stream *stream = all_stream_new(reader->tree, reader->file->inode, range,
                                               reader->as_they_come, &reader->owner);
    if (stream == NULL)
        return false;
    all_stream_close(reader->stream, NULL);
    reader->stream = stream;
    reader->is_over = false;
    return true;
}

/* A file that is followed goes on behind the end of its range, with whatever comes. False: out of
 * memory. */
static bool follow_on(struct all_reader *reader)
{
    struct range *range = reader->range;
    if (!reader->follows || reader->as_they_come || !all_stream_is_over(reader->stream))
        return true;
    range_follow(range);
    reader->as_they_come = true;
    return stream_renew(reader, range);
}

static void read_answer(struct all_reader *reader, struct read_op *read, enum error error,
                        const char *reason)
{
    list_remove(&read->link);
    if (read->used > 0) {
        reader->given_to = read->position + read->used;
        reader->is_kept = reader->is_kept && !reader->end_was_told && !reader->follows;
        reader->end_was_told = false;
    }
    if (!reader->is_kept)
        all_reader_keep(reader);
    op_complete(&read->op, error, reason);
}

/* Fails the first read, unless it may return the bytes that it has. */
static void read_fail(struct all_reader *reader, enum error error, const char *reason)
{
    if (list_empty(&reader->waiting))
        return;
    struct read_op *read = container_of(reader->waiting.next, struct read_op, link);
    read_answer(reader, read, read->used > 0 && !read->needs_all ? ERROR_NONE : error, reason);
}

static void poll_wake(struct all_reader *reader)
{
    if (reader->file->poll_handle != NULL && all_reader_is_ready(reader))
        open_file_wake(reader->tree, reader->file);
}

static void size_tell(const struct all_reader *reader)
{
    if (!reader->follows && reader->owner.search == NULL)
        all_inode_reached(reader->file->inode, merged_to(reader),
                          reader->is_merged ? reader->range : NULL);
}

static void range_progress(struct all_reader *reader)
{
    bool is_over = all_stream_is_over(reader->stream);
    /* Retention has removed records of the checkpoint. Those that follow keep their positions. */
    if (is_over && reader->end < reader->merged_before && (reader->follows || reader->is_merged)) {
        reader->given_to = reader->end = reader->merged_before;
        reader->window_size = 0;
    }
    reader->is_merged = reader->is_merged || is_over;
    size_tell(reader);
}

static void stream_gave(struct all_stream_owner *owner, size_t got, enum error error)
{
    struct all_reader *reader = container_of(owner, struct all_reader, owner);
    reader->reading = false;
    reader->end += got;
    reader->window_size = reader->passing ? 0 : reader->window_size + got;
    reader->is_over = got == 0 && error == ERROR_NONE &&
                      (owner->search == NULL || all_stream_is_over(reader->stream));
    reader->has_moved = true;
    reader->is_kept = false;
    if (reader->as_they_come)
        checkpoint_extend(reader);
    else
        range_progress(reader);
    if (error == ERROR_NONE && !follow_on(reader))
        error = ERROR_OUT_OF_MEMORY;
    reader->has_failed = error != ERROR_NONE;
    if (error != ERROR_NONE)
        read_fail(reader, error, owner->reason);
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
    size_t capacity = reader->exact_size > 0 ? reader->exact_size : WINDOW_BYTES;
    if (reader->exact_size > 0) {
        memory_free(reader->window);
        reader->window = NULL;
        reader->window_size = 0;
    }
    if (reader->window == NULL)
        reader->window = memory_allocate_raw(capacity);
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
                    capacity - reader->window_size);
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
        range_continue(fresh, old);
        if (stream_renew(reader, fresh))
            checkpoint_reset(reader);
        else
            error = ERROR_OUT_OF_MEMORY;
        range_join(fresh, old);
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
    range_ask_end(op, reader->file->inode, tree->options.write_timeout_ms, ends_known);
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
        reader->end = reader->merged_before = 0;
        reader->window_size = 0;
        checkpoint_reset(reader);
    }
    if (at - reader->end <= WINDOW_KEPT_BYTES)
        return window_fill(reader);
    reader->reading = true;
    reader->passing = true;
    all_stream_read(reader->stream, NULL, (size_t)(at - reader->end));
    return ERROR_NONE;
}

/* A follower can read only what is near. A read elsewhere gets what comes next. */
static void read_place(struct all_reader *reader, struct read_op *read)
{
    uint64_t at = read->file_position + reader->shift;
    if (at < reader->end - reader->window_size || at > merged_to(reader))
        reader->shift = reader->given_to - read->file_position;
    read->position = read->file_position + reader->shift;
}

/* At the end a read gives nothing; the next one looks for new records. True: it gives nothing. */
static bool read_meets_end(struct all_reader *reader, struct read_op *read)
{
    bool is_repeated = read->op.request != 0 && read->op.request == reader->end_request;
    bool reads_on = (reader->end_was_told && !is_repeated) || read->position > reader->end;
    if (reads_on && !read->has_looked && !reader->range->has_end) {
        read->has_looked = true;
        return false;
    }
    if (!reader->end_was_told) {
        reader->end_was_told = true;
        reader->end_request = read->op.request;
        reader->is_kept = false;
    }
    return true;
}

/* True: it is over. Otherwise something is under way. */
static bool read_step(struct all_reader *reader, struct read_op *read, enum error *ret_error)
{
    if (reader->follows)
        read_place(reader, read);
    checkpoint_advance(reader, read->position);
    window_copy(reader, read);
    if (read->used == read->size || read->has_searched ||
        (read->used > 0 && (reader->follows || reader->is_over)))
        return true;
    uint64_t at = read->position + read->used;
    if (reader->follows && !read->waits && !all_stream_is_ready(reader->stream)) {
        read->would_wait = true;
        return true;
    }
    if (reader->is_over && at >= reader->end) {
        if (read_meets_end(reader, read))
            return true;
        *ret_error = ends_look(reader);
    } else {
        read->has_searched = reader->owner.search != NULL;
        *ret_error = reader_move(reader, at);
    }
    return *ret_error != ERROR_NONE;
}

static void reader_serve(struct all_reader *reader)
{
    while (!reader->reading && reader->look == NULL && !list_empty(&reader->waiting)) {
        enum error error = ERROR_NONE;
        struct read_op *read = container_of(reader->waiting.next, struct read_op, link);
        if (read_step(reader, read, &error))
            read_answer(reader, read, error, NULL);
        else if (!reader->is_kept)
            all_reader_keep(reader);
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
    if (read_of(op)->block != read_of(op)->exact)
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
    return activity_reply_records(op, read->block, read->used);
}

void all_reader_read(struct tree *tree, struct fuse_req *request, struct all_reader *reader,
                     const struct file_io *io)
{
    bool is_exact =
        reader->owner.search != NULL || (reader->follows && tree->guard.visitors != NULL);
    size_t exact_size = is_exact ? io->size : 0;
    struct read_op *read = memory_allocate_raw(sizeof *read + exact_size);
    uint8_t *block = read == NULL     ? NULL
                     : exact_size > 0 ? read->exact
                                      : block_pool_take(&tree->blocks);
    if (block == NULL) {
        memory_free(read);
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
        return;
    }
    memset(read, 0, sizeof *read);
    op_begin(&read->op, tree, request, reader->file->inode, "read");
    read->op.reply = read_reply;
    read->op.replies_outside = true;
    read->op.cancel = read_cancel;
    read->op.release = read_release;
    read->op.is_interruptible = reader->follows;
    read->reader = reader;
    read->file_position = read->position = io->position;
    read->block = block;
    read->size = io->size < tree->blocks.block_size ? io->size : tree->blocks.block_size;
    read->waits = io->waits;
    read->needs_all = io->needs_all && !reader->follows;
    list_init(&read->link);
    monitor_enter(tree->monitor);
    op_enter(&read->op);
    reader->exact_size = exact_size;
    list_push(&reader->waiting, &read->link);
    reader_serve(reader);
    if (!io->waits && reader->follows && !read->op.complete &&
        !all_stream_is_ready(reader->stream)) {
        read->would_wait = true;
        read_cancel(&read->op);
    }
    monitor_leave(tree->monitor);
    op_settle(&read->op);
}

bool all_reader_is_ready(struct all_reader *reader)
{
    if (!reader->follows || !inode_alive(reader->tree, reader->file->inode) ||
        merged_to(reader) > reader->given_to)
        return true;
    if (reader->reading)
        return false;
    /* After a restart the stream first gives bytes that the reader has. They are no news. */
    if (reader->end < reader->given_to && !reader->as_they_come)
        return reader->has_failed || window_fill(reader) != ERROR_NONE;
    return all_stream_is_ready(reader->stream);
}

/* ---- opening and closing ---- */

/* A follower reads partitions that were added since from their beginning. */
static void partitions_look(struct timer *timer)
{
    struct all_reader *reader = container_of(timer, struct all_reader, timer);
    const struct catalog_topic *topic = inode_topic(reader->tree, reader->file->inode);
    executor_timer_start(tree_executor(reader->tree), timer, PARTITIONS_LOOK_MS);
    if (!reader->as_they_come || topic == NULL || topic->partition_count <= reader->range->count)
        return;
    size_t given = 0;
    struct range *rest = all_stream_rest(reader->stream, &given);
    struct range *range =
        rest == NULL || given > 0 ? NULL : range_grow(rest, topic->partition_count);
    memory_free(rest);
    bool was_reading = reader->reading;
    if (range == NULL || !stream_renew(reader, range)) { /* It is tried again. */
        memory_free(range);
        return;
    }
    memory_free(reader->range);
    reader->range = range;
    reader->reading = false;
    if (was_reading && window_fill(reader) != ERROR_NONE)
        reader_serve(reader);
}

/* Takes the ranges and places over. `rest` is NULL or gives the bytes from cursor->position on. */
static struct all_reader *reader_new(struct tree *tree, struct open_file *file, struct range *range,
                                     struct range *rest, struct client_place *places,
                                     const struct kept_cursor *cursor)
{
    struct all_reader *reader = memory_allocate(sizeof *reader);
    if (reader == NULL) {
        memory_free(range);
        memory_free(rest);
        memory_free(places);
        return NULL;
    }
    *reader = (struct all_reader){
        .owner = {.caller = file->caller, .read = stream_gave, .arrived = stream_has_more},
        .tree = tree,
        .file = file,
        .range = range,
        .follows = file->inode->class->follows && !range->has_end,
        .end_was_told = cursor->end_was_told,
        .end_request = cursor->end_request,
        .end = cursor->position,
        .merged_before = cursor->merged_to,
        .given_to = cursor->given_to,
        .shift = cursor->shift,
        .timer = {.fire = partitions_look},
    };
    reader->owner.fails_below_start = all_file_of(file)->must_miss_nothing;
    reader->owner.search = all_file_of(file)->search;
    reader->owner.places = places;
    reader->owner.place_count = places == NULL ? 0 : range->count;
    list_init(&reader->waiting);
    bool has_stream = stream_renew(reader, rest != NULL ? rest : range) && follow_on(reader);
    memory_free(rest);
    if (has_stream)
        checkpoint_reset(reader);
    if (!has_stream || (tree->kept != NULL && reader->checkpoint.range == NULL)) {
        all_reader_close(reader);
        return NULL;
    }
    if (reader->follows && file->inode->index < 0)
        executor_timer_start(tree_executor(tree), &reader->timer, PARTITIONS_LOOK_MS);
    reader->is_merged = cursor->is_merged;
    size_tell(reader);
    return reader;
}

struct all_reader *all_reader_new(struct tree *tree, struct open_file *file, struct range *range,
                                  struct client_place *places)
{
    return reader_new(tree, file, range, NULL, places, &(struct kept_cursor){0});
}

struct all_reader *all_reader_resume(struct tree *tree, struct open_file *file, struct slice range)
{
    struct kept_cursor cursor;
    struct slice behind =
        kept_read(kept_left(tree->kept, KEPT_CURSOR, file->kernel_number), &cursor, sizeof cursor);
    /* An older program kept no cursor. Its `tail -f` must not be told the end a second time. */
    if (slice_is_null(behind))
        cursor.end_was_told = true;
    struct range *whole = range_copy(range);
    struct range *rest = range_copy(behind);
    if (whole != NULL && (rest != NULL || behind.size == 0))
        return reader_new(tree, file, whole, rest, NULL, &cursor);
    memory_free(whole);
    memory_free(rest);
    return NULL;
}

size_t all_reader_held_bytes(const struct all_reader *reader)
{
    return reader->window_size + all_stream_held_bytes(reader->stream);
}

void all_reader_close(struct all_reader *reader)
{
    if (reader == NULL)
        return;
    if (reader->look != NULL)
        reader->look->file = NULL;
    executor_timer_stop(tree_executor(reader->tree), &reader->timer);
    all_stream_close(reader->stream, reader->window);
    memory_free(reader->owner.places);
    memory_free(reader->range);
    memory_free(reader->checkpoint.range);
    memory_free(reader->candidate.range);
    memory_free(reader);
}
