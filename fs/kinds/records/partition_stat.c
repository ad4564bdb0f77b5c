/* SPDX-License-Identifier: Apache-2.0 */
/* The attributes of partition files, and their inodes in the hand-over store. */
#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/growth.h"
#include "fs/kinds/records/op_look.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/pinned_file.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/size_doubt.h"
#include "fs/kinds/records/writer_stat.h"
#include "fs/sources/lost_log.h"
#include "fs/tree/held_inode.h"

enum { STAT_BLOCK_BYTES = 512 };

void stat_set_size(struct stat *stat, uint64_t size)
{
    stat->st_size = (off_t)size;
    stat->st_blocks = (blkcnt_t)((size + STAT_BLOCK_BYTES - 1) / STAT_BLOCK_BYTES);
}

/* Readers may have gone further since the last count, and busybox's tail would begin again. */
static uint64_t counted_size_of(const struct inode *inode)
{
    const struct inode_records *records = records_of(inode);
    uint64_t reach = marks_end_of(records->marks, inode_text_base(inode)).size;
    bool has_readers = inode->class->is_selection ? records->pins > 0 : inode->open_files > 0;
    return has_readers && reach > records->counted_size ? reach : records->counted_size;
}

static void partition_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    uint64_t size = 0;
    const struct inode_records *records = records_of(inode);
    int64_t end;
    stat->st_blksize = READ_BYTES_WANTED;
    if (view_names_end(tree, inode, &end) && !write_behind_is_named(inode) &&
        !format_is_stored(inode->class->format))
        stat->st_mode |= 0222;
    /* A followed file has nothing yet. An offline partition has its name; open(2) says the rest. */
    if (inode->class->follows || partition_file_extent(tree, inode, &size) != ERROR_NONE)
        return;
    if (inode_is_counted(tree, inode))
        size = inode_hides_size(tree, inode) ? 0 : counted_size_of(inode);
    stat_set_size(stat, size); /* tar --sparse takes a file without blocks for one hole. */
    int64_t bytes = source_figure(&records->source, FIGURE_DISK_BYTES);
    if (bytes >= 0)
        stat->st_blocks = (blkcnt_t)((bytes + STAT_BLOCK_BYTES - 1) / STAT_BLOCK_BYTES);
    if (records->modified_ms > 0)
        stat_set_time(stat, records->modified_ms);
}

/* A selection that is empty, such as 0@end, has lost nothing. */
static bool size_is_lost(struct tree *tree, struct inode *inode)
{
    uint64_t size;
    return !inode->class->follows && source_size_is_lost(source_of(tree, inode)) &&
           (!inode->class->is_selection ||
            partition_file_extent(tree, inode, &size) != ERROR_NONE || size > 0);
}

static bool partition_must_wait(struct tree *tree, struct inode *inode)
{
    const struct inode_class *class = inode->class;
    if (records_of(inode)->has_pages || records_of(inode)->is_size_in_doubt)
        return true;
    const struct source *source = source_of(tree, inode);
    return !class->follows && (class->format != NULL || class->is_selection ||
                               !source_is_current(source) || source_size_is_lost(source));
}

/* A file is counted only for a stat(2) that asks again. A selection may begin elsewhere once it is
 * open, and a holder is shown the size of another inode. A size in doubt depends on the caller. */
static void partition_describe(const struct inode *inode, struct inode_entry *entry)
{
    const struct inode_class *class = inode->class;
    if (writer_stat_applies(inode))
        return;
    if (class->follows ||
        (class->format == NULL && !class->is_selection && inode->holder == 0 &&
         entry->stat.st_size != VIEW_SIZE_UNKNOWN && !records_of(inode)->is_size_in_doubt))
        entry->stat_seconds = STAT_ONCE_SECONDS;
}

/* ---- stat(2) ---- */

static bool only_appends(const struct open_file *file, const struct inode *inode, pid_t thread)
{
    return file->inode == inode && !file->keeps_positions && file->opener == thread;
}

bool is_by_appender(const struct node_op *op)
{
    list_each(const struct open_file, file, &op->op.tree->open_files, link)
        if (only_appends(file, op->op.inode, op->thread) && !file->is_looked_up_again &&
            (op->file == NULL || op->file == file))
            return true;
    return false;
}

/* Only the look-up before it tells stat(2) from fstat(2). */
static void appenders_note_look_up(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (op->op.fuse == NULL || op->found->open_files == 0 || !inode_is_counted(tree, op->found))
        return;
    pid_t thread = request_thread(tree, op->op.fuse);
    list_each(struct open_file, file, &tree->open_files, link)
        if (only_appends(file, op->found, thread))
            file->is_looked_up_again = true;
}

static void size_look(struct node_op *op, struct inode *inode, bool may_be_old,
                      void (*looked)(struct node_op *op))
{
    struct tree *tree = op->op.tree;
    struct op_look *look = op_look_of(op);
    if (look == NULL)
        return;
    look->allowed_lag = may_be_old ? LAG_ANY : LAG_NONE;
    /* After a compaction an outdated inode number would let a program resume inside another record.
     */
    bool needs_layout =
        inode == op->found && source_figure(source_of(tree, inode), FIGURE_COMPACTED_TO) >= 0;
    node_op_look(op, inode, needs_layout ? 0 : PARTITION_STAT_AGE_MS,
                 may_be_old ? PARTITION_STAT_WAIT_MS : tree->options.answer_timeout_ms, looked);
}

static void stat_fill(struct node_op *op)
{
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
    if (size_has_doubting_reader(op->op.tree, op->op.inode))
        size_reach_past_page(&op->found_stat);
}

/* Whether a leader is silent, and the caller has a file open whose end was proved or ignores sizes.
 */
static bool bears_silence(struct node_op *op, enum error error)
{
    return error == ERROR_REQUEST_TIMED_OUT && op_look_of(op)->find.allowed_lag == LAG_ANY &&
           sources_may_doubt(op->op.tree) && op->op.tree->guard.visitors == NULL;
}

/* GNU `tail -f` would end at an error, and with status 0. */
static void stat_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct op_look, count)->op;
    if (count->error == ERROR_NONE)
        partition_file_counted(op->op.inode, count->size);
    stat_fill(op);
    bool is_borne = bears_silence(op, count->error) && size_may_be_last_count(op);
    node_op_done(op, is_borne ? ERROR_NONE : count->error);
}

/* Whether the caller would take a partition that is offline for an empty one. tar and rsync do not
 * open an empty file, so the failure of open(2) comes too late. */
static bool misses_failure(struct node_op *op, enum error error)
{
    return error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
           !op->op.inode->class->follows && !partition_file_is_read(op->op.tree, op->op.inode) &&
           size_must_be_whole(op);
}

/* Whether damage hides where a selection begins or ends. */
static bool misses_place(const struct inode *inode, const struct source_find *find)
{
    return inode->class->is_selection && !inode->class->follows &&
           find->error == ERROR_CORRUPT_MESSAGE;
}

static void stat_fail(struct node_op *op, enum error error)
{
    char reason[REASON_BYTES];
    const struct inode *inode = op->op.inode;
    op->op.verb = "stat"; /* So that .errors has the reason. */
    op_complete(&op->op, error, reason_of_read(op->op.tree, inode, inode->index, error, reason));
}

static void stat_looked(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct inode *inode = op->op.inode;
    enum error error = look->find.error;
    if (records_of(inode)->looked_up_by == op->thread)
        records_of(inode)->looked_up_by = 0;
    if (size_is_overdue(op, &look->find))
        return;
    if (error == ERROR_NONE && look->find.allowed_lag == LAG_NONE)
        size_note_proved(op->op.tree, inode);
    if (inode->class->is_selection)
        view_looked(inode, &look->find);
    if (size_is_lost(op->op.tree, inode) && !is_by_appender(op)) {
        stat_fail(op, ERROR_CORRUPT_MESSAGE);
        return;
    }
    bool needs_count = inode->class->format != NULL && !is_by_appender(op);
    if (needs_count && !inode->class->follows && bears_silence(op, error) &&
        !size_may_be_last_count(op)) {
        stat_fail(op, error);
        return;
    }
    if (needs_count && error == ERROR_NONE) {
        look->count.done = stat_counted;
        file_count_start(op->op.tree, inode, &look->count);
        return;
    }
    stat_fill(op);
    if (look->find.miss.code != ERROR_NONE) /* A size of 0 would pass for an empty selection. */
        node_op_fail(op, error, "%s", look->find.miss.where);
    else if (misses_place(inode, &look->find) || misses_failure(op, error))
        stat_fail(op, error);
    else
        node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : ERROR_NONE);
}

/* A file elsewhere is as large as its leader said a moment ago. See size_doubt.h for a silent one.
 */
static void partition_getattr(struct node_op *op)
{
    struct inode *inode = op->op.inode;
    records_of(inode)->size_is_wanted = true;
    if (tree_pins_files(op->op.tree)) {
        pinned_file_getattr(op);
        return;
    }
    bool may_be_old = inode->class->follows || size_may_be_old(op);
    /* An unseen `tail -f` must not be taken for this caller while it waits. */
    if (op->thread == 0 && records_of(inode)->looked_up_by == SIZE_ASKER_UNSEEN)
        records_of(inode)->looked_up_by = 0;
    size_look(op, inode, may_be_old, stat_looked);
}

/* ---- look-ups ---- */

static void found_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct op_look, count)->op;
    if (count->error == ERROR_NONE) {
        partition_file_counted(op->found, count->size);
        op->found_stat.st_size = (off_t)records_of(op->found)->counted_size;
        if (op->found_stat.st_blocks == 0)
            stat_set_size(&op->found_stat, records_of(op->found)->counted_size);
    }
    node_op_found_end(op);
}

/* True: the caller holds another layout, and the look-up has begun again with its own inode. */
static bool goes_to_holder(struct node_op *op, bool shares_inode)
{
    const struct open_file *held = op->found->holder != 0 ? NULL : held_file_find(op, op->found);
    if (held == NULL || (shares_inode && held->inode == op->found))
        return false;
    struct inode *own = held_inode_choose(op->op.tree, op->found, held);
    op->found = NULL;
    node_op_found(op, own);
    return true;
}

/* The size of a file with a format is not waited for, unless a reader has asked for it: the kernel
 * has one size for all readers, and `tail -f` would be told this one. The count then goes on from
 * where that reader's ended. */
static void found_looked(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct op_look *look = op_look_of(op);
    const struct inode_class *class = op->found->class;
    if (class->is_selection)
        view_looked(op->found, &look->find);
    else
        op->found = partition_file_renew(tree, op->found);
    if (goes_to_holder(op, true))
        return;
    guard_stat(tree, op->op.caller, op->found, &op->found_stat);
    bool is_counted = class->format != NULL && !class->follows;
    if (is_counted || misses_place(op->found, &look->find) || size_is_lost(tree, op->found))
        op->found_stat.st_size = VIEW_SIZE_UNKNOWN;
    look->count.done = found_counted;
    struct inode_records *records = records_of(op->found);
    records->is_size_in_doubt =
        !class->follows &&
        (look->find.error != ERROR_NONE || !source_end_is_proved(source_of(tree, op->found)));
    if (records->is_size_in_doubt && records->looked_up_by == 0 && !class->is_selection)
        records->looked_up_by = SIZE_ASKER_UNSEEN;
    if (records->is_size_in_doubt && op->op.fuse != NULL && tree->guard.visitors == NULL)
        size_reach_past_page(&op->found_stat);
    if (is_counted && records->size_is_wanted)
        records->size_is_wanted = partition_file_is_read(tree, op->found);
    if (is_counted && op->opens == NULL && records->size_is_wanted)
        file_count_start(tree, op->found, &look->count);
    else
        node_op_found_end(op);
}

bool selection_is_refused(struct node_op *op)
{
    char reason[GUARD_REASON_BYTES];
    if (!op->found->class->is_selection || op->found->class->follows)
        return false;
    enum error error = guard_check(op->op.tree, op->op.caller, op->found, NEED_READ, reason);
    if (error == ERROR_NONE)
        return false;
    op->op.verb = "open"; /* So that .errors names the missing rule. */
    op_complete(&op->op, error, reason);
    return true;
}

/* A selection is reserved from its look-up to its stat(2) or open(2), as in pinned_file.h. */
static void found_look(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->found;
    pid_t thread = op->op.fuse == NULL ? 0 : request_thread(tree, op->op.fuse);
    if (inode_is_pinned_by_readers(tree, inode) && partition_file_is_taken(tree, inode, thread)) {
        op->found = inode_renew(&tree->inodes, inode);
        inode_unref(&tree->inodes, inode, 1);
    }
    if (op->found == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    records_of(op->found)->looked_up_by = thread;
    size_look(op, op->found, true, found_looked);
}

static void partition_found(struct node_op *op)
{
    if (inode_is_pinned_by_readers(op->op.tree, op->found) && goes_to_holder(op, false))
        return;
    appenders_note_look_up(op);
    if (!selection_is_refused(op))
        decoded_inode_check(op, tree_pins_files(op->op.tree) ? pinned_file_found : found_look);
}

/* ---- the hand-over ---- */

void kept_anchor(struct kept *kept, const struct inode *inode)
{
    struct inode_records *records = records_of(inode);
    const struct kept_anchor value = {.size = sizeof value,
                                      .offset = records->source.anchor_offset,
                                      .text = records->source.anchor_text};
    if (!inode->is_kept || !records->source.has_anchor)
        return;
    records->kept_anchor_offset = value.offset;
    kept_put(kept, KEPT_ANCHOR, inode->kernel_number, &value, sizeof value);
}

static void partition_save(struct tree *tree, const struct inode *inode, struct kept_inode *saved)
{
    const struct inode_records *records = records_of(inode);
    saved->is_partition = true;
    saved->text_base = records->text_base;
    saved->base_offset = records->base_offset;
    saved->is_based = records->based;
    kept_anchor(tree->kept, inode);
    if (inode->class->format != NULL)
        kept_count_save(tree, inode);
    decoded_inode_save(tree, inode, saved);
}

static void partition_resume(struct tree *tree, struct inode *inode, const struct kept_inode *saved)
{
    struct inode_records *records = records_of(inode);
    records->text_base = saved->text_base;
    records->base_offset = saved->base_offset;
    records->has_base_offset = saved->base_offset > 0;
    records->based = saved->is_based;
    records->size_is_wanted = true;
    decoded_inode_resume(tree, inode, saved);
    /* This also has a replica measured before the first request needs it. */
    records->setback_epoch = source_setback_epoch(source_of(tree, inode));
    struct kept_anchor anchor;
    struct slice value = kept_left(tree->kept, KEPT_ANCHOR, inode->kernel_number);
    if (!slice_is_null(kept_read(value, &anchor, sizeof anchor)))
        source_anchor_set(&records->source, anchor.offset, anchor.text);
}

/* Text positions continue from a place that both programs know: the furthest one that was noted,
 * unless the log has lost it. */
static void anchor_take(struct tree *tree, uint64_t inode_number, int64_t offset, uint64_t text)
{
    struct uuid topic_id;
    struct kept_inode was;
    struct slice value = kept_left(tree->kept, KEPT_INODE, inode_number);
    if (slice_is_null(kept_read(value, &was, sizeof was)) || !was.is_partition)
        return;
    memcpy(topic_id.bytes, was.topic_id, sizeof topic_id.bytes);
    sources_anchor_resume(tree, &topic_id, was.index, offset, text);
}

static void inode_anchor_take(void *tree, uint64_t id, struct slice value)
{
    struct kept_anchor anchor;
    if (!slice_is_null(kept_read(value, &anchor, sizeof anchor)))
        anchor_take(tree, id, anchor.offset, anchor.text);
}

/* The start of a selection and the place of a reader are known by their offsets, too. */
static void file_anchor_take(void *context, uint64_t id, struct slice value)
{
    struct tree *tree = context;
    struct kept_file was;
    struct mark place;
    if (slice_is_null(kept_read(value, &was, sizeof was)))
        return;
    if (was.first_offset >= 0)
        anchor_take(tree, was.inode, was.first_offset, was.text_base);
    if (kept_place_left(tree, id, &place))
        anchor_take(tree, was.inode, place.offset, place.text);
}

void partition_anchors_resume(struct tree *tree)
{
    ledger_left_each(kept_ledger(tree->kept), KEPT_ANCHOR, inode_anchor_take, tree);
    ledger_left_each(kept_ledger(tree->kept), KEPT_FILE, file_anchor_take, tree);
}

void inode_records_close(struct inode *inode)
{
    source_close(&records_of(inode)->source);
}

void inode_records_done(struct inode *inode)
{
    marks_free(records_of(inode)->marks);
    schema_set_done(&records_of(inode)->schemas);
    inode_records_close(inode);
}

const struct inode_ops blob_attributes = {
    .state_size = sizeof(struct inode_records),
    .close = inode_records_close,
    .done = inode_records_done,
};

const struct inode_ops partition_attributes = {
    .state_size = sizeof(struct inode_records),
    .stat = partition_stat,
    .must_wait = partition_must_wait,
    .getattr = partition_getattr,
    .found = partition_found,
    .describe = partition_describe,
    .defers_answer = growth_defers,
    .xattrs = records_xattrs,
    .getxattr = partition_getxattr,
    .save = partition_save,
    .resume = partition_resume,
    .close = inode_records_close,
    .done = inode_records_done,
};
