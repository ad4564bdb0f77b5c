/* SPDX-License-Identifier: Apache-2.0 */
/* `.tx` across a restart. The store has two values for it: one for the open file, and one for the
 * transactional id, which outlives the file while its last commit or abort is under way.
 *
 *   a commit was sent     --> EndTxn again, with the same epoch: its answer is the write's result
 *   anything else is open --> aborted at once; the file refuses lines up to `commit` or `abort`
 *
 * The result of a write is stored before anything else is sent with the id, so the coordinator
 * still knows how the last transaction ended. */
#include "client/member.h"
#include "fs/kinds/transactions/tx.h"
#include "fs/kinds/transactions/tx_state.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/kept.h"
#include "fs/tree/principals.h"
#include "handle/broker.h"

/* ---- saving ---- */

static void id_note(const struct tx *tx)
{
    const struct kept_tx_id value = {.size = sizeof value,
                                     .is_committing = tx->last.outcome == KEPT_TX_COMMITTING,
                                     .has_late_line = tx->has_late_line,
                                     .producer_epoch = tx->producer.producer_epoch,
                                     .producer_id = tx->producer.producer_id};
    kept_put_with(tx->tree->kept, KEPT_TX_ID, tx->number, &value, sizeof value,
                  tx->caller == NULL ? SLICE_EMPTY : principal_user(tx->caller));
}

/* A reader goes back to the last commit, so its transaction always counts as begun. */
static void file_note(const struct tx *tx)
{
    struct kept *kept = tx->tree->kept;
    const struct tx_result *last = &tx->last;
    const struct client_member *member = tx->reader == NULL ? NULL : worker_member(tx->reader);
    bool is_open = tx->producer.is_open && last->outcome == KEPT_TX_DONE;
    struct text names = {0};
    struct kept_tx value = {
        .size = sizeof value,
        .is_begun = is_open || tx->broken != ERROR_NONE || member != NULL || last->is_line_lost,
        .number = tx->number,
        .outcome = last->outcome,
        .request = last->request,
        .accepted = last->accepted,
    };
    if (member != NULL) {
        value.group_bytes = (uint32_t)member->group.size;
        text_add_bytes(&names, member->group.data, member->group.size);
        text_add_bytes(&names, member->topic.data, member->topic.size);
    }
    kept_put_with(kept, KEPT_TX, tx->file, &value, sizeof value,
                  slice_from(names.bytes, names.size));
    if (last->line.size > 0)
        kept_put(kept, KEPT_LINE, tx->file, last->line.bytes, last->line.size);
    else
        kept_drop(kept, KEPT_LINE, tx->file);
    text_done(&names);
}

void tx_note(struct tx *tx)
{
    struct kept *kept = tx->tree->kept;
    if (kept == NULL)
        return;
    ledger_begin(kept_ledger(kept));
    if (tx->is_used || tx->has_late_line)
        id_note(tx);
    if (tx->file != 0)
        file_note(tx);
    ledger_end(kept_ledger(kept));
}

/* ---- resuming ---- */

/* Repeats the commit as a write that no caller waits for. The caller's request, if it comes again,
 * is queued behind it and reports the result. */
static void commit_again(struct tx *tx, const struct kept_tx_id *was)
{
    struct write_op *write =
        write_op_new(tx, NULL, tx->last.request == 0 ? "close" : NULL, write_op_reply_status);
    write->steps.ends = true;
    tx->last.outcome = KEPT_TX_COMMITTING;
    client_transaction_commit_again(&tx->producer, was->producer_id, was->producer_epoch,
                                    tx->tree->options.write_timeout_ms);
    write_op_queue(write);
    op_settle(&write->op); /* Without a request of the kernel this may run inside the monitor. */
}

/* Ends what the previous program left open under the transactional id. */
static void id_resume(struct tx *tx)
{
    struct kept_tx_id was;
    struct slice left = kept_left(tx->tree->kept, KEPT_TX_ID, tx->number);
    tx->is_used = !slice_is_null(kept_read(left, &was, sizeof was));
    if (!was.is_committing && tx->last.outcome == KEPT_TX_COMMITTING)
        tx->last.outcome = KEPT_TX_IN_DOUBT; /* The store had no memory for the epoch. */
    if (was.is_committing)
        commit_again(tx, &was);
    else if (tx->is_used)
        tx_abort(tx);
    tx->ends_former = tx->producer.is_busy;
    tx->tree->kinds->former_transactions += tx->ends_former;
}

static enum error reader_resume(struct tx *tx, uint64_t file, struct slice names,
                                uint32_t group_bytes)
{
    if (group_bytes == 0 || group_bytes > names.size)
        return ERROR_NONE;
    const struct catalog_topic *topic = catalog_topic_find(
        tx->tree->broker->catalog, slice_from(names.data + group_bytes, names.size - group_bytes));
    if (topic == NULL)
        return ERROR_NONE; /* Reading says so. */
    return worker_open_tx(tx->tree, tx->inode, tx->caller, slice_from(names.data, group_bytes),
                          topic, file, &tx->reader);
}

enum error tx_resume_file(struct tree *tree, struct open_file *file, struct tx **ret_tx)
{
    struct kept_tx was;
    struct slice line = kept_left(tree->kept, KEPT_LINE, file->kernel_number);
    struct slice names =
        kept_read(kept_left(tree->kept, KEPT_TX, file->kernel_number), &was, sizeof was);
    if (slice_is_null(names))
        return ERROR_STALE;
    struct tx *tx = *ret_tx = tx_new(tree, file->inode, file->caller, was.number);
    tx->former_request = was.request;
    tx->last = (struct tx_result){
        .request = was.request, .accepted = was.accepted, .outcome = was.outcome};
    if (was.is_begun) {
        tx->broken = ERROR_INVALID_TXN_STATE;
        memcpy(tx->broken_reason, TX_RESTART_REASON, sizeof TX_RESTART_REASON);
    }
    id_resume(tx);
    enum error error = ERROR_NONE;
    if (line.size > 0) {
        text_add_bytes(&tx->last.line, line.data, line.size);
        error = tx->last.line.failed ? ERROR_OUT_OF_MEMORY : lines_put_at(&tx->lines, 0, line);
    }
    return error == ERROR_NONE ? reader_resume(tx, file->kernel_number, names, was.group_bytes)
                               : error;
}

static void closed_resume(void *context, uint64_t number, struct slice value)
{
    struct tree *tree = context;
    struct kept_tx_id was;
    struct slice name = kept_read(value, &was, sizeof was);
    if (slice_is_null(name) || tx_number_is_taken(tree, number))
        return;
    struct principal *caller = principals_resume(tree->guard.principals, name, PRINCIPAL_NO_UID);
    struct inode *inode = inode_fixed(tree, tree->root, &tx_class, ".tx");
    struct tx *tx = inode == NULL ? NULL : tx_new(tree, inode, caller, (uint32_t)number);
    inode_unref(&tree->inodes, inode, 1);
    if (tx != NULL)
        id_resume(tx);
    if (was.has_late_line && !was.is_committing)
        guard_note(tree, caller, "close", ".tx", ERROR_INVALID_TXN_STATE, TX_RESTART_REASON);
    else if (was.is_committing && tx == NULL)
        guard_note(tree, caller, "close", ".tx", ERROR_OUT_OF_MEMORY, TX_DOUBT_REASON);
    if (tx == NULL)
        return;
    tx_note(tx);
    tx_end(tx);
}

void tx_resume_closed(struct tree *tree)
{
    ledger_left_each(kept_ledger(tree->kept), KEPT_TX_ID, closed_resume, tree);
}
