/* SPDX-License-Identifier: Apache-2.0 */
/* Gives readers inodes of their own, decides which marks outlast a reader, and states sizes. */
#include "fs/kinds/records/pinned_file.h"

#include "fs/kinds/records/counted.h"
#include "fs/kinds/records/file_end.h"
#include "fs/kinds/records/op_look.h"
#include "fs/kinds/records/size_doubt.h"
#include "fs/process/size_need.h"
#include "fs/sources/appending.h"

enum {
    /* A smaller file is read again in fewer round trips than seeking in it takes. */
    KEPT_BYTES_MIN = 1 << 20,
    /* A stat(2) that has to count more than this states 0, unless its caller follows the file. */
    CATCH_UP_BYTES_MAX = 4 << 20,
    /* tar and rsync ask for a size several times. Compaction may change it after that in any case.
     */
    COUNT_HOLDS_MS = 10000,
    /* Libraries ask for a size several times too before they read, but without a pause. */
    POLL_ASKS_MIN = 3,
    POLL_MS_MIN = 200,
};

static int64_t now_of(struct tree *tree)
{
    return executor_monotonic_ms(tree_executor(tree));
}

static struct marks_end end_of(const struct inode *inode)
{
    return marks_end_of(records_of(inode)->marks, inode_text_base(inode));
}

/* An open file of the same name whose reader has been at the end. NULL: there is none. */
static struct open_file *follower_find(struct tree *tree, const struct inode *inode)
{
    if (inode->class->is_selection)
        return NULL; /* Each reader has its own places. */
    list_each(struct open_file, file, &tree->open_files, link) {
        const struct inode *other = file->inode;
        if (other->class != inode->class || other->identity != inode->identity ||
            !uuid_equals(&other->topic_id, &inode->topic_id) || !partition_file_of(file)->pins)
            continue;
        if (end_of(other).state == MARKS_END_REACHED)
            return file;
    }
    return NULL;
}

/* The positions of `.decoded` hold for the schemas of one inode only. */
static void marks_inherit(struct inode *inode, const struct inode *from)
{
    struct inode_records *records = records_of(inode);
    if (format_is_decoded(inode->class->format) || end_of(from).state == MARKS_END_UNKNOWN ||
        !records->based || records->text_base != records_of(from)->text_base)
        return;
    if (records->marks == NULL)
        records->marks = marks_new();
    marks_copy(records->marks, records_of(from)->marks);
    records->source.place = records_of(from)->source.place;
}

/* ---- look-ups ---- */

/* Takes over the reference, unless it gives NULL: out of memory. */
static struct inode *successor_of(struct tree *tree, struct inode *inode)
{
    struct inode *fresh = inode_renew(&tree->inodes, inode);
    if (fresh == NULL)
        return NULL;
    const struct inode_records *old = records_of(inode);
    struct inode_records *records = records_of(fresh);
    records->based = old->based;
    records->text_base = old->text_base;
    records->has_base_offset = old->has_base_offset;
    records->base_offset = old->base_offset;
    records->number_told_to = old->number_told_to;
    records->modified_ms = old->modified_ms;
    records->text_end_seen = old->text_end_seen;
    records->excess = old->excess;
    if (old->pins == 0 && !inode->class->is_selection)
        marks_inherit(fresh, inode);
    inode_unref(&tree->inodes, inode, 1);
    return fresh;
}

void pinned_file_found(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->found;
    pid_t thread = op->op.fuse == NULL ? 0 : request_thread(tree, op->op.fuse);
    if (!inode->class->follows && partition_file_is_taken(tree, inode, thread))
        inode = successor_of(tree, inode);
    if (inode == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    if (records_of(inode)->number_told_to != thread)
        records_of(inode)->number_told_to = 0;
    op->found = inode->class->is_selection ? inode : partition_file_renew(tree, inode);
    records_of(op->found)->looked_up_by = thread;
    guard_stat(tree, op->op.caller, op->found, &op->found_stat);
    if (!op->found->class->follows)
        op->found_stat.st_size = VIEW_SIZE_UNKNOWN;
    node_op_found_end(op);
}

/* ---- the positions of now ---- */

struct renewal {
    struct settings_wait wait;
    struct node_op *op;
    struct inode *inode;
    void (*renewed)(struct node_op *op);
};

static void renewal_cancel(void *state)
{
    topic_settings_wait_stop(&((struct renewal *)state)->wait);
}

static struct renewal *renewal_of(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct renewal), renewal_cancel, NULL};
    return node_op_state(op, &class);
}

enum verdict { MARKS_DROPPED, MARKS_KEPT, MARKS_KEPT_UNLESS_COMPACTED };

/* Compaction moves the start of topicfs's text. A Kafka broker gives no sign of it. */
static enum verdict marks_judge(struct tree *tree, struct inode *inode)
{
    struct source_extent extent = inode_extent(tree, inode);
    struct marks_end end = end_of(inode);
    bool is_hidden = inode_hides_size(tree, inode);
    int64_t counted_ms = records_of(inode)->counted_ms;
    if (inode->class->is_selection || end.state == MARKS_END_UNKNOWN ||
        extent.state == EXTENT_UNKNOWN || text_is_before(extent.text_end, end.text) ||
        (is_hidden && end.size < KEPT_BYTES_MIN))
        return MARKS_DROPPED;
    if (client_place_is_due(&records_of(inode)->source.place, extent.offsets.leader_epoch))
        return MARKS_DROPPED; /* The new leader may have other records at these offsets. */
    if (!tree_text_is_offsets(tree) ||
        (counted_ms != 0 && now_of(tree) - counted_ms < COUNT_HOLDS_MS))
        return MARKS_KEPT;
    return MARKS_KEPT_UNLESS_COMPACTED;
}

static void renewal_end(struct settings_wait *wait)
{
    struct renewal *renewal = container_of(wait, struct renewal, wait);
    struct tree *tree = renewal->op->op.tree;
    struct inode_records *records = records_of(renewal->inode);
    if (records->pins == 0) {
        enum verdict verdict = marks_judge(tree, renewal->inode);
        marks_leave(records->marks);
        if (verdict == MARKS_DROPPED ||
            (verdict != MARKS_KEPT &&
             topic_settings_may_compact(tree, &renewal->inode->topic_id))) {
            marks_clear(records->marks);
            records->counted_size = 0;
            records->counted_ms = 0;
            records->source.place = (struct client_place){0};
        }
    }
    renewal->renewed(renewal->op);
}

static void renewal_looked(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct renewal *renewal = renewal_of(op);
    struct inode *inode = renewal->inode;
    if (op_look_of(op)->find.error != ERROR_NONE || records_of(inode)->pins > 0 ||
        inode->class->follows) {
        renewal->renewed(op);
        return;
    }
    if (inode->class->is_selection)
        view_looked(inode, &op_look_of(op)->find);
    else
        partition_file_rebase(tree, inode);
    const struct open_file *follower = follower_find(tree, inode);
    if (follower != NULL && end_of(inode).state == MARKS_END_UNKNOWN)
        marks_inherit(inode, follower->inode);
    renewal->wait.done = renewal_end;
    if (marks_judge(tree, inode) != MARKS_KEPT_UNLESS_COMPACTED ||
        !topic_settings_wait(tree, &inode->topic_id, &renewal->wait))
        renewal_end(&renewal->wait);
}

/* As node_op_look. Unless they are pinned, the positions and the marks are then those of now. */
static void renewal_start(struct node_op *op, struct inode *inode, int64_t age_ms,
                          int64_t timeout_ms, void (*renewed)(struct node_op *op))
{
    struct renewal *renewal = renewal_of(op);
    if (renewal == NULL)
        return;
    *renewal = (struct renewal){.op = op, .inode = inode, .renewed = renewed};
    node_op_look(op, inode, age_ms, timeout_ms, renewal_looked);
}

void pinned_file_renew(struct node_op *op, void (*looked)(struct node_op *op))
{
    renewal_start(op, op->file->inode, 0, op->op.tree->options.answer_timeout_ms, looked);
}

/* A reader relies on records that it has not fetched: those before its selection, and all that a
 * size of topicfs's text covers. */
static void place_extend(struct tree *tree, struct inode *inode, struct client_place *place)
{
    struct source_extent extent = inode_extent(tree, inode);
    if (extent.state == EXTENT_UNKNOWN)
        return;
    int64_t offset = inode->class->is_selection ? records_of(inode)->view_from.offset : 0;
    if (!inode_is_counted(tree, inode) && !inode->class->follows)
        offset = extent.end_offset;
    if (inode->class->is_selection && offset > records_of(inode)->view_to.offset)
        offset = records_of(inode)->view_to.offset;
    tree_can(tree)->place_extend(place, offset, extent.offsets.leader_epoch);
}

void pinned_file_pin(struct tree *tree, struct open_file *file)
{
    if (file->keeps_positions)
        place_extend(tree, file->inode, partition_file_of(file)->cursor.place);
    partition_file_of(file)->pins =
        file->keeps_positions && inode_is_pinned_by_readers(tree, file->inode);
    records_of(file->inode)->number_told_to = 0;
    if (records_of(file->inode)->pins == 0)
        records_of(file->inode)->asks = (struct size_asks){0};
    records_of(file->inode)->pins += partition_file_of(file)->pins;
}

void pinned_file_close(struct tree *tree, struct open_file *file)
{
    struct inode *inode = file->inode;
    if (!partition_file_of(file)->pins)
        return;
    partition_file_of(file)->pins = false;
    records_of(inode)->pins--;
    if (!inode->replaced || inode->class->is_selection || tree->closing)
        return;
    struct inode_key key = {inode->class, inode->parent,     &inode->topic_id,
                            inode->index, inode_name(inode), NULL};
    struct inode *named = inode_get(&tree->inodes, &key);
    /* The name returns to this inode if the kernel has forgotten all later ones. */
    if (named != NULL && named != inode && !partition_file_is_read(tree, named))
        marks_inherit(named, inode);
    inode_unref(&tree->inodes, named, 1);
}

/* ---- stat(2) ---- */

static void stat_fill(struct node_op *op)
{
    struct inode_records *records = records_of(op->op.inode);
    if (records->looked_up_by == op->thread)
        records->looked_up_by = 0;
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
}

static void stat_end(struct node_op *op, enum error error)
{
    stat_fill(op);
    node_op_done(op, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error);
}

/* `tail -f` ends at a failed fstat(2), and has to outlast a broker that is away. */
static enum error unless_passing(enum error error)
{
    return error_is_retriable(error) ? ERROR_NONE : error;
}

/* A reader bears a failure if it gets a size that is no older than its open(2). */
static void shown_end(struct node_op *op, enum error error)
{
    struct tree *tree = op->op.tree;
    const struct inode *inode = op->op.inode;
    bool is_open = records_of(inode)->pins > 0;
    bool is_current =
        is_open && (!inode_is_counted(tree, inode) || end_of(inode).state == MARKS_END_REACHED);
    bool is_promised = (tree->options.counts_sizes && !is_open) ||
                       (size_is_trusted_by(op->program) && !is_current) ||
                       op_look_of(op)->allowed_lag == LAG_NONE;
    stat_end(op, is_promised ? error : unless_passing(error));
}

static void shown_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct op_look, count)->op;
    struct inode_records *records = records_of(op->op.inode);
    if (count->error == ERROR_NONE && records->counted_ms == 0)
        records->counted_ms = now_of(op->op.tree);
    /* A reader must not find the file smaller than what it has read. */
    partition_file_counted(op->op.inode,
                           count->error == ERROR_NONE ? count->size : end_of(op->op.inode).size);
    if (records->pins > 0)
        shown_end(op, count->error);
    else
        stat_end(op, count->error);
}

static void shown_looked(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct inode *inode = op->op.inode;
    if (size_is_overdue(op, &look->find))
        return;
    look->count.done = shown_counted;
    look->count.error = look->find.error;
    if (records_of(inode)->pins > 0)
        place_extend(op->op.tree, inode, &records_of(inode)->source.place);
    if (!inode_is_counted(op->op.tree, inode))
        shown_end(op, look->find.error);
    else if (look->find.error == ERROR_NONE)
        file_count_start(op->op.tree, inode, &look->count);
    else
        shown_counted(&look->count);
}

bool hidden_size_is_polled(struct tree *tree, struct inode *inode, uint64_t reach)
{
    struct size_asks *asks = &records_of(inode)->asks;
    if (asks->is_polled)
        return true;
    if (asks->count == 0 || asks->reach != reach)
        *asks = (struct size_asks){.reach = reach, .first_ms = now_of(tree)};
    if (asks->count < POLL_ASKS_MIN)
        asks->count++;
    asks->is_polled = asks->count == POLL_ASKS_MIN && now_of(tree) - asks->first_ms >= POLL_MS_MIN;
    return asks->is_polled;
}

/* The inode that the caller of stat(2) reads, or that of a follower. NULL: there is none. */
static struct inode *read_inode(struct node_op *op, bool *ret_is_own)
{
    *ret_is_own = true;
    if (records_of(op->op.inode)->pins > 0)
        return op->op.inode;
    const struct open_file *file = follower_find(op->op.tree, op->op.inode);
    *ret_is_own = file != NULL && file->opener == op->thread;
    return file == NULL ? NULL : file->inode;
}

/* The inode whose marks give a hidden size: the reader's own, or for a stat(2) by name that of a
 * program that follows the file. NULL: the size is 0. */
static struct inode *sizing_inode(struct node_op *op, bool *ret_is_followed)
{
    bool is_own;
    struct inode *read = read_inode(op, &is_own);
    if (read == NULL)
        return NULL;
    enum marks_end_state state = end_of(read).state;
    *ret_is_followed = is_own && (state == MARKS_END_REACHED || records_of(read)->asks.is_polled);
    if (read == op->op.inode)
        return *ret_is_followed || state != MARKS_END_UNKNOWN ? read : NULL;
    struct source_extent extent = inode_extent(op->op.tree, read);
    if (extent.state == EXTENT_UNKNOWN)
        return NULL;
    bool has_moved = records_of(read)->text_base != extent.text_start;
    return *ret_is_followed || (state == MARKS_END_REACHED && !has_moved) ? read : NULL;
}

/* Kafka tells no time of a partition, and some followers look only at that. */
static void hidden_size_state(struct node_op *op, struct inode *sizing)
{
    struct inode_records *records = records_of(sizing);
    uint64_t size = end_of(sizing).size;
    if (tree_text_is_offsets(op->op.tree) && size != records->counted_size)
        records->modified_ms = executor_wall_clock_ms(tree_executor(op->op.tree));
    if (tree_text_is_offsets(op->op.tree) && records->modified_ms > 0)
        stat_set_time(&op->found_stat, records->modified_ms);
    records->counted_size = records_of(op->op.inode)->counted_size = size;
    stat_set_size(&op->found_stat, size);
}

static void budget_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct op_look, count)->op;
    size_budget_end(op, count->error);
    if (count->error != ERROR_NONE) {
        size_unknown_end(op, count->error, NULL);
        return;
    }
    struct inode_records *records = records_of(op->op.inode);
    records->counted_size = count->size;
    if (records->counted_ms == 0 && size_is_trusted_by(op->program))
        records->counted_ms = now_of(op->op.tree);
    stat_fill(op);
    stat_set_size(&op->found_stat, count->size);
    node_op_done(op, ERROR_NONE);
}

static void budget_looked(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct inode *inode = op->op.inode;
    look->count = (struct file_count){
        .budget = size_budget_of(op), .error = look->find.error, .done = budget_counted};
    if (size_budget_is_hopeless(op, inode_text_base(inode)) &&
        end_of(inode).state == MARKS_END_UNKNOWN)
        look->count.error = ERROR_TOO_LARGE;
    if (look->count.error == ERROR_NONE)
        file_count_start(op->op.tree, inode, &look->count);
    else
        budget_counted(&look->count);
}

/* No reader gives the size. */
static void budget_getattr(struct node_op *op)
{
    struct inode *inode = op->op.inode;
    stat_fill(op);
    if (size_budget_begin(op, records_of(inode)->pins > 0))
        renewal_start(op, inode, PARTITION_STAT_AGE_MS, size_budget_of(op)->wait_ms, budget_looked);
}

static void hidden_counted(struct file_count *count)
{
    struct node_op *op = container_of(count, struct op_look, count)->op;
    bool is_followed = false;
    struct inode *sizing = sizing_inode(op, &is_followed);
    enum error error =
        count->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : count->error;
    if (!is_followed && (error == ERROR_TOO_LARGE || sizing == NULL)) {
        budget_getattr(op);
        return;
    }
    stat_fill(op);
    if (sizing != NULL &&
        (error == ERROR_NONE || (is_followed && end_of(sizing).state == MARKS_END_REACHED)))
        hidden_size_state(op, sizing);
    else if (size_is_trusted_by(op->program)) {
        budget_getattr(op);
        return;
    }
    node_op_done(op, is_followed ? unless_passing(error) : ERROR_NONE);
}

static void hidden_looked(struct node_op *op)
{
    struct op_look *look = op_look_of(op);
    struct tree *tree = op->op.tree;
    bool is_followed = false;
    struct inode *sizing = sizing_inode(op, &is_followed);
    look->count = (struct file_count){.error = look->find.error, .done = hidden_counted};
    if (sizing == NULL || look->find.error != ERROR_NONE) {
        hidden_counted(&look->count);
        return;
    }
    struct marks_end end = end_of(sizing);
    struct source_extent extent = inode_extent(tree, sizing);
    if (end.state == MARKS_END_REACHED && extent.state != EXTENT_UNKNOWN &&
        end.text == extent.text_end) {
        (void)file_end_settle(tree, sizing, (struct mark){end.size, end.text, extent.end_offset});
        hidden_counted(&look->count);
        return;
    }
    look->count.size_max = is_followed ? 0 : end.size + CATCH_UP_BYTES_MAX;
    file_count_start(tree, sizing, &look->count);
}

/* stdio asks for the size of a file that it only appends to, and has no use for it. */
static bool is_for_appender(struct node_op *op)
{
    return op->file != NULL ? !op->file->keeps_positions : is_by_appender(op);
}

static void hidden_getattr(struct node_op *op, int64_t wait_ms)
{
    bool is_own, is_followed = false;
    struct inode *read = read_inode(op, &is_own);
    if (is_own && end_of(read).state != MARKS_END_REACHED)
        (void)hidden_size_is_polled(op->op.tree, read, end_of(read).size); /* See sizing_inode. */
    if (sizing_inode(op, &is_followed) != NULL && (is_followed || !size_is_trusted_by(op->program)))
        node_op_look(op, op->op.inode, PARTITION_STAT_AGE_MS, wait_ms, hidden_looked);
    else
        budget_getattr(op);
}

static void shown_getattr(struct node_op *op, int64_t wait_ms)
{
    struct op_look *look = op_look_of(op);
    if (look == NULL)
        return;
    if (!size_may_be_old(op)) {
        look->allowed_lag = LAG_NONE;
        wait_ms = op->op.tree->options.answer_timeout_ms;
    }
    renewal_start(op, op->op.inode, PARTITION_STAT_AGE_MS, wait_ms, shown_looked);
}

void pinned_file_getattr(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct inode *inode = op->op.inode;
    int64_t wait_ms = tree->options.answer_timeout_ms;
    if (!tree->options.counts_sizes && wait_ms > PARTITION_STAT_WAIT_MS)
        wait_ms = PARTITION_STAT_WAIT_MS;
    if (is_for_appender(op) || inode->class->follows)
        stat_end(op, ERROR_NONE);
    else if (inode_hides_size(tree, inode))
        hidden_getattr(op, wait_ms);
    else
        shown_getattr(op, wait_ms);
}
