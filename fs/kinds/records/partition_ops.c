/* SPDX-License-Identifier: Apache-2.0 */
/* The kind "partition": an open file of one partition, in any format. */
#include "client/produce.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/file_end.h"
#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/leader_stats.h"
#include "fs/kinds/records/op_look.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/partition_read.h"
#include "fs/kinds/records/pinned_file.h"
#include "fs/kinds/records/poll.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/records/rewrite.h"
#include "handle/broker.h"
#include "wire/api_text_stat.h"

/* ---- partitions that never held a record: emptying them takes nothing away ---- */

static void emptiness_ask(struct node_op *op, const struct inode *inode,
                          void (*known)(struct node_op *op))
{
    if (!leader_stats_make(op, 1))
        return;
    leader_stats_of(op)->each[0].topic_id = inode->topic_id;
    leader_stats_of(op)->each[0].index = inode->index;
    leader_stats_of(op)->waits_for_leaders = true;
    leader_stats_gather(op, op->op.tree->options.answer_timeout_ms, known);
}

/* False: the op has failed and is complete. */
static bool emptiness_take(struct node_op *op, bool must_be_empty, bool *ret_is_empty)
{
    const struct client_stat *stat = &leader_stats_of(op)->each[0];
    *ret_is_empty = stat->answer != NULL && stat->answer->log_end_offset == 0;
    if (stat->answer == NULL)
        node_op_done(op,
                     stat->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : stat->error);
    else if (*ret_is_empty || !must_be_empty)
        return true;
    else if (op->flags & O_EXCL)
        node_op_fail(
            op, ERROR_EXISTS,
            "the partition has records already. A copy from a read-only mount has each record in "
            "several files: restore it into a new topic with cp SAVED/.json/* TOPIC/.json/");
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "append only: write with >>, not with > (O_TRUNC); records are removed by "
                     "retention or by deleting the topic");
    return false;
}

static void truncate_emptiness_known(struct node_op *op)
{
    bool is_empty;
    if (emptiness_take(op, true, &is_empty))
        op->truncated(op);
}

/* Its bytes may not be in the log yet, and cannot be taken back. */
static bool has_written(const struct open_file *file)
{
    return atomic_load(&appender_of(file)->line_count) > 0 || appender_has_tail(appender_of(file));
}

/* rsync --append and cp end with the size that they have written, which takes nothing away. */
static void truncate_looked(struct node_op *op)
{
    struct inode *inode = op->op.inode;
    struct open_file *file = op->file;
    uint64_t extent = 0;
    (void)partition_file_extent(op->op.tree, inode, &extent); /* Offline counts as empty. */
    uint64_t size = extent;
    if (inode_is_counted(op->op.tree, inode))
        size = file != NULL ? atomic_load(&appender_of(file)->written_to)
                            : records_of(inode)->counted_size;
    /* rsync --inplace has written the stored bytes again, and the comparison has found their end.
     */
    if (tree_text_is_offsets(op->op.tree) && file != NULL && size == UINT64_MAX)
        size = atomic_load(&file->end_told);
    if (file != NULL && file->is_buffered &&
        op->number == atomic_load(&appender_of(file)->written_to) && op->number > size)
        size = op->number; /* The log does not have all of its records yet. */
    if (op->number > 0 && op->number == size) {
        op->truncated(op);
        return;
    }
    if (file != NULL) {
        partition_file_of(file)->rewrites = extent > 0 || (op->number == 0 && has_written(file));
        kept_open(op->op.tree, file);
    }
    if (op->number == 0 && !inode->class->is_selection && (file == NULL || !has_written(file)))
        emptiness_ask(op, inode, truncate_emptiness_known);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, TRUNCATE_REASON);
}

/* As O_TRUNC: see conditional_open. */
static void conditional_truncate(struct node_op *op)
{
    if (op->number == (has_written(op->file) ? atomic_load(&appender_of(op->file)->written_to) : 0))
        op->truncated(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, TRUNCATE_REASON);
}

static void file_truncate(struct node_op *op)
{
    if (op->file != NULL && appender_of(op->file)->is_conditional)
        conditional_truncate(op);
    else
        node_op_await_log(op, op->op.inode, truncate_looked);
}

/* ---- opening ---- */

static void file_init(struct open_file *file)
{
    struct partition_file *state = partition_file_of(file);
    appender_init(file);
    (void)pthread_mutex_init(&state->reading, NULL); /* Cannot fail with default attributes. */
    codec_context_init(&state->decoders);
    state->first_offset = -1;
    state->limit_offset = INT64_MAX;
}

/* A file opened to be read shows the records that any node stored before. */
static void open_looked(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct open_file *file = op->file;
    struct inode *inode = file->inode;
    const struct source_find *look = &op_look_of(op)->find;
    enum error error = look->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : look->error;
    uint64_t end = 0;
    char reason[REASON_BYTES];
    if (inode->class->is_selection)
        view_looked(inode, look);
    if (error == ERROR_NONE &&
        (file->keeps_positions || source_of(tree, inode)->ops->has_live_extent))
        error = partition_file_open(tree, file);
    if (error == ERROR_NONE)
        error = partition_file_extent(tree, inode, &end);
    /* An appender does not need this node's replica: its write(2) waits for a sound leader. */
    if (error == ERROR_STORAGE && !file->keeps_positions && (op->flags & O_APPEND) &&
        client_write_may_retry(tree->broker, client_to_leader(inode->topic_id, inode->index),
                               error))
        error = ERROR_NONE;
    partition_file_of(file)->must_miss_nothing =
        reader_must_miss_nothing(op, open_file_follows(file));
    if (error == ERROR_NONE && op->offsets != NULL && op->offsets->count > 0) {
        const struct partition_offsets log = inode_extent(tree, inode).offsets;
        error = view_offset_check(op, inode->index, op->offsets->next[0], log.log_start_offset,
                                  log.log_end_offset);
    }
    if (error == ERROR_NONE && file->keeps_positions && end == 0)
        growth_watch(tree, inode); /* sendfile(2) asks nothing about an empty file. */
    if (error == ERROR_NONE && file->keeps_positions)
        source_cursor_judge(&partition_file_of(file)->cursor, look);
    if (error == ERROR_NONE)
        pinned_file_pin(tree, file);
    if (error == ERROR_NONE && !inode_is_counted(tree, inode))
        file_end_opened(tree, file);
    if (inode_is_counted(tree, inode) && end > 0)
        end = UINT64_MAX; /* The size has not been counted. */
    partition_file_of(file)->has_program = error == ERROR_NONE;
    atomic_store(&file->end_told, end);
    atomic_store(&appender_of(file)->written_to, end);
    if (error != ERROR_NONE && op_look_of(op)->find.miss.code != ERROR_NONE)
        node_op_fail(op, error, "%s", op_look_of(op)->find.miss.where);
    else if (look->lag_reason != NULL)
        node_op_fail(op, error, "%s", look->lag_reason);
    else if (error == ERROR_CORRUPT_MESSAGE)
        op_complete(&op->op, error, reason_of_read(tree, inode, inode->index, error, reason));
    else
        node_op_done(op, error);
}

static void open_start(struct node_op *op, struct inode *inode, bool is_empty)
{
    struct op_look *look = op_look_of(op);
    struct open_file *file = look == NULL ? NULL : appender_open(op, inode);
    if (file == NULL)
        return;
    appender_of(file)->restored_to = is_empty ? 0 : -1;
    partition_file_connect(op->op.tree, file);
    look->makes_log = true;
    look->allowed_lag = op->must_be_current ? LAG_NONE : LAG_SHORT;
    if (file->keeps_positions && reader_accepts_stale(op)) {
        look->allowed_lag = LAG_ANY;
        source_cursor_accept_stale(&partition_file_of(file)->cursor);
    }
    records_of(inode)->looked_up_by = 0;
    if (file->keeps_positions && tree_pins_files(op->op.tree))
        pinned_file_renew(op, open_looked);
    else if (file->keeps_positions)
        node_op_look(op, inode, 0, op->op.tree->options.answer_timeout_ms, open_looked);
    else /* An appender waits for the leader in write(2), not here. */
        node_op_await_log(op, inode, open_looked);
}

static void open_emptiness_known(struct node_op *op)
{
    bool is_empty;
    if (emptiness_take(op, (op->flags & (O_TRUNC | O_EXCL)) != 0, &is_empty))
        open_start(op, op->found != NULL ? op->found : op->op.inode, is_empty);
}

/* `N@OFFSET` is empty if its condition holds, so O_TRUNC takes nothing away. No place is looked up:
 * only the leader can judge the offset. */
static void conditional_open(struct node_op *op, struct inode *inode)
{
    op->flags |= O_APPEND;
    struct open_file *file = appender_open(op, inode);
    if (file == NULL)
        return;
    partition_file_connect(op->op.tree, file);
    records_of(inode)->looked_up_by = 0;
    node_op_done(op, ERROR_NONE);
}

static void file_open(struct node_op *op, struct inode *inode)
{
    /* Stored batches keep their offsets in a partition that is empty. */
    bool restores = format_is_stored(inode->class->format) && (op->flags & O_ACCMODE) != O_RDONLY;
    if (inode->class->is_selection && node_op_opens_to_change(op))
        conditional_open(op, inode);
    else if (inode->class->is_selection || (!restores && !(op->flags & (O_TRUNC | O_EXCL))))
        open_start(op, inode, false);
    else if (!appender_refuses(op, inode))
        emptiness_ask(op, inode, open_emptiness_known);
}

/* ---- writing ---- */

static void file_write(struct tree *tree, struct fuse_req *request, struct open_file *file,
                       const struct file_io *io)
{
    uint64_t end;
    const struct appender *appender = appender_of(file);
    bool is_at_end = io->appends || rewrite_is_at_told_end(tree, file, io->position);
    if (partition_file_of(file)->rewrites)
        reply_refusal(tree, request, file->inode, "write", NULL, ERROR_NOT_PERMITTED,
                      "append only: the partition cannot be truncated, so this write would repeat "
                      "its records; write with >>");
    else if (!is_at_end && appender->is_conditional &&
             io->position < atomic_load(&appender->written_to))
        reply_refusal(tree, request, file->inode, "write", NULL, ERROR_NOT_PERMITTED,
                      REWRITE_REASON);
    else if (!is_at_end && !appender->is_conditional &&
             rewrite_falls_below(tree, file, io->position, &end))
        rewrite_write(tree, request, file, io->bytes, io->position, end);
    else
        append_write(tree, request, file, io);
}

/* ---- the hand-over, and closing ---- */

/* The inode's size has to cover the longest selection of its open files. */
static void selection_resume(struct inode *inode, const struct kept_file *saved)
{
    struct inode_records *records = records_of(inode);
    if (records->pins > 0 && records->view_from.offset <= saved->first_offset)
        return;
    records->view_from = (struct view_edge){saved->text_base, saved->first_offset};
    records->view_to = (struct view_edge){saved->text_base + saved->end_told, saved->limit_offset};
}

static void file_save(struct tree *tree, struct open_file *file, struct kept_file *saved)
{
    const struct partition_file *state = partition_file_of(file);
    /* A restore keeps the offsets, also if its first write comes after a restart. */
    if (state->appender.restored_to == 0 && file->written_request == 0)
        appender_save(tree, file, 0, 0);
    if (state->appender.is_conditional)
        kept_file_set_conditional(saved);
    saved->text_base = state->text_base;
    saved->first_offset = state->first_offset;
    saved->limit_offset = state->limit_offset;
    saved->rewrites = state->rewrites;
    saved->is_in_doubt = source_cursor_is_in_doubt(&state->cursor);
}

static enum error file_resume(struct tree *tree, struct open_file *file,
                              const struct kept_file *saved)
{
    struct partition_file *state = partition_file_of(file);
    partition_file_connect(tree, file);
    state->opened_ns = executor_monotonic_ns(tree_executor(tree));
    state->text_base = saved->text_base;
    state->first_offset = saved->first_offset;
    state->limit_offset = saved->limit_offset;
    state->rewrites = saved->rewrites;
    if (saved->is_in_doubt)
        source_cursor_doubt(&state->cursor);
    state->has_program = state->has_begun = true;
    state->log_start_text = saved->text_base;
    state->is_compacted = source_figure(state->cursor.source, FIGURE_COMPACTED_TO) >= 0;
    if (file->inode->class->is_selection && !file->is_writable)
        selection_resume(file->inode, saved);
    pinned_file_pin(tree, file);
    appender_resume(tree, file);
    rewrite_resume(tree, file);
    return kept_place_resume(tree, file);
}

static void file_close(struct tree *tree, struct open_file *file)
{
    write_behind_close(appender_of(file)->behind);
    pinned_file_close(tree, file);
    holder_close(&partition_file_of(file)->holder);
    source_cursor_close(&partition_file_of(file)->cursor);
    polled_free(partition_file_of(file)->polled);
    partition_file_of(file)->polled = NULL;
}

static void file_done(struct tree *tree, struct open_file *file)
{
    struct partition_file *state = partition_file_of(file);
    kept_place_done(tree, file);
    text_reader_done(&state->reader, &tree->blocks);
    text_cache_done(&state->cache, &tree->blocks);
    codec_context_done(&state->decoders);
    (void)pthread_mutex_destroy(&state->reading);
    appender_done(tree, file);
}

static size_t file_held_bytes(struct open_file *file)
{
    return appender_held_bytes(file) + holder_bytes(&partition_file_of(file)->holder);
}

static enum error file_first_offsets(struct open_file *file, struct next_offsets *ret_offsets)
{
    ret_offsets->count = 1;
    ret_offsets->next[0] = partition_file_of(file)->first_offset;
    return ERROR_NONE;
}

const struct file_ops partition_file_ops = {
    .name = "partition",
    .state_size = sizeof(struct partition_file),
    .has_layouts = true,
    .takes_whole = true,
    .init = file_init,
    .open = file_open,
    .poll = partition_poll,
    .truncate = file_truncate,
    .held_bytes = file_held_bytes,
    .first_offsets = file_first_offsets,
    .read = partition_file_read,
    .write = file_write,
    .write_refused = append_write_refused,
    .fsync = append_sync,
    .flush = appender_flush,
    .abandon = appender_abandon,
    .release = appender_release,
    .save = file_save,
    .resume = file_resume,
    .finish = appender_finish,
    .close = file_close,
    .done = file_done,
};
