/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a last line without a newline, or a blob.
 *
 * The kernel does not wait for a release, and a program may be killed in fsync(2). So no request
 * can be relied on to come again after a restart. Instead the line leaves the file's state and its
 * batch enters the hand-over store in one step, and the next program sends that batch by itself. */
#include "fs/kinds/records/append_op.h"

#include "base/memory.h"
#include "base/report.h"
#include "fs/tree/principals.h"

/* Ends the tail in the hand-over store. Its outcome is saved with the file in the same step. */
static void tail_forget(struct append_op *op, struct open_file *file, enum error error)
{
    struct tree *tree = op->op.tree;
    bool saves = file != NULL && (error != ERROR_NONE || appender_of(file)->is_conditional);
    if (saves)
        (void)pthread_mutex_lock(&appender_of(file)->writing);
    kept_begin(tree->kept);
    kept_drop(tree->kept, KEPT_TAIL, op->id);
    kept_batches_drop(tree->kept, op->id);
    if (saves) {
        if (error == ERROR_NONE)
            append_conditions_stored(op);
        else
            appender_of(file)->tail_error = error;
        appender_save(tree, file, 0, 0);
    }
    kept_end(tree->kept);
    if (saves)
        (void)pthread_mutex_unlock(&appender_of(file)->writing);
}

/* False: no call waits for the tail. */
static bool waiters_tell(struct appender *appender, enum error error, const char *reason)
{
    struct list waiters;
    if (list_empty(&appender->tail_waiters) || (error == ERROR_NONE && appender->tails_running > 0))
        return false;
    list_move(&appender->tail_waiters, &waiters);
    for (struct list *link; (link = list_take(&waiters)) != NULL;) {
        struct tail_waiter *waiter = container_of(link, struct tail_waiter, link);
        waiter->done(waiter, error, reason);
    }
    return true;
}

static void tail_finish(struct append_op *op, const struct append_outcome *outcome)
{
    struct tree *tree = op->op.tree;
    enum error error = outcome->error;
    const char *reason = error == ERROR_NONE ? NULL : outcome->reason;
    struct open_file *file = op->file != NULL && !list_empty(&op->file->link) ? op->file : NULL;
    tail_forget(op, file, error);
    if (file != NULL)
        appender_of(file)->tails_running--;
    bool is_told = file != NULL && waiters_tell(appender_of(file), error, reason);
    bool is_saved = op->batches != NULL || file != NULL;
    if (is_told || (error == ERROR_CLOSING && is_saved && kept_is_handed_over(tree->kept)))
        error = ERROR_NONE; /* The waiter or the next program reports it. */
    if (error != ERROR_NONE)
        report(REPORT_ERROR, "tail_not_stored", "",
               "error=\"%s\" lost=\"the last record of a program, which only close(2) or fsync(2) "
               "ended, unless .errors says that it may be stored\" do=\"see .errors; end lines "
               "with a newline to be told by write(2)\"",
               error_text(error));
    if (op->file != NULL)
        open_file_release(tree, op->file);
    op_complete(&op->op, error, reason);
}

static bool tail_reply(struct op *op)
{
    (void)op;
    return true;
}

/* The op is entered. */
static struct append_op *tail_new(struct tree *tree, struct inode *inode, struct open_file *file,
                                  bool is_late, bool follows_close)
{
    struct append_op *op = append_op_new(tree, NULL, inode, "close");
    op->op.reply = tail_reply;
    op->op.is_late = is_late;
    op->op.follows_close = follows_close;
    op->finish = tail_finish;
    op->file = file;
    if (file != NULL) {
        op->op.roster_id = file->roster_id;
        open_file_hold(file);
        appender_of(file)->tails_running++;
    }
    op_enter(&op->op);
    return op;
}

void append_tail_save(const struct append_op *op)
{
    struct kept *kept = op->op.tree->kept;
    const struct client_batch *sent = &op->batches->sent;
    struct slice user = op->op.caller == NULL ? SLICE_EMPTY : principal_user(op->op.caller);
    struct kept_tail value = {.size = sizeof value,
                              .partition = sent->partition,
                              .inode = op->op.inode->kernel_number,
                              .file = op->file == NULL ? 0 : op->file->kernel_number,
                              .text_bytes = sent->append.facts.text_bytes,
                              .user_bytes = (uint32_t)user.size,
                              .is_late = op->op.is_late};
    const struct text *conditions = &op->batches->conditions;
    const struct ledger_key key = {KEPT_TAIL, op->id};
    if (kept == NULL || conditions->failed) /* append_send refuses the latter. */
        return;
    if (conditions->size > 0) {
        value.condition_bytes = conditions->size;
        value.conditional_user_bytes = user.size;
        value.user_bytes = UINT32_MAX;
    }
    memcpy(value.topic_id, op->topic_id.bytes, sizeof value.topic_id);
    kept_begin(kept);
    kept_put_with(kept, KEPT_TAIL, op->id, &value, sizeof value, user);
    if (conditions->size > 0)
        ledger_add(kept_ledger(kept), key, slice_from(conditions->bytes, conditions->size));
    ledger_add(kept_ledger(kept), key, slice_from(sent->append.batch, sent->append.size));
    kept_end(kept);
}

static enum error tail_build(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    struct appender *appender = appender_of(op->file);
    (void)pthread_mutex_lock(&appender->writing);
    appender->settings = append_settings_of(tree, op->file->inode);
    enum error error = append_build_tail(op);
    if (error == ERROR_PENDING) { /* The line stays in the hand-over store, with its file. */
        (void)pthread_mutex_unlock(&appender->writing);
        return error;
    }
    kept_begin(tree->kept);
    if (op->batches != NULL && appender->behind != NULL) {
        error = write_behind_add(appender->behind, op);
        append_batches_free(op);
    }
    if (error != ERROR_NONE)
        appender->tail_error = error;
    if (!list_empty(&op->file->link))
        appender_save(tree, op->file, 0, 0);
    if (inode_is_blob(op->file->inode))
        kept_drop(tree->kept, KEPT_KEY, op->file->kernel_number);
    if (op->batches != NULL)
        append_tail_save(op);
    kept_end(tree->kept);
    (void)pthread_mutex_unlock(&appender->writing);
    return error;
}

static void tail_run(struct append_op *op)
{
    enum error error = tail_build(op);
    if (op->file->is_buffered)
        write_behind_send(appender_of(op->file)->behind);
    if (error == ERROR_NONE)
        append_send(op);
    else if (error == ERROR_PENDING)
        append_await_schemas(op, tail_run);
    else
        append_refuse(op, error);
}

void append_tail(struct tree *tree, struct open_file *file, uint64_t request)
{
    struct appender *appender = appender_of(file);
    if (!appender_has_tail(appender))
        return;
    struct append_op *op = tail_new(tree, file->inode, file, request == 0, request == 0);
    op->op.caller = file->caller;
    /* A request that the kernel repeats finds its numbers again. */
    op->id = request != 0 ? request : kernel_number(kept_life(tree->kept), op);
    append_route(op, 0, 0);
    tail_run(op);
    op_settle(&op->op);
}

/* ---- the previous program's tails ---- */

struct resumption {
    struct tree *tree;
    enum error error;
};

static enum error tail_resume(struct tree *tree, uint64_t id, const struct kept_tail *was,
                              struct slice user, struct slice rest)
{
    struct slice bytes =
        slice_from(rest.data + was->condition_bytes, rest.size - was->condition_bytes);
    struct partition_append append = {
        .facts = {.offsets_in_order = true, .text_bytes = was->text_bytes}};
    if (batch_header_read(bytes.data, bytes.size, &append.facts.header) != ERROR_NONE)
        return ERROR_NONE;
    append.facts.max_timestamp = append.facts.header.max_timestamp;
    append.buffer = buffer_new(bytes.size);
    if (append.buffer == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct open_file *file = kept_file_of(tree->kept, was->file);
    struct append_op *op =
        tail_new(tree, kept_inode_of(tree->kept, was->inode),
                 file->kernel_number == was->file ? file : NULL, was->is_late, true);
    memcpy(append.buffer->data, bytes.data, bytes.size);
    append.buffer->size = bytes.size;
    op->id = id;
    op->op.caller = principals_resume(tree->guard.principals, user, PRINCIPAL_NO_UID);
    memcpy(op->topic_id.bytes, was->topic_id, sizeof was->topic_id);
    struct append_batch *batch = append_batch_add(op, &op->batches, was->partition, &append);
    if (was->condition_bytes > 0)
        text_add_bytes(&batch->conditions, rest.data, was->condition_bytes);
    append_tail_save(op);
    op_settle(&op->op);
    return ERROR_NONE;
}

static void tail_take(void *context, uint64_t id, struct slice value)
{
    struct resumption *resumption = context;
    struct kept_tail was;
    struct slice rest = kept_read(value, &was, sizeof was);
    size_t user_bytes = was.condition_bytes > 0 ? was.conditional_user_bytes : was.user_bytes;
    if (resumption->error != ERROR_NONE || slice_is_null(rest) || user_bytes > rest.size ||
        was.condition_bytes > rest.size - user_bytes)
        return;
    resumption->error = tail_resume(resumption->tree, id, &was, slice_from(rest.data, user_bytes),
                                    slice_from(rest.data + user_bytes, rest.size - user_bytes));
}

enum error append_tails_resume(struct tree *tree)
{
    struct resumption resumption = {.tree = tree};
    ledger_left_each(kept_ledger(tree->kept), KEPT_TAIL, tail_take, &resumption);
    return resumption.error;
}

void append_tails_send(struct tree *tree)
{
    list_each_safe(struct op, op, &tree->parked, link) {
        struct append_op *tail = container_of(op, struct append_op, op);
        if (op->reply == tail_reply && tail->pending == 0 && tail->fetch.job == NULL)
            append_send(tail);
    }
}
