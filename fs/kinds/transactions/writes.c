/* SPDX-License-Identifier: Apache-2.0 */
/* The writes of one open `.tx`, in their order: their steps, what a failure means, the end. */
#include "base/memory.h"
#include "client/member.h"
#include "fs/kinds/keys/line_proof.h"
#include "fs/kinds/records/append.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/transactions/tx_state.h"
#include "fs/kinds/work/worker.h"
#include "fs/tree/activity.h"
#include "fs/tree/kept.h"
#include "fs/tree/rehearse.h"
#include "fs/tree/write_room.h"
#include "handle/broker.h"

#include <stdio.h>

static void go_on(struct tx *tx);

/* ---- the end of writes ---- */

static struct write_op *first_write(const struct tx *tx)
{
    return list_empty(&tx->writes) ? NULL : container_of(tx->writes.next, struct write_op, link);
}

/* Makes the first write the one whose result the next program is told. */
static void result_note(struct tx *tx, enum kept_tx_outcome outcome)
{
    struct write_op *write = first_write(tx);
    if (tx->last.outcome != KEPT_TX_COMMITTING) {
        text_done(&tx->last.line);
        tx->last = write->result;
        tx->last.accepted = write->steps.accepted;
        write->result.line = (struct text){0};
    }
    if (outcome != KEPT_TX_DONE) {
        text_done(&tx->last.line);
        tx->last.is_line_lost = false;
    }
    tx->last.outcome = outcome;
    tx_note(tx);
}

/* Answers the first write, unless its caller was killed meanwhile. */
static void write_end(struct tx *tx, enum error error, const char *reason)
{
    struct write_op *write = first_write(tx);
    list_remove(&write->link);
    writable_wait_stop(&tx->writable);
    if (!write->op.complete)
        op_complete(&write->op, error, reason);
    op_unref(&write->op);
}

static void succeed(struct tx *tx)
{
    tx->has_late_line = tx->has_late_line && first_write(tx)->op.fuse != NULL;
    result_note(tx, KEPT_TX_DONE);
    write_end(tx, ERROR_NONE, NULL);
}

/* The next program repeats a commit that failed while this one stopped. A new epoch would hide from
 * it how the transaction ended. */
static bool must_abort(const struct tx *tx)
{
    bool is_handed_over =
        tx->tree->closing && tx->tree->kept != NULL && tx->producer.call == TRANSACTION_COMMIT;
    return tx->producer.is_open && !is_handed_over;
}

void tx_abort(struct tx *tx)
{
    tx->is_aborting = true;
    client_transaction_abort(&tx->producer, tx->tree->options.write_timeout_ms);
}

const char *tx_reason_with_commits(const struct tx *tx, enum error error, const char *reason,
                                   char out[REASON_BYTES])
{
    if (tx->commit_count == 0 || tx->tree->guard.visitors == NULL)
        return reason;
    (void)snprintf(out, REASON_BYTES,
                   "%llu earlier %s committed, and must not be sent again; after that: %s",
                   (unsigned long long)tx->commit_count,
                   tx->commit_count == 1 ? "transaction is" : "transactions are",
                   reason != NULL ? reason : error_text(error));
    return out;
}

/* The first write failed, and its transaction with it. */
static void fail(struct tx *tx, enum error error, const char *reason)
{
    struct write_op *write = first_write(tx);
    char whole[REASON_BYTES];
    bool is_in_doubt = tx->last.outcome == KEPT_TX_COMMITTING && tx->producer.is_in_doubt;
    /* The kernel turns the failure of a later piece into a short count. The writer then repeats
     * that piece, which must not be committed as a transaction of its own. */
    tx->broken = write->steps.ends && !write->follows_piece ? ERROR_NONE : error;
    if (is_in_doubt)
        memcpy(tx->broken_reason, TX_DOUBT_REASON, sizeof TX_DOUBT_REASON);
    else if (reason != tx->broken_reason) /* Users read only the last line of .errors. */
        (void)snprintf(
            tx->broken_reason, sizeof tx->broken_reason,
            "an earlier line has aborted the transaction; write abort, and begin again: %.900s",
            reason != NULL ? reason : error_text(error));
    tx->has_late_line = tx->has_late_line && write->op.fuse != NULL;
    atomic_store(&tx->drops_line, true);
    result_note(tx, is_in_doubt ? KEPT_TX_IN_DOUBT : KEPT_TX_FAILED);
    write_end(tx, error,
              tx_reason_with_commits(tx, error, is_in_doubt ? TX_DOUBT_REASON : reason, whole));
    if (tx->reader != NULL)
        worker_go_back(tx->reader);
    if (must_abort(tx))
        tx_abort(tx);
}

/* Answers a write that the previous program carried out. */
static void repeat(struct tx *tx)
{
    first_write(tx)->steps.accepted = tx->last.accepted;
    if (tx->last.outcome == KEPT_TX_DONE)
        write_end(tx, ERROR_NONE, NULL);
    else if (tx->last.outcome == KEPT_TX_FAILED)
        write_end(tx, ERROR_INVALID_TXN_STATE, TX_RESTART_REASON);
    else
        write_end(tx, ERROR_REQUEST_TIMED_OUT, TX_DOUBT_REASON);
}

/* The rule that the file's user lacks for the failed call. NULL: the error has another cause. */
static const char *rule_explain(const struct tx *tx, enum error error, char out[GUARD_REASON_BYTES])
{
    const struct client_transaction *producer = &tx->producer;
    const struct catalog_topic *topic =
        catalog_topic_find_id(tx->tree->broker->catalog, &producer->batch.topic_id);
    bool is_offset = producer->call == TRANSACTION_OFFSET;
    struct guard_demand demand = {ACL_TOPIC, is_offset ? ACL_READ : ACL_WRITE};
    struct slice name = SLICE_NULL;
    if (error == ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED) {
        demand = (struct guard_demand){ACL_TRANSACTIONAL_ID, ACL_WRITE};
        name = slice_of(producer->id);
    } else if (error == ERROR_GROUP_AUTHORIZATION_FAILED && is_offset) {
        demand.resource = ACL_GROUP;
        name = producer->offset.group;
    } else if (error == ERROR_TOPIC_AUTHORIZATION_FAILED && (is_offset || topic != NULL)) {
        name = is_offset ? producer->offset.topic : slice_of(topic->name);
    }
    return tx->caller == NULL || slice_is_null(name)
               ? NULL
               : guard_explain_lack(tx->tree, tx->caller, demand, name, out);
}

static void call_failed(struct tx *tx, enum error error)
{
    char rule[REASON_BYTES];
    struct text reason = {0};
    const struct client_transaction *producer = &tx->producer;
    if (producer->call == TRANSACTION_SEND && producer->batch.conditions.size > 0 &&
        reason_of_condition(error, &producer->refusal, rule) != NULL) {
        fail(tx, error, rule);
        return;
    }
    tree_can(tx->tree)->tx_explain(&tx->producer, error, &reason);
    fail(tx, error, reason.size > 0 ? reason.bytes : rule_explain(tx, error, rule));
    text_done(&reason);
}

/* ---- steps ---- */

static void tx_free(struct tx *tx)
{
    struct tree *tree = tx->tree;
    list_remove(&tx->link);
    kept_drop(tree->kept, KEPT_TX_ID, tx->number);
    text_done(&tx->last.line);
    worker_close(tx->reader);
    client_transaction_done(&tx->producer);
    recent_clear(&tx->batches);
    lines_done(&tx->lines);
    record_input_done(&tx->input);
    write_room_set_lasting(&tx->counted_bytes, 0, 0);
    (void)pthread_mutex_destroy(&tx->cutting);
    inode_unref(&tree->inodes, tx->inode, 1);
    account_give(ACCOUNT_FILES, sizeof *tx);
    memory_free(tx);
    atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
}

/* The first step was carried out, with the batches that are linked to it. */
static void step_end(struct tx *tx)
{
    struct steps *steps = &first_write(tx)->steps;
    enum step_kind kind = container_of(steps->list.next, struct step, link)->kind;
    if (tx->reader != NULL && kind == STEP_COMMIT)
        worker_committed(tx->reader);
    if (tx->reader != NULL && kind == STEP_ABORT)
        worker_go_back(tx->reader);
    while (container_of(steps->list.next, struct step, link)->sent.next != NULL)
        steps_drop_first(steps);
    steps_drop_first(steps);
}

static void reader_open(struct tx *tx, const struct step *step)
{
    struct tree *tree = tx->tree;
    const struct catalog_topic *topic = catalog_topic_find(tree->broker->catalog, step->topic);
    if (tx->reader != NULL)
        fail(tx, ERROR_INVALID_REQUEST,
             "this open file already reads a topic: open .tx again to read another");
    else if (topic == NULL || !guard_sees_topic(tree, tx->caller, topic))
        fail(tx, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
             "there is no such topic to read: mkdir makes one");
    else if (worker_open_tx(tree, tx->inode, tx->caller, step->group, topic, tx->file,
                            &tx->reader) != ERROR_NONE)
        fail(tx, ERROR_OUT_OF_MEMORY, NULL);
    else
        step_end(tx);
}

/* Before a commit: the offsets behind what was read. True when there are any. */
static bool reader_add_offsets(struct tx *tx)
{
    int64_t offset;
    int32_t partition;
    bool any = false;
    struct steps *steps = &first_write(tx)->steps;
    struct client_member *member = tx->reader == NULL ? NULL : worker_member(tx->reader);
    while (member != NULL && worker_take_done(tx->reader, &partition, &offset)) {
        if (!steps_put_offset(steps, member->group, member->topic, partition, offset)) {
            fail(tx, ERROR_OUT_OF_MEMORY, NULL);
            return true;
        }
        any = true;
    }
    return any;
}

/* An offset that is not the reader's names no generation, so the group's type has refused it. */
static bool is_refused_by_queue(const struct tx *tx, enum error error)
{
    const struct list *steps = &first_write(tx)->steps.list;
    if (error != ERROR_ILLEGAL_GENERATION || list_empty(steps))
        return false;
    const struct step *step = container_of(steps->next, struct step, link);
    return step->kind == STEP_OFFSET && !step->is_of_reader;
}

static void batch_stored(struct client_transaction *producer, const struct transaction_batch *batch,
                         struct slice part, int64_t base_offset)
{
    struct tx *tx = container_of(producer, struct tx, producer);
    activity_note_write(tx->tree, first_write(tx)->op.roster_id, &batch->topic_id, part.size);
    recent_add(&tx->batches, &batch->topic_id, batch->partition, part, base_offset);
}

/* After each call of the producer: `.keys` is to show a commit before its write returns. */
static void batches_settle(struct tx *tx, enum error error)
{
    struct kinds_state *kinds = tx->tree->kinds;
    if (tx->ends_former)
        kinds->former_transactions--;
    tx->ends_former = false;
    if (tx->producer.is_in_doubt)
        recent_doubt(&tx->batches);
    if (tx->producer.call == TRANSACTION_COMMIT && !tx->tree->closing &&
        (error == ERROR_NONE || tx->producer.is_in_doubt))
        recent_move(&tx->batches, &kinds->recent);
    else if (error != ERROR_NONE || tx->producer.call == TRANSACTION_ABORT)
        recent_clear(&tx->batches);
}

static void step_done(struct client_transaction *producer, enum error error)
{
    struct tx *tx = container_of(producer, struct tx, producer);
    error = tx_outage_leave(tx, error);
    if (error == ERROR_NONE && producer->call == TRANSACTION_COMMIT)
        tx->commit_count++;
    batches_settle(tx, error);
    if (tx->is_aborting)
        tx->is_aborting = false;
    else if (is_refused_by_queue(tx, error))
        fail(tx, error, "a queue cannot be used in a transaction");
    else if (error != ERROR_NONE)
        call_failed(tx, error);
    else if (!list_empty(&first_write(tx)->steps.list)) /* A repeated commit has no step. */
        step_end(tx);
    go_on(tx);
}

static bool reader_member(struct client_transaction *producer, int32_t *ret_generation,
                          struct slice *ret_member_id)
{
    const struct client_member *member =
        worker_member(container_of(producer, struct tx, producer)->reader);
    *ret_generation = member->generation;
    *ret_member_id = member->member_id;
    return client_member_is_settled(member);
}

static void reader_refused(struct client_transaction *producer)
{
    client_member_doubt(worker_member(container_of(producer, struct tx, producer)->reader));
}

/* A transaction has a producer of its own, which would overtake the last line of a closed file. */
static bool follows_late_line(const struct write_op *write, const struct step *step)
{
    return step->kind == STEP_BATCH &&
           late_line_precedes(&write->op, &step->topic_id, step->partition);
}

/* Leaders and coordinators check these rights, but an open node sends them no user. */
static void step_rehearse(const struct write_op *write, const struct step *step)
{
    char id[TRANSACTION_ID_BYTES];
    const struct rehearser who = rehearser_of(&write->op);
    if (who.user == NULL)
        return;
    tx_id_of(who.tree, write->tx->number, id);
    const struct catalog_topic *topic =
        catalog_topic_find_id(who.tree->broker->catalog, &step->topic_id);
    rehearse_ask(&who,
                 (struct rehearsal_question){ACL_WRITE, ACL_TRANSACTIONAL_ID, slice_of(id), 0});
    if (step->kind == STEP_BATCH && topic != NULL)
        rehearse_ask(&who,
                     (struct rehearsal_question){ACL_WRITE, ACL_TOPIC, slice_of(topic->name), 0});
    if (step_has_conditions(step) && topic != NULL)
        rehearse_ask(&who,
                     (struct rehearsal_question){ACL_READ, ACL_TOPIC, slice_of(topic->name), 0});
    if (step->kind == STEP_OFFSET || step->kind == STEP_READ) {
        rehearse_ask(&who, (struct rehearsal_question){ACL_READ, ACL_GROUP, step->group, 0});
        rehearse_ask(&who, (struct rehearsal_question){ACL_READ, ACL_TOPIC, step->topic, 0});
    }
}

static struct transaction_batch *batch_of(struct step *step)
{
    const struct text *conditions = &step->conditions.checked;
    step->sent =
        (struct transaction_batch){.topic_id = step->topic_id,
                                   .partition = step->partition,
                                   .batch = step->batch,
                                   .conditions = slice_from(conditions->bytes, conditions->size)};
    return &step->sent;
}

/* Links the batches behind the first step to it. A batch with conditions goes alone: two
 * transactions that sent theirs together could each win one partition, and both would fail. */
static const struct transaction_batch *batches_link(struct write_op *write, struct step *first)
{
    struct transaction_batch *last = batch_of(first);
    for (struct list *link = first->link.next; link != &write->steps.list; link = link->next) {
        struct step *step = container_of(link, struct step, link);
        if (step->kind != STEP_BATCH || step_has_conditions(first) || step_has_conditions(step) ||
            follows_late_line(write, step))
            break;
        step_rehearse(write, step);
        last->next = batch_of(step);
        last = &step->sent;
    }
    return &first->sent;
}

static void step_send(struct tx *tx, struct step *step, int64_t timeout_ms)
{
    bool has_reader = step->kind == STEP_OFFSET && step->is_of_reader && tx->reader != NULL;
    const struct transaction_offset offset = {
        .group = step->group,
        .topic = step->topic,
        .partition = step->partition,
        .offset = step->offset,
        .has_epoch = has_reader,
        .epoch = has_reader ? worker_commit_epoch(tx->reader, step->partition) : -1,
        .member = step->is_of_reader ? reader_member : NULL,
        .refused = step->is_of_reader ? reader_refused : NULL};
    if (!tx->is_used) {
        tx->is_used = true;
        tx_note(tx);
    }
    if (step->kind == STEP_COMMIT)
        result_note(tx, KEPT_TX_COMMITTING);
    if (step->kind == STEP_BATCH)
        client_transaction_send(&tx->producer, batches_link(first_write(tx), step), timeout_ms);
    else if (step->kind == STEP_OFFSET)
        client_transaction_send_offset(&tx->producer, &offset, timeout_ms);
    else
        client_transaction_commit(&tx->producer, timeout_ms);
}

static void proof_end(struct tx *tx, enum error error)
{
    if (error == ERROR_NONE)
        container_of(first_write(tx)->steps.list.next, struct step, link)->is_proved = true;
    else if (error != ERROR_PENDING)
        fail(tx, error, tx->proof.reason);
}

static void proof_done(struct line_proof *proof, enum error error)
{
    struct tx *tx = container_of(proof, struct tx, proof);
    proof_end(tx, error);
    go_on(tx);
}

static void pause_over(struct timer *timer)
{
    struct tx *tx = container_of(timer, struct tx, pause);
    executor_timer_stop(tree_executor(tx->tree), timer);
    tx->is_paused = false;
    go_on(tx);
}

static void pause_begin(struct tx *tx)
{
    tx->is_paused = true;
    tx->pause.fire = pause_over;
    executor_timer_start(tree_executor(tx->tree), &tx->pause, LATE_LOOK_MS);
}

static void first_step_start(struct tx *tx)
{
    struct client_transaction *producer = &tx->producer;
    struct write_op *write = first_write(tx);
    struct steps *steps = &write->steps;
    int64_t timeout_ms = tx->tree->options.write_timeout_ms;
    producer->user = principal_user(tx->caller); /* The groups may have changed. */
    if (write->is_repeated) {
        repeat(tx);
        return;
    }
    write->follows_piece = tx->last.outcome == KEPT_TX_DONE && append_may_be_cut(tx->last.accepted);
    tx->is_cutting_again = steps->error == ERROR_PENDING && write_op_cut_again(write);
    if (tx->is_cutting_again)
        return;
    if (steps->error != ERROR_NONE) {
        fail(tx, steps->error, steps->reason[0] != '\0' ? steps->reason : NULL);
        return;
    }
    if (list_empty(&steps->list)) {
        if (!tx_outage_holds(write, NULL))
            succeed(tx);
        return;
    }
    struct step *step = container_of(steps->list.next, struct step, link);
    step_rehearse(write, step);
    if (step->kind == STEP_ABORT)
        tx->broken = ERROR_NONE;
    if (write->op.complete)
        fail(tx, ERROR_INTERRUPTED, NULL);
    else if (tx->broken != ERROR_NONE)
        fail(tx, tx->broken, tx->broken_reason);
    else if (follows_late_line(write, step))
        pause_begin(tx);
    else if (step_has_conditions(step) && !step->is_proved)
        proof_end(tx, tx_prove(tx, step, proof_done));
    else if (step->kind == STEP_READ)
        reader_open(tx, step);
    else if (step->kind == STEP_COMMIT && reader_add_offsets(tx))
        return; /* They come first. */
    else if (step->kind == STEP_COMMIT && tx->reader != NULL && !worker_has_all(tx->reader))
        fail(tx, ERROR_REBALANCE_IN_PROGRESS,
             "another reader of the group has a partition now: its records are read there");
    else if (!producer->is_open && (step->kind == STEP_COMMIT || step->kind == STEP_ABORT))
        step_end(tx); /* Nothing was in it. */
    else if (step->kind == STEP_ABORT)
        client_transaction_abort(producer, timeout_ms);
    else if (!tx_outage_holds(write, step))
        step_send(tx, step, timeout_ms);
}

static bool is_waiting(const struct tx *tx)
{
    return tx->producer.is_busy || tx->is_cutting_again || tx->is_paused ||
           tx->proof.state != NULL || tx->writable.write.is_waiting;
}

static void go_on(struct tx *tx)
{
    while (!is_waiting(tx) && !list_empty(&tx->writes))
        first_step_start(tx);
    if (is_waiting(tx) || !tx->is_closing)
        return;
    if (must_abort(tx))
        tx_abort(tx);
    else
        tx_free(tx);
}

void write_op_continue(struct write_op *write)
{
    write->tx->is_cutting_again = false;
    go_on(write->tx);
}

/* ---- the queue ---- */

static struct write_op *write_op_of(struct op *op)
{
    return container_of(op, struct write_op, op);
}

/* A commit on its way is not called back: its end is decided elsewhere. */
static void write_cancel(struct op *op)
{
    struct tx *tx = write_op_of(op)->tx;
    struct client_transaction *producer = &tx->producer;
    bool is_first = first_write(tx) == write_op_of(op);
    op_complete(op, ERROR_INTERRUPTED, NULL);
    if (is_first && tx->is_cutting_again)
        write_op_cut_cancel(write_op_of(op));
    else if (is_first && tx->proof.state != NULL)
        line_prover.cancel(&tx->proof);
    else if (is_first && tx->writable.write.is_waiting)
        tx_outage_cancel(tx);
    else if (is_first && tx->is_paused)
        pause_over(&tx->pause);
    else if (is_first && !tx->is_aborting && producer->call != TRANSACTION_COMMIT &&
             producer->call != TRANSACTION_ABORT)
        client_transaction_cancel(producer);
}

static void write_release(struct op *op)
{
    steps_done(&write_op_of(op)->steps);
    text_done(&write_op_of(op)->result.line);
    text_done(&write_op_of(op)->copy);
    write_room_set_moving(&write_op_of(op)->counted_bytes, 0);
    memory_free(write_op_of(op));
}

bool write_op_reply_status(struct op *op)
{
    return op->fuse == NULL || op_reply_status(op);
}

struct write_op *write_op_new(struct tx *tx, struct fuse_req *request, const char *verb,
                              bool (*reply)(struct op *op))
{
    struct write_op *write = memory_new(sizeof *write);
    op_begin(&write->op, tx->tree, request, tx->inode, verb);
    write->op.caller = tx->caller;
    write->op.rehearsed = rehearse_user(tx->tree, request);
    write->op.reply = reply;
    write->op.cancel = write_cancel;
    write->op.release = write_release;
    write->tx = tx;
    write->result.request = write->op.request;
    list_init(&write->steps.list);
    return write;
}

void write_op_queue(struct write_op *write)
{
    op_enter(&write->op);
    atomic_fetch_add(&write->op.references, 1); /* The queue's. */
    list_push(&write->tx->writes, &write->link);
    go_on(write->tx);
}

/* ---- beginning and ending ---- */

struct tx *tx_new(struct tree *tree, struct inode *inode, struct principal *caller, uint32_t number)
{
    struct tx *tx = memory_new(sizeof *tx);
    account_add(ACCOUNT_FILES, sizeof *tx);
    tx->tree = tree;
    tx->inode = inode_ref(inode);
    tx->number = number;
    tx->last.outcome = KEPT_TX_DONE;
    tx->turn = (uint32_t)executor_wall_clock_ms(tree_executor(tree));
    tx->caller = caller;
    tx->producer = (struct client_transaction){
        .broker = tree->broker,
        .user = principal_user(caller),
        .is_stopping = &tree->closing,
        .renews_id = true,
        .done = step_done,
        .stored = batch_stored,
    };
    recent_init(&tx->batches, tree, RECENT_TX_BYTES_MAX);
    tx_id_of(tree, number, tx->producer.id);
    list_init(&tx->writes);
    (void)pthread_mutex_init(&tx->cutting, NULL); /* Cannot fail like this. */
    list_push(&tree->kinds->transactions, &tx->link);
    atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
    return tx;
}

void tx_end(struct tx *tx)
{
    if (tx->reader != NULL) { /* The reader outlives the file. */
        (void)worker_poll(tx->reader, NULL, false);
        worker_keep(tx->reader, 0);
    }
    tx->file = 0;
    tx->is_closing = true;
    go_on(tx);
}
