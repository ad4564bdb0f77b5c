/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction has a producer of its own, and waits for an outage together with all other writers.
 */
#include "fs/kinds/transactions/tx_state.h"

#include <stdio.h>

static void write_refuse(struct tx *tx, enum error error)
{
    char reason[REASON_BYTES];
    struct write_op *write = container_of(tx->writes.next, struct write_op, link);
    write->steps.error = error;
    (void)snprintf(write->steps.reason, sizeof write->steps.reason,
                   "the transaction is aborted: %.170s",
                   writable_reason(tx->tree, tx->inode, -1, error, reason));
}

static void decided(struct writable_wait *wait, enum error error)
{
    struct tx *tx = container_of(wait, struct tx, writable);
    if (tx->producer.is_busy) {
        tx->outage = error;
        client_transaction_cancel(&tx->producer);
        return;
    }
    if (error != ERROR_NONE)
        write_refuse(tx, error);
    write_op_continue(container_of(tx->writes.next, struct write_op, link));
}

bool tx_outage_holds(struct write_op *write, const struct step *step)
{
    struct tx *tx = write->tx;
    const struct client_write last = tx->writable.write;
    tx->writable.done = decided;
    tx->writable.stays = step != NULL;
    if (step != NULL)
        return step->kind == STEP_BATCH && last.outage == NULL &&
               writable_wait(tx->tree, &tx->writable, &step->topic_id, step->partition,
                             CLIENT_WRITE_PLAIN);
    bool asks = write->leaves_commit && tx->producer.is_open && !uuid_is_zero(&last.topic_id);
    write->leaves_commit = false;
    return asks && writable_wait(tx->tree, &tx->writable, &last.topic_id, last.partition,
                                 CLIENT_WRITE_LATER);
}

enum error tx_outage_leave(struct tx *tx, enum error error)
{
    if (error == ERROR_NONE)
        client_write_stored(&tx->writable.write);
    writable_wait_stop(&tx->writable);
    if (error == ERROR_INTERRUPTED && tx->outage != ERROR_NONE)
        error = tx->outage;
    tx->outage = ERROR_NONE;
    return error;
}

void tx_outage_cancel(struct tx *tx)
{
    writable_wait_stop(&tx->writable);
    decided(&tx->writable, ERROR_INTERRUPTED);
}

/* The transaction is aborted when the file is released. */
static void commit_lose(struct tree *tree, struct open_file *file, enum error error)
{
    struct tx *tx = *(struct tx **)file->state;
    (void)writable_reason(tree, tx->inode, -1, error, tx->broken_reason);
    tx->broken = error;
    atomic_store(&tx->drops_line, true);
    text_done(&tx->last.line);
    tx_note(tx);
}

void tx_outage_answer_close(struct tx *tx, struct fuse_req *request, struct open_file *file)
{
    monitor_enter(tx->tree->monitor);
    const struct writable_place place = {tx->writable.write.topic_id, tx->writable.write.partition,
                                         commit_lose};
    bool asks = tx->producer.is_open && !uuid_is_zero(&place.topic_id);
    monitor_leave(tx->tree->monitor);
    if (asks)
        writable_answer(tx->tree, request, file, &place, -1);
    else
        (void)reply_error(tx->tree, request, ERROR_NONE);
}
