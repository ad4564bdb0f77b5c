/* SPDX-License-Identifier: Apache-2.0 */
/* write(2) and fsync(2) on the file of a whole topic. */
#include "fs/kinds/all/all_writer.h"

#include "base/memory.h"
#include "client/gather.h"
#include "client/produce.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/line_record.h"
#include "fs/tree/kept.h"
#include "handle/broker.h"
#include "record/batch.h"
#include "record/partitioner.h"

#include <stdio.h>

enum {
    STICKY_BYTES = 16384, /* batch.size of the Java client: then another partition is chosen. */
    PART_NAME_BYTES = 16,
};

/* Inside the monitor, but for `kept`, which the file's `writing` lock is around. */
struct all_writer {
    struct inode **parts; /* The partitions' files that were written; NULL: not yet. */
    uint32_t count;
    int32_t sticky; /* Where records without a key go; -1: nowhere yet. */
    size_t sticky_bytes;
    pid_t cut_thread;  /* Its next write may go on with the last one: see append_may_be_cut. */
    struct lines kept; /* Of formats: the line begun. Without one it is in file->lines. */
};

/* The lines of one write for one partition. */
struct part {
    struct append_watch watch;
    struct part_write *owner;
    int32_t index;
    struct text lines;
    uint64_t line_count;
    struct inode *inode; /* One reference. */
    enum error error;
};

/* A write(2) to several partitions. */
struct part_write {
    struct op op;
    struct open_file *file; /* Held. */
    struct task task;
    size_t accepted;
    uint64_t line_count;
    uint32_t pending;
    bool is_cut;           /* The line begun has changed, */
    struct lines previous; /* from this: for when nothing is stored. */
    char reason[300];
    uint32_t count;
    struct part parts[]; /* By partition; without lines where there are none. */
};

struct all_writer *all_writer_new(void)
{
    struct all_writer *writer = memory_allocate(sizeof *writer);
    if (writer != NULL)
        writer->sticky = -1;
    return writer;
}

void all_writer_free(struct tree *tree, struct all_writer *writer)
{
    if (writer == NULL)
        return;
    for (uint32_t i = 0; i < writer->count; i++)
        inode_unref(&tree->inodes, writer->parts[i], 1);
    memory_free(writer->parts);
    lines_done(&writer->kept);
    memory_free(writer);
}

struct lines *all_writer_lines(struct open_file *file)
{
    bool has_keys = all_file_of(file)->all_writer != NULL && file->inode->class->format != NULL;
    return has_keys ? &all_file_of(file)->all_writer->kept : &appender_of(file)->lines;
}

/* ---- partitions ---- */

/* The partition's own file, in the same directory. NULL: out of memory. */
static struct inode *part_of(struct tree *tree, const struct open_file *file, int32_t index)
{
    struct all_writer *writer = all_file_of(file)->all_writer;
    char name[PART_NAME_BYTES];
    if ((uint32_t)index >= writer->count) {
        uint32_t count = (uint32_t)index + 1;
        struct inode **parts = memory_allocate_array(count, sizeof(struct inode *));
        if (parts == NULL)
            return NULL;
        if (writer->count > 0)
            memcpy(parts, writer->parts, writer->count * sizeof(struct inode *));
        memory_free(writer->parts);
        writer->parts = parts;
        writer->count = count;
    }
    if (writer->parts[index] == NULL) {
        (void)snprintf(name, sizeof name, "%d", index);
        struct inode_key key = {.class = file->inode->class->part,
                                .parent = file->inode->parent,
                                .index = index,
                                .name = slice_of(name)};
        writer->parts[index] = inode_get(&tree->inodes, &key);
    }
    return writer->parts[index];
}

static int32_t leader_of(struct tree *tree, const struct catalog_topic *topic, uint32_t index)
{
    struct catalog_partition partition;
    return catalog_partition_find(tree->broker->catalog, topic, (int32_t)index, &partition)
               ? partition.leader
               : -1;
}

/* Any that has a leader; any at all where none has. */
static int32_t sticky_choose(struct tree *tree, const struct catalog_topic *topic)
{
    uint32_t led = 0;
    uint64_t random = executor_random(tree_executor(tree));
    for (uint32_t i = 0; i < topic->partition_count; i++)
        led += leader_of(tree, topic, i) >= 0;
    if (led == 0)
        return (int32_t)(random % topic->partition_count);
    uint32_t left = (uint32_t)(random % led), i = 0;
    for (;; i++) {
        if (leader_of(tree, topic, i) >= 0 && left-- == 0)
            return (int32_t)i;
    }
}

/* Where the lines without a key of this write go; gives the number of partitions, 0: the topic is
 * gone. */
static uint32_t sticky_look(struct tree *tree, struct open_file *file, size_t size, pid_t thread)
{
    struct all_writer *writer = all_file_of(file)->all_writer;
    const struct catalog_topic *topic = inode_topic(tree, file->inode);
    if (topic == NULL)
        return 0;
    bool goes_on = writer->cut_thread != 0 && writer->cut_thread == thread;
    if (writer->sticky < 0 || (writer->sticky_bytes >= STICKY_BYTES && !goes_on)) {
        writer->sticky = sticky_choose(tree, topic);
        writer->sticky_bytes = 0;
    }
    writer->sticky_bytes += size;
    writer->cut_thread = append_may_be_cut(size) ? thread : 0;
    return topic->partition_count;
}

/* ---- several partitions ---- */

static struct part_write *write_of(struct op *op)
{
    return container_of(op, struct part_write, op);
}

static void write_release(struct op *op)
{
    struct part_write *write = write_of(op);
    for (uint32_t i = 0; i < write->count; i++)
        text_done(&write->parts[i].lines);
    memory_free(write);
}

static bool write_reply(struct op *op)
{
    struct part_write *write = write_of(op);
    bool taken = op->error != ERROR_NONE ? reply_error(op->tree, op->fuse, op->error)
                                         : reply_written(op->tree, op->fuse, write->accepted);
    kept_answered(op->tree, op->request);
    return taken;
}

/* The appends go on, and may succeed. */
static void write_cancel(struct op *op)
{
    op_complete(op, ERROR_STORAGE,
                "interrupted before its records were acknowledged: they may be "
                "there");
}

/* As in append.c: what failed is as if it had not come, or ends on a record's edge. */
static void kept_settle(struct part_write *write, bool has_failed, bool is_stored)
{
    struct lines *kept = &all_file_of(write->file)->all_writer->kept;
    if (!write->is_cut)
        return;
    (void)pthread_mutex_lock(&appender_of(write->file)->writing);
    if (has_failed && !is_stored) {
        lines_restore(kept, &write->previous);
    } else {
        lines_done(&write->previous);
        if (has_failed)
            lines_drop_kept(kept);
    }
    kept_write(write->op.tree, write->file, kept, has_failed ? 0 : write->op.request,
               write->accepted);
    (void)pthread_mutex_unlock(&appender_of(write->file)->writing);
}

/* All partitions have answered. */
static void write_end(struct task *task)
{
    struct part_write *write = container_of(task, struct part_write, task);
    struct tree *tree = write->op.tree;
    const struct part *failed = NULL;
    uint64_t stored = 0;
    for (uint32_t i = 0; i < write->count; i++) {
        const struct part *part = &write->parts[i];
        if (part->error != ERROR_NONE && failed == NULL)
            failed = part;
        else if (part->error == ERROR_NONE)
            stored += part->line_count;
    }
    if (failed != NULL)
        (void)snprintf(
            write->reason, sizeof write->reason,
            "%llu of %llu lines are stored; not those of partition %d: %s",
            (unsigned long long)stored, (unsigned long long)write->line_count, failed->index,
            failed->inode != NULL && failed->inode->error != NULL ? failed->inode->error
                                                                  : error_text(failed->error));
    kept_settle(write, failed != NULL, stored > 0);
    if (failed == NULL)
        atomic_fetch_add_explicit(&appender_of(write->file)->line_count, write->line_count,
                                  memory_order_relaxed);
    if (!write->op.complete)
        op_complete(&write->op, failed == NULL ? ERROR_NONE : failed->error,
                    failed == NULL ? NULL : write->reason);
    for (uint32_t i = 0; i < write->count; i++)
        inode_unref(&tree->inodes, write->parts[i].inode, 1);
    open_file_release(tree, write->file);
    op_unref(&write->op);
}

static void part_done(struct append_watch *watch, enum error error)
{
    struct part *part = container_of(watch, struct part, watch);
    struct part_write *write = part->owner;
    part->error = error;
    if (error == ERROR_NONE && watch->accepted < part->lines.size)
        part->error = ERROR_MESSAGE_TOO_LARGE; /* The limit has just been lowered. */
    if (--write->pending == 0)
        executor_post(tree_executor(write->op.tree), &write->task);
}

/* Puts each line to those of its partition. The error of a line that is refused, with a reason;
 * those before it count when there are some. */
static enum error lines_spread(struct part_write *write, struct slice bytes, int32_t sticky)
{
    struct open_file *file = write->file;
    struct lines_cut cut;
    struct slice line;
    enum error error = ERROR_NONE;
    int64_t now_ms = executor_wall_clock_ms(tree_executor(write->op.tree));
    const struct record_format *format = file->inode->class->format;
    lines_cut_start(&cut, &all_file_of(file)->all_writer->kept, bytes,
                    append_line_bytes_max(&appender_of(file)->settings, format));
    lines_cut_check(&cut, format, &appender_of(file)->input);
    for (;; write->line_count++) {
        struct record record;
        size_t before = cut.taken;
        error = lines_cut_next(&cut, &line);
        if (error != ERROR_NONE)
            break;
        const uint8_t *end = line.data + line.size;
        bool is_first = atomic_load(&appender_of(file)->line_count) + write->line_count == 0;
        error = line_prepare(&write->op.tree->options, file, is_first, &line);
        if (error == ERROR_NOT_FOUND)
            continue;
        if (error == ERROR_NONE)
            error = line_to_record(file, line, now_ms, &record);
        if (error == ERROR_NONE && BATCH_HEADER_BYTES + record_size(&record, 0, 0) >
                                       (size_t)appender_of(file)->settings.batch_bytes_max)
            error = ERROR_MESSAGE_TOO_LARGE;
        if (error != ERROR_NONE) {
            lines_cut_back(&cut, before);
            break;
        }
        int32_t index =
            slice_is_null(record.key) ? sticky : partition_of_key(record.key, write->count);
        struct text *text = &write->parts[index].lines;
        /* With its '\r': the line is prepared once more, for its partition. */
        text_add_bytes(text, line.data, (size_t)(end - line.data));
        if (format->measure == NULL)
            text_add_bytes(text, "\n", 1);
        write->parts[index].line_count++;
        if (text->failed)
            return ERROR_OUT_OF_MEMORY;
    }
    bool is_whole = error == ERROR_NOT_FOUND;
    write->accepted = is_whole ? bytes.size : cut.taken;
    if (!is_whole && cut.taken == 0) {
        (void)snprintf(write->reason, sizeof write->reason, "%s %llu: %s",
                       format->measure == NULL ? "line" : "record",
                       (unsigned long long)atomic_load(&appender_of(file)->line_count) + 1,
                       error == ERROR_MESSAGE_TOO_LARGE
                           ? "the record is larger than max.message.bytes"
                           : appender_of(file)->input.reason);
        if (error != ERROR_OUT_OF_MEMORY)
            lines_cut_refuse(&cut, error);
        return error;
    }
    error = lines_cut_finish(&cut, is_whole, &write->previous);
    write->is_cut = error == ERROR_NONE;
    return error;
}

static struct part_write *write_new(struct tree *tree, struct fuse_req *request,
                                    struct open_file *file, uint32_t count)
{
    struct part_write *write = memory_allocate(sizeof *write + count * sizeof write->parts[0]);
    if (write == NULL)
        return NULL;
    op_begin(&write->op, tree, request, file->inode, "write");
    write->op.reply = write_reply;
    write->op.cancel = write_cancel;
    write->op.release = write_release;
    write->file = file;
    write->count = count;
    write->task.run = write_end;
    list_init(&write->task.link);
    for (uint32_t i = 0; i < count; i++)
        write->parts[i] = (struct part){.watch = {.done = part_done, .request = write->op.request},
                                        .owner = write,
                                        .index = (int32_t)i};
    return write;
}

/* Finds the files of the partitions that have got lines. Inside the monitor. */
static enum error parts_find(struct part_write *write)
{
    struct tree *tree = write->op.tree;
    for (uint32_t i = 0; i < write->count; i++) {
        if (write->parts[i].line_count == 0)
            continue;
        struct inode *inode = part_of(tree, write->file, (int32_t)i);
        if (inode == NULL)
            return ERROR_OUT_OF_MEMORY;
        write->parts[i].inode = inode_ref(inode);
        write->pending++;
    }
    return ERROR_NONE;
}

static void write_spread(struct tree *tree, struct fuse_req *request, struct open_file *file,
                         struct slice bytes, uint32_t count, int32_t sticky)
{
    struct part_write *write = write_new(tree, request, file, count);
    if (write == NULL) {
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
        return;
    }
    (void)pthread_mutex_lock(&appender_of(file)->writing);
    appender_of(file)->cut_writer =
        append_may_be_cut(bytes.size) ? request_thread(tree, request) : 0;
    enum error error = lines_spread(write, bytes, sticky);
    (void)pthread_mutex_unlock(&appender_of(file)->writing);
    monitor_enter(tree->monitor);
    op_enter(&write->op);
    if (error == ERROR_NONE)
        error = parts_find(write);
    /* Ours until write_end: nothing ends before all are begun. */
    open_file_hold(file);
    atomic_fetch_add_explicit(&write->op.references, 1, memory_order_relaxed);
    write->pending++;
    if (error != ERROR_NONE)
        op_complete(&write->op, error, write->reason[0] != '\0' ? write->reason : NULL);
    monitor_leave(tree->monitor);
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++) {
        struct part *part = &write->parts[i];
        if (part->inode == NULL ||
            append_lines(tree, file, part->inode, slice_from(part->lines.bytes, part->lines.size),
                         &part->watch))
            continue;
        monitor_enter(tree->monitor);
        part_done(&part->watch, ERROR_OUT_OF_MEMORY);
        monitor_leave(tree->monitor);
    }
    monitor_enter(tree->monitor);
    if (error != ERROR_NONE)
        write->pending = 1;
    if (--write->pending == 0)
        executor_post(tree_executor(tree), &write->task);
    monitor_leave(tree->monitor);
    op_settle(&write->op);
}

void all_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
               const struct file_io *io)
{
    struct slice bytes = io->bytes;
    struct all_writer *writer = all_file_of(file)->all_writer;
    bool has_keys = file->inode->class->format != NULL;
    monitor_enter(tree->monitor);
    uint32_t count = sticky_look(tree, file, bytes.size, request_thread(tree, request));
    (void)kept_partition_again(tree->kept, op_asked(), &writer->sticky);
    int32_t sticky = writer->sticky;
    struct inode *part = count == 0 || has_keys ? NULL : part_of(tree, file, sticky);
    if (part != NULL)
        atomic_store(&appender_of(file)->appends_to, part);
    monitor_leave(tree->monitor);
    if (count == 0)
        (void)reply_error(tree, request, ERROR_STALE);
    else if (has_keys)
        write_spread(tree, request, file, bytes, count, sticky);
    else if (part == NULL)
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
    else
        append_write(tree, request, file, bytes, io->position);
}

void all_writer_end_line(struct tree *tree, struct open_file *file)
{
    struct all_writer *writer = all_file_of(file)->all_writer;
    bool is_blob = inode_is_blob(file->inode);
    struct record record;
    if (writer == NULL || lines_kept(is_blob ? &appender_of(file)->lines : &writer->kept).size == 0)
        return;
    (void)pthread_mutex_lock(&appender_of(file)->writing);
    if (!is_blob) {
        lines_done(&appender_of(file)->lines);
        appender_of(file)->lines = writer->kept;
        writer->kept = (struct lines){.turn = writer->kept.turn + 1};
    }
    const struct catalog_topic *topic = inode_topic(tree, file->inode);
    int64_t now_ms = executor_wall_clock_ms(tree_executor(tree));
    int32_t index = is_blob && topic != NULL ? sticky_choose(tree, topic) : writer->sticky;
    struct slice line = lines_kept(&appender_of(file)->lines);
    bool is_first = atomic_load(&appender_of(file)->line_count) == 0;
    if (topic != NULL && line_prepare(&tree->options, file, is_first, &line) == ERROR_NONE &&
        line_to_record(file, line, now_ms, &record) == ERROR_NONE && !slice_is_null(record.key))
        index = partition_of_key(record.key, topic->partition_count);
    struct inode *part = index < 0 ? NULL : part_of(tree, file, index);
    if (part != NULL)
        atomic_store(&appender_of(file)->appends_to, part);
    (void)pthread_mutex_unlock(&appender_of(file)->writing);
}

/* ---- fsync(2) ---- */

/* The line begun, on its way. */
struct sync_tail {
    struct append_watch watch;
    struct node_op *op; /* One reference. */
};

struct part_syncs {
    struct client_gather gather;
    struct node_op *op;
    enum error error; /* The first one. */
};

static void syncs_cancel(void *state)
{
    client_gather_cancel(&((struct part_syncs *)state)->gather);
}

static void syncs_done(void *state)
{
    client_gather_done(&((struct part_syncs *)state)->gather);
}

static const struct op_state_class syncs_class = {
    .size = sizeof(struct part_syncs), .cancel = syncs_cancel, .done = syncs_done};

static void part_synced(struct client_gather *gather, struct client_request *request)
{
    struct part_syncs *syncs = container_of(gather, struct part_syncs, gather);
    if (syncs->error == ERROR_NONE)
        syncs->error = request->error;
}

static void syncs_ended(struct client_gather *gather)
{
    node_op_wake(container_of(gather, struct part_syncs, gather)->op);
}

static void parts_synced(struct node_op *op)
{
    const struct part_syncs *syncs = node_op_state(op, &syncs_class);
    node_op_done(op, inode_topic(op->op.tree, op->op.inode) == NULL ? ERROR_STALE : syncs->error);
}

/* Waits until each partition that was written has all its records on stable storage. */
static void parts_sync(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct all_writer *writer = all_file_of(op->file)->all_writer;
    int64_t left_ms = op->retry_until_ms - executor_monotonic_ms(tree_executor(tree));
    struct part_syncs *syncs = node_op_state(op, &syncs_class);
    if (syncs == NULL)
        return;
    syncs->op = op;
    client_gather_init(&syncs->gather, tree->broker, node_op_user(op));
    syncs->gather.answered = part_synced;
    for (uint32_t i = 0; i < writer->count && syncs->error == ERROR_NONE; i++) {
        if (writer->parts[i] == NULL)
            continue;
        struct client_request *request = client_gather_add(&syncs->gather, API_TEXT_STAT, 0);
        if (request != NULL && client_sync_fill(request, op->op.inode->topic_id, (int32_t)i))
            client_gather_send(request, left_ms);
        else
            syncs->error = ERROR_OUT_OF_MEMORY;
    }
    node_op_wait(op, parts_synced);
    client_gather_wait(&syncs->gather, syncs_ended);
}

static void tail_stored(struct append_watch *watch, enum error error)
{
    struct sync_tail *tail = container_of(watch, struct sync_tail, watch);
    struct node_op *op = tail->op;
    struct tree *tree = op->op.tree;
    memory_free(tail);
    if (!op->op.complete && error == ERROR_NONE) {
        struct lines *lines = all_writer_lines(op->file);
        (void)pthread_mutex_lock(&appender_of(op->file)->writing);
        kept_write(tree, op->file, lines, 0, 0);
        (void)pthread_mutex_unlock(&appender_of(op->file)->writing);
    }
    kept_answered(tree, op->op.request);
    if (!op->op.complete && error == ERROR_NONE)
        parts_sync(op);
    else if (!op->op.complete)
        node_op_done(op, error);
    op_unref(&op->op);
}

/* A record that says how long it is, and is not all there, was no tail: it is gone on with. */
static void line_take_back(struct open_file *file)
{
    (void)pthread_mutex_lock(&appender_of(file)->writing);
    if (file->inode->class->format != NULL && lines_kept(&appender_of(file)->lines).size > 0) {
        lines_done(&all_file_of(file)->all_writer->kept);
        all_file_of(file)->all_writer->kept = appender_of(file)->lines;
        appender_of(file)->lines = (struct lines){.turn = appender_of(file)->lines.turn + 1};
    }
    (void)pthread_mutex_unlock(&appender_of(file)->writing);
}

static void sync_begin(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct sync_tail *tail = memory_allocate(sizeof *tail);
    op->retry_until_ms =
        executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    if (tail == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    *tail = (struct sync_tail){.watch = {.done = tail_stored, .request = op->op.request}, .op = op};
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    all_writer_end_line(tree, op->file);
    if (!append_tail_inside(tree, op->file, &tail->watch))
        tail_stored(&tail->watch, ERROR_NONE);
    line_take_back(op->file);
}

void all_sync(struct tree *tree, struct fuse_req *request, struct open_file *file)
{
    if (all_file_of(file)->all_writer == NULL) {
        (void)reply_error(tree, request, ERROR_NONE);
        return;
    }
    struct node_op *op = node_op_new(tree, request, file->inode, "fsync", op_reply_status);
    if (op == NULL)
        return;
    op->file = file;
    node_op_run(op, NEED_WRITE, sync_begin);
}
