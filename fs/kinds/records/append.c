/* SPDX-License-Identifier: Apache-2.0 */
/* write(2): lines become batches outside the monitor, all batches are sent in one stay inside, and
 * the answer follows the last acknowledgement. */
#include "fs/kinds/records/append_op.h"

#include "base/crc32c.h"
#include "fs/tree/rehearse.h"
#include "fs/tree/write_room.h"

#include <stdio.h>

/* ---- a line whose rest was refused; under the `writing` lock ---- */

static struct line_rest rest_of(const struct open_file *file, struct slice bytes)
{
    if (lines_kept(&appender_of(file)->lines).size == 0 || !has_lines(file->inode) ||
        bytes.size == 0)
        return (struct line_rest){0};
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
    size_t size = end == NULL ? bytes.size : (size_t)(end - bytes.data) + 1;
    return (struct line_rest){size, crc32c(0, bytes.data, size)};
}

/* A smaller piece without a newline cannot be compared, and counts as a repetition. */
static bool is_repeated(const struct line_rest *refused, struct slice bytes)
{
    if (bytes.size < refused->size)
        return bytes.size == 0 || memchr(bytes.data, '\n', bytes.size) == NULL;
    return crc32c(0, bytes.data, refused->size) == refused->checksum;
}

/* A writer that ignores the failure and goes on with other bytes must not join two lines into one.
 * True: the line begun was dropped for that reason. */
static bool other_line_begins(struct appender *appender, struct slice bytes)
{
    if (appender->refused.size == 0 || is_repeated(&appender->refused, bytes))
        return false;
    appender->refused = (struct line_rest){0};
    lines_drop_kept(&appender->lines);
    return true;
}

static void rest_refuse(struct appender *appender, struct line_rest rest)
{
    appender->refused = lines_kept(&appender->lines).size > 0 ? rest : (struct line_rest){0};
    appender->buffer.has_failed = appender->buffer.first_line.size > 0;
}

static void buffer_note(struct open_file *file, struct slice bytes)
{
    struct appender *appender = appender_of(file);
    bool is_buffer = bytes.size >= (appender->was_short ? 1 : WRITER_BUFFER_BYTES_MIN) &&
                     has_lines(file->inode) && bytes.data[bytes.size - 1] != '\n';
    const uint8_t *end = is_buffer ? memchr(bytes.data, '\n', bytes.size) : NULL;
    size_t size = end == NULL ? 0 : (size_t)(end - bytes.data) + 1;
    if (is_buffer && end == NULL && bytes.size % WRITER_BUFFER_BYTES_MIN == 0)
        size = bytes.size; /* It lies within one long line. */
    appender->buffer = (struct written_buffer){.thread = atomic_load(&file->writer_thread)};
    if (size > 0)
        appender->buffer.first_line = (struct line_rest){size, crc32c(0, bytes.data, size)};
    appender->was_short = false;
}

/* stdio drops a buffer whose write failed, and jq writes on. Its next buffer then begins with the
 * end of a line. Returns how many of the bytes belong to that line, which is dropped. */
static size_t lost_line_take(struct appender *appender, struct slice bytes, pid_t thread)
{
    struct written_buffer *buffer = &appender->buffer;
    if (!buffer->has_failed || thread != buffer->thread ||
        bytes.size < (thread == 0 ? WRITER_BUFFER_BYTES_MIN : 1) || appender->is_stopped ||
        appender->lines.refusing != ERROR_NONE ||
        (buffer->first_line.size > 0 && is_repeated(&buffer->first_line, bytes)))
        return 0;
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
    size_t size = end == NULL ? bytes.size : (size_t)(end - bytes.data) + 1;
    *buffer = (struct written_buffer){.thread = thread, .has_failed = end == NULL};
    appender->was_short = size < bytes.size;
    appender->refused = (struct line_rest){0};
    lines_drop_kept(&appender->lines);
    return size;
}

/* ---- the outcome ---- */

/* Saves the answer for the next program, before the writer gets it. Under the `writing` lock. */
static void write_accept(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    lines_done(&op->previous);
    append_conditions_stored(op);
    appender->refused = (struct line_rest){0};
    appender->follows_piece = append_may_be_cut(op->accepted);
    appender->was_short = op->accepted < op->bytes.size;
    atomic_store(&appender->written_to, op->position + op->accepted);
    atomic_fetch_add_explicit(&appender->line_count, op->line_count, memory_order_relaxed);
    appender_save(op->op.tree, op->file, op->id, op->accepted);
}

static void write_finish(struct append_op *op, const struct append_outcome *outcome)
{
    struct appender *appender = appender_of(op->file);
    enum error error = outcome->error;
    (void)pthread_mutex_lock(&appender->writing);
    if (error != ERROR_NONE && (op->batches != NULL || op->begins_line)) {
        appender->restored_to = op->restored_from;
        if (outcome->prefix_bytes > 0)
            lines_drop_kept(&appender->lines);
        else
            lines_restore(&appender->lines, &op->previous);
    }
    if (error != ERROR_NONE && outcome->prefix_bytes > 0) { /* The next write gets the error. */
        op->accepted = outcome->prefix_bytes;
        error = ERROR_NONE;
    }
    if (error == ERROR_NONE) {
        write_accept(op);
    } else {
        if (appender->follows_piece && outcome->has_stored)
            appender->hidden_error = error;
        appender->follows_piece = false;
        lines_done(&op->previous);
        rest_refuse(appender, op->rest);
        /* A shell writes line by line, and goes on after a failure. */
        appender->is_stopped |= appender->is_conditional && error != ERROR_INTERRUPTED;
        appender_save_failure(op->op.tree, op->file, op->id, error);
    }
    (void)pthread_mutex_unlock(&appender->writing);
    if (op->batches != NULL)
        kept_batches_drop(op->op.tree->kept, op->id);
    op_complete(&op->op, error, error == ERROR_NONE ? NULL : outcome->reason);
}

static void stable_ended(struct stable_wait *wait, enum error error, const char *reason)
{
    struct append_outcome outcome = {.error = error, .has_stored = true};
    if (error != ERROR_NONE)
        (void)snprintf(outcome.reason, sizeof outcome.reason, "%s", reason);
    write_finish(container_of(wait, struct append_op, stable), &outcome);
}

/* Programs repeat a write after EINTR, which would store the records twice. */
static void stable_cancel(struct op *op)
{
    struct stable_wait *wait = &container_of(op, struct append_op, op)->stable;
    stable_wait_cancel(wait);
    stable_ended(wait, op->tree->closing ? ERROR_CLOSING : ERROR_REQUEST_TIMED_OUT,
                 "the wait for stable storage was ended; the records may be stored: read the topic "
                 "before you write again");
}

static void durable_finish(struct append_op *op, const struct append_outcome *outcome)
{
    struct tree *tree = op->op.tree;
    op->stable.done = stable_ended;
    if (outcome->error != ERROR_NONE || op->batches == NULL) {
        write_finish(op, outcome);
    } else if (tree->closing) {
        stable_cancel(&op->op);
    } else {
        op->op.cancel = stable_cancel;
        stable_wait_start(&op->stable, &op->op, op->file,
                          executor_monotonic_ms(tree_executor(tree)) +
                              tree->options.write_timeout_ms);
    }
}

static bool write_reply(struct op *op)
{
    if (op->error != ERROR_NONE)
        return op_reply_status(op);
    return reply_written(op->tree, op->fuse, container_of(op, struct append_op, op)->accepted);
}

/* The first reason is repeated, because many refusals push it out of .errors. A restart loses it.
 */
static enum error stopped_refuse(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    const char *reason = appender->input.reason;
    if (appender->is_conditional) {
        (void)snprintf(op->reason, sizeof op->reason,
                       "an earlier write to this open file has failed, for the reason above: read "
                       "again, and open the file with the new offset");
        return appender->failure == ERROR_INTERRUPTED ? ERROR_MALFORMED : appender->failure;
    }
    (void)snprintf(op->reason, sizeof op->reason,
                   "line %llu: %.400s; no later line is stored until the file is opened again",
                   (unsigned long long)atomic_load(&appender->line_count) + 1,
                   reason[0] != '\0' ? reason : "it was refused");
    return ERROR_MALFORMED;
}

/* When a later piece of a write(2) fails, the kernel returns the count of the earlier ones, and the
 * writer repeats the rest. So that write gets the error. Under the `writing` lock. */
static enum error write_build(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    enum error error = appender->hidden_error;
    if (error == ERROR_NONE) {
        error = appender->is_stopped ? stopped_refuse(op) : append_build(op);
        op->begins_line = error == ERROR_NONE && op->batches == NULL && has_lines(op->op.inode) &&
                          lines_kept(&appender->lines).size > 0;
        return error;
    }
    appender->hidden_error = ERROR_NONE;
    (void)snprintf(op->reason, sizeof op->reason,
                   "the write before this one failed, and its records may be stored: read the "
                   "topic before you write again");
    return error;
}

/* ---- sending ---- */

/* The records and the answer enter the hand-over store in one step. */
static void write_take(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    kept_begin(op->op.tree->kept);
    enum error error = write_behind_add(appender->behind, op);
    if (error == ERROR_NONE)
        write_accept(op);
    kept_end(op->op.tree->kept);
    (void)pthread_mutex_unlock(&appender->writing);
    write_behind_send(appender->behind);
    if (error != ERROR_NONE) {
        append_refuse(op, error);
        return;
    }
    append_batches_free(op);
    write_behind_wait(appender->behind, &op->room);
}

/* A write that is taken succeeds, whatever ends its wait. The next call reports a failure. */
static void room_found(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct append_op *op = container_of(waiter, struct append_op, room);
    (void)error, (void)reason;
    if (op->batches != NULL)
        write_take(op);
    else
        op_complete(&op->op, ERROR_NONE, NULL);
}

static void room_cancel(struct op *op)
{
    struct append_op *append = container_of(op, struct append_op, op);
    list_remove(&append->room.link);
    if (append->batches != NULL)
        append_refuse(append, op->tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED);
    else
        op_complete(op, ERROR_NONE, NULL);
}

/* A durable write is sent as if the file were not buffered, behind all earlier records. */
static void rounds_ended(struct behind_waiter *waiter, enum error error, const char *reason)
{
    struct append_op *op = container_of(waiter, struct append_op, room);
    op->op.cancel = append_cancel;
    if (error == ERROR_NONE) {
        append_send(op);
        return;
    }
    (void)snprintf(op->reason, sizeof op->reason, "%s", reason);
    append_refuse(op, error);
}

/* It waits for room twice. The wait after the taking stops a writer of many files, each of which is
 * empty. The wait before it stops a writer whose signals cut that one short. */
static void write_buffer(struct append_op *op)
{
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    op->op.cancel = room_cancel;
    op->room = (struct behind_waiter){.done = op->is_durable ? rounds_ended : room_found,
                                      .wants_room = !op->is_durable};
    write_behind_wait(appender_of(op->file)->behind, &op->room);
}

/* A buffered write waits for no outage, but fails in one that has lasted timeo: its file would die
 * otherwise. */
static void write_submit(struct append_op *op)
{
    if (op->begins_line)
        append_await_writable(op, append_line_partition(op),
                              op->file->is_buffered ? CLIENT_WRITE_PLAIN : CLIENT_WRITE_LATER,
                              op->needs_look ? append_conditions_look : append_send);
    else if (op->file->is_buffered && op->batches != NULL)
        append_await_writable(op, op->batches->sent.partition, CLIENT_WRITE_PLAIN, write_buffer);
    else if (op->is_conditional && op->batches != NULL)
        append_conditions_send(op);
    else if (op->needs_look)
        append_conditions_look(op);
    else
        append_send(op);
}

/* False: the topic's settings have changed, and the batches have to be built again. Inside the
 * monitor. */
static bool settings_hold(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    struct append_settings settings = append_settings_of(op->op.tree, op->op.inode);
    if (append_settings_equal(&settings, &op->settings))
        return true;
    (void)pthread_mutex_lock(&appender->writing);
    appender->settings = settings;
    appender->restored_to = op->restored_from;
    lines_restore(&appender->lines, &op->previous);
    (void)pthread_mutex_unlock(&appender->writing);
    append_batches_free(op);
    op->begins_line = false;
    return false;
}

static bool write_send(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    monitor_enter(tree->monitor);
    bool is_current = settings_hold(op);
    if (is_current) {
        op_enter(&op->op);
        write_submit(op);
    }
    monitor_leave(tree->monitor);
    return is_current;
}

/* ---- a write that has waited for schemas or settings goes on in the pool ---- */

static void write_rebuild(struct append_op *op);

static void rebuild_run(struct work *work)
{
    struct append_op *op = container_of(work, struct append_op, work);
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    op->build_error = write_build(op);
    (void)pthread_mutex_unlock(&appender->writing);
}

static void rebuild_done(struct work *work)
{
    struct append_op *op = container_of(work, struct append_op, work);
    op->is_building = false;
    open_file_release(op->op.tree, op->file);
    if (op->op.complete) /* The mount is closing. */
        lines_done(&op->previous);
    else if (op->build_error == ERROR_PENDING)
        append_await_schemas(op, write_rebuild);
    else if (op->build_error != ERROR_NONE)
        append_refuse(op, op->build_error);
    else if (op->batches == NULL || settings_hold(op))
        write_submit(op);
    else
        write_rebuild(op);
    op_unref(&op->op);
}

static void write_rebuild(struct append_op *op)
{
    open_file_hold(op->file);
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    op->is_building = true;
    op->work = (struct work){.run = rebuild_run, .done = rebuild_done};
    executor_work(tree_executor(op->op.tree), &op->work);
}

/* Inside the monitor. */
static void settings_take(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    struct append_settings settings = append_settings_of(op->op.tree, op->op.inode);
    (void)pthread_mutex_lock(&appender->writing);
    appender->settings = settings;
    (void)pthread_mutex_unlock(&appender->writing);
}

static void settings_awaited(struct settings_wait *wait)
{
    struct append_op *op = container_of(wait, struct append_op, settings_wait);
    settings_take(op);
    write_rebuild(op);
}

/* No broker refuses a time that its retention removes at once, so the mount needs the retention. */
static bool may_give_time(const struct append_op *op, struct slice bytes)
{
    return op->file->inode->class->format != NULL && bytes.size > 0 &&
           memmem(bytes.data, bytes.size, "\"ts\"", 4) != NULL;
}

/* True: the write waits for the topic's settings, or has failed. */
static bool settings_wait(struct append_op *op, pid_t thread)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    appender->cut_writer = append_may_be_cut(op->bytes.size) ? thread : 0;
    struct slice begun = lines_kept(&appender->lines);
    /* No broker sees an unended line or a blob before the close, whose result shells ignore. */
    bool is_left = inode_is_blob(op->op.inode) ||
                   (has_lines(op->op.inode) && !slice_ends_with(op->bytes, "\n"));
    bool needs_settings = is_left || begun.size + op->bytes.size > SETTINGS_SMALL_WRITE_BYTES ||
                          may_give_time(op, begun) || may_give_time(op, op->bytes);
    (void)pthread_mutex_unlock(&appender->writing);
    op->settings_wait.done = settings_awaited;
    monitor_enter(tree->monitor);
    bool waits = needs_settings && topic_settings_wait(tree, &op->topic_id, &op->settings_wait);
    if (waits) {
        op->deadline_ms =
            executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
        text_add_bytes(&op->copy, op->bytes.data, op->bytes.size);
        op->bytes.data = (const uint8_t *)op->copy.bytes;
        write_room_set_moving(&op->counted_bytes, op->copy.capacity);
        op_enter(&op->op);
    } else {
        settings_take(op);
    }
    if (op->copy.failed) {
        topic_settings_wait_stop(&op->settings_wait);
        append_refuse(op, ERROR_OUT_OF_MEMORY);
    }
    monitor_leave(tree->monitor);
    return waits;
}

/* ---- the request ---- */

static void write_run(struct append_op *op, pid_t thread)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    enum error error;
    do {
        (void)pthread_mutex_lock(&appender->writing);
        appender->cut_writer = append_may_be_cut(op->bytes.size) ? thread : 0;
        error = write_build(op);
        bool has_no_record =
            error == ERROR_NONE && op->batches == NULL && !op->needs_look && !op->begins_line;
        if (has_no_record)
            write_accept(op);
        (void)pthread_mutex_unlock(&appender->writing);
        if (op->is_conditional)
            rehearse_file(tree, op->op.fuse, op->file, NEED_READ);
        if (has_no_record) { /* Nothing needs the monitor. */
            (void)write_reply(&op->op);
            op_unref(&op->op);
            return;
        }
    } while (error == ERROR_NONE && !write_send(op));
    if (error != ERROR_NONE) {
        monitor_enter(tree->monitor);
        op_enter(&op->op);
        if (error == ERROR_PENDING)
            append_await_schemas(op, write_rebuild);
        else
            append_refuse(op, error);
        monitor_leave(tree->monitor);
    }
    op_settle(&op->op);
}

static void drop_note(struct tree *tree, struct open_file *file, const char *reason)
{
    char path[1024];
    monitor_enter(tree->monitor);
    guard_note(tree, file->caller, "write", inode_path(file->inode, path, sizeof path),
               ERROR_MALFORMED, reason);
    monitor_leave(tree->monitor);
}

/* Returns how the bytes go on with the line begun. */
static struct line_rest write_begin(struct tree *tree, struct open_file *file, struct slice bytes)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    bool is_dropped = other_line_begins(appender, bytes);
    struct line_rest rest = rest_of(file, bytes);
    buffer_note(file, bytes);
    (void)pthread_mutex_unlock(&appender->writing);
    if (is_dropped)
        drop_note(tree, file,
                  "the beginning of a line is not stored: the write with its rest failed, and was "
                  "not repeated");
    return rest;
}

void append_write_refused(struct tree *tree, struct open_file *file, struct slice bytes)
{
    struct appender *appender = appender_of(file);
    struct line_rest rest = write_begin(tree, file, bytes);
    (void)pthread_mutex_lock(&appender->writing);
    rest_refuse(appender, rest);
    if (appender->is_conditional) {
        appender->is_stopped = true;
        appender->failure = ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    appender_save(tree, file, 0, 0);
    (void)pthread_mutex_unlock(&appender->writing);
}

/* True: the write is answered with a short count, and the writer goes on at the next line. */
static bool lost_line_skip(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                           const struct file_io *io)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_lock(&appender->writing);
    size_t size = lost_line_take(appender, io->bytes, request_thread(tree, fuse));
    if (size > 0) {
        atomic_store(&appender->written_to, io->position + size);
        appender_save(tree, file, op_asked(), size);
    }
    (void)pthread_mutex_unlock(&appender->writing);
    if (size == 0)
        return false;
    drop_note(tree, file,
              "the end of a line is not stored: the write with its beginning failed, for the "
              "reason above");
    (void)reply_written(tree, fuse, size);
    return true;
}

/* Otherwise only a write that is sent notices new settings, and the old ones may refuse them all.
 */
static void settings_renew_after_failure(struct append_op *op)
{
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    bool has_failed = appender->failure != ERROR_NONE;
    (void)pthread_mutex_unlock(&appender->writing);
    if (!has_failed)
        return;
    monitor_enter(op->op.tree->monitor);
    settings_take(op);
    monitor_leave(op->op.tree->monitor);
}

/* True: there is no memory for the write, and it has failed. Very short lines take long to build,
 * so their memory is counted in `reserved` before that. */
static bool room_lacks(struct append_op *op, size_t *reserved)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    if (op->is_whole)
        return false;
    (void)pthread_mutex_lock(&appender->writing);
    size_t kept = lines_kept(&appender->lines).size;
    (void)pthread_mutex_unlock(&appender->writing);
    size_t lasting =
        has_lines(op->file->inode) ? write_room_line_after(kept, op->bytes) : kept + op->bytes.size;
    size_t size = has_lines(op->file->inode) ? write_room_size_of_lines(op->bytes) : op->bytes.size;
    if (write_room_find(tree, op->op.fuse, size, lasting, op->reason)) {
        write_room_set_moving(reserved, size > op->bytes.size ? WRITE_ROOM_COPIES * size : 0);
        return false;
    }
    monitor_enter(tree->monitor);
    op_enter(&op->op);
    append_refuse(op, ERROR_MEMORY_LIMIT);
    monitor_leave(tree->monitor);
    return true;
}

void append_write(struct tree *tree, struct fuse_req *fuse, struct open_file *file,
                  const struct file_io *io)
{
    if (appender_repeats_failure(tree, fuse, file, "write") || lost_line_skip(tree, fuse, file, io))
        return;
    struct append_op *op = append_op_new(tree, fuse, file->inode, "write");
    appender_note_thread(appender_of(file), request_thread(tree, fuse));
    op->op.caller = file->caller;
    op->op.sized = file->inode;
    op->op.reply = write_reply;
    op->op.replies_outside = true;
    op->finish = io->is_durable ? durable_finish : write_finish;
    op->file = file;
    op->id = op->op.request;
    op->bytes = io->bytes;
    op->is_whole = io->is_whole;
    op->is_durable = io->is_durable;
    op->receipts = io->receipts;
    op->rest = write_begin(tree, file, io->bytes);
    op->position = io->position;
    op->route.partition = file->inode->index;
    pid_t thread = request_thread(tree, fuse);
    if (file->inode->index < 0) {
        monitor_enter(tree->monitor);
        append_route(op, io->bytes.size, thread);
        monitor_leave(tree->monitor);
    }
    settings_renew_after_failure(op);
    size_t reserved = 0;
    if (room_lacks(op, &reserved) ||
        (!client_catalog_is_current(tree->broker) && settings_wait(op, thread)))
        op_settle(&op->op);
    else
        write_run(op, thread);
    write_room_set_moving(&reserved, 0);
}
