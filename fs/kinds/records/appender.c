/* SPDX-License-Identifier: Apache-2.0 */
/* Opening and releasing a file that appends, and its state in the hand-over store. */
#include "fs/kinds/records/appender.h"

#include "fs/kinds/records/append.h"
#include "handle/broker.h"

void appender_init(struct open_file *file)
{
    struct appender *appender = appender_of(file);
    (void)pthread_mutex_init(&appender->writing, NULL); /* Cannot fail with default attributes. */
    codec_context_init(&appender->encoders);
    appender->restored_to = -1;
}

void appender_done(struct open_file *file)
{
    struct appender *appender = appender_of(file);
    lines_done(&appender->lines);
    record_input_done(&appender->input);
    blob_done(&appender->blob);
    codec_context_done(&appender->encoders);
    (void)pthread_mutex_destroy(&appender->writing);
}

bool appender_refuses(struct node_op *op, const struct inode *inode)
{
    const struct catalog *catalog = op->op.tree->broker->catalog;
    if (inode->class->is_selection || !node_op_opens_to_change(op))
        return open_file_refuses_writing(op);
    const struct catalog_topic *topic = inode_topic(op->op.tree, inode);
    /* Leaders must know the request that takes stored batches. */
    if (format_is_stored(inode->class->format) && catalog_node_count(catalog) > 1 &&
        catalog_level(catalog) < CATALOG_LEVEL_SECURITY)
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     ".raw can be written only after every node of the cluster has been upgraded");
    else if (topic == NULL)
        node_op_done(op, ERROR_STALE);
    else if (topic->deleted_ms != 0)
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "the topic is deleted: bring it back with mv before you write to it");
    else if (topic->internal)
        node_op_fail(op, ERROR_NOT_PERMITTED, "internal topics are written by the node");
    else
        return false;
    return true;
}

struct open_file *appender_open(struct node_op *op, struct inode *inode)
{
    struct open_file *file = appender_refuses(op, inode) ? NULL : open_file_begin(op, inode);
    if (file != NULL)
        appender_of(file)->settings = append_settings_of(op->op.tree, inode);
    return file;
}

void appender_release(struct tree *tree, struct open_file *file)
{
    char path[1024];
    if (lines_kept(&appender_of(file)->lines).size == 0)
        return;
    monitor_enter(tree->monitor);
    bool allowed = guard_allows(tree, file->caller, file->inode, NEED_WRITE);
    if (!allowed)
        guard_note(tree, file->caller, "close", inode_path(file->inode, path, sizeof path),
                   ERROR_TOPIC_AUTHORIZATION_FAILED,
                   "what was written last is not stored: no access rule allows it any more");
    monitor_leave(tree->monitor);
    if (allowed)
        append_tail(tree, file);
}

/* ---- the hand-over ---- */

/* A line that has only grown is not written again: its new bytes are added. */
static void line_put(struct kept *kept, struct open_file *file, const struct lines *lines)
{
    struct appender *appender = appender_of(file);
    struct ledger *ledger = kept_ledger(kept);
    struct ledger_key key = {KEPT_LINE, file->kernel_number};
    struct slice line = lines_kept(lines);
    size_t before = appender->kept_size;
    bool has_grown = lines->turn == appender->kept_turn && line.size >= before;
    if (line.size == before && has_grown)
        return;
    if (line.size == 0)
        ledger_drop(ledger, key);
    else if (has_grown && before > 0)
        ledger_add(ledger, key, slice_from(line.data + before, line.size - before));
    else
        ledger_put(ledger, key, line);
    appender->kept_turn = lines->turn;
    appender->kept_size = line.size;
}

void kept_write(struct tree *tree, struct open_file *file, const struct lines *lines,
                uint64_t request, size_t accepted)
{
    struct appender *appender = appender_of(file);
    if (tree->kept == NULL)
        return;
    const struct kept_write value = {
        .size = sizeof value,
        .cut_writer = appender->cut_writer,
        .request = request,
        .accepted = accepted,
        .written_to = atomic_load(&appender->written_to),
        .line_count = atomic_load(&appender->line_count),
        .restored_to = appender->restored_to,
        .blob_begin = appender->blob.begin,
        .is_refusing = lines->refusing != ERROR_NONE,
    };
    ledger_begin(kept_ledger(tree->kept));
    kept_put(tree->kept, KEPT_WRITE, file->kernel_number, &value, sizeof value);
    line_put(tree->kept, file, lines);
    ledger_end(kept_ledger(tree->kept));
}

void appender_resume(struct tree *tree, struct open_file *file, struct lines *lines)
{
    struct kept_write was;
    struct appender *appender = appender_of(file);
    struct slice line = kept_left(tree->kept, KEPT_LINE, file->kernel_number);
    struct slice write = kept_left(tree->kept, KEPT_WRITE, file->kernel_number);
    appender->settings = append_settings_of(tree, file->inode);
    atomic_store(&appender->written_to, atomic_load(&file->end_told));
    if (slice_is_null(kept_read(write, &was, sizeof was)))
        return;
    if (line.size > 0 && lines_put_at(lines, 0, line) != ERROR_NONE)
        lines->refusing = ERROR_OUT_OF_MEMORY;
    if (was.is_refusing)
        lines->refusing = ERROR_MESSAGE_TOO_LARGE;
    appender->cut_writer = was.cut_writer;
    appender->restored_to = was.restored_to;
    appender->blob.begin = was.blob_begin;
    file->written_request = was.request;
    file->written_bytes = was.accepted;
    atomic_store(&appender->written_to, was.written_to);
    atomic_store(&appender->line_count, was.line_count);
    kept_write(tree, file, lines, was.request, was.accepted);
}
