/* SPDX-License-Identifier: Apache-2.0 */
/* Records handed to readers one by one. */
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/work/line_end.h"
#include "fs/kinds/work/worker_state.h"
#include "fs/tree/activity.h"
#include "handle/broker.h"

#include <errno.h>

/* A read(2) or a write(2). */
struct worker_op {
    struct op op;
    struct worker *worker;
    struct commit_wait wait; /* The worker's other lists use wait.link too. */
    size_t size;
    struct verdict verdict; /* These two are for a write. */
    bool has_bad_delay;
    uint64_t position; /* The rest is for reads. */
    uint8_t *bytes;
    bool would_wait; /* And the file is open with O_NONBLOCK. */
};

static struct worker_op *worker_op_of(struct op *op)
{
    return container_of(op, struct worker_op, op);
}

static struct worker_op *first_of(const struct list *ops)
{
    return list_empty(ops) ? NULL : container_of(ops->next, struct worker_op, wait.link);
}

/* ---- the current record ---- */

void worker_current_drop(struct worker *worker)
{
    struct client_consumer *fetching = worker->current.fetching;
    memory_free(worker->current.record);
    memory_free(worker->current.spare);
    worker->current = (struct current){0};
    if (fetching != NULL)
        client_consumer_end(fetching);
}

static void current_confirm(struct worker *worker)
{
    struct assigned *from = worker->current.from;
    struct client_delivery *delivery = worker->current.delivery;
    if (worker->mode != WORKER_CLAIM && from != NULL && from->confirmed <= worker->current.offset)
        from->confirmed = worker->current.offset + 1;
    worker_current_drop(worker);
    if (delivery != NULL && worker->mode == WORKER_NEXT)
        worker_queue_settle(worker, delivery, CLIENT_ACCEPT);
    worker_offsets_go_on(worker);
}

void worker_confirm(struct worker *worker)
{
    if (is_given_whole(&worker->current))
        current_confirm(worker);
}

/* Takes over the record that was fetched again after a restart. False: it has not come yet. */
static bool current_is_back(struct worker *worker)
{
    struct current *current = &worker->current;
    struct client_consumer *fetching = current->fetching;
    if (fetching == NULL)
        return true;
    current->record = client_consumer_take(fetching);
    if (current->record != NULL && current->record->offset != current->offset) {
        memory_free(current->record);
        current->record = NULL;
    }
    /* Retention or compaction has removed it. */
    if (current->record == NULL && client_consumer_is_over(fetching)) {
        current->record = current->spare;
        current->spare = NULL;
    }
    if (current->record != NULL) {
        if (current->given > current->record->size)
            current->given = current->record->size;
        current->fetching = NULL;
        client_consumer_end(fetching);
    } else if (client_consumer_is_over(fetching)) {
        if (current->was_given && current->is_partial)
            worker->error = ERROR_STALE; /* The reader must not take half a line for a record. */
        struct client_delivery *delivery = current->delivery;
        bool is_claimed = worker->mode == WORKER_CLAIM && current->was_given;
        worker_current_drop(worker);
        if (delivery != NULL && delivery->outcome == CLIENT_RENEW && !is_claimed)
            worker_queue_settle(worker, delivery, CLIENT_RELEASE);
    }
    return current->fetching == NULL;
}

/* A partition that has a record, in turn. Fetches for those before it. NULL: none has one, or
 * too many records are claimed. */
static struct assigned *partition_with_record(struct worker *worker)
{
    if (worker->claim_count == CLAIMS_MAX || worker->lacks_assignment)
        return NULL;
    list_each(struct assigned, partition, &worker->partitions, link) {
        if (!list_empty(&partition->consumer.records))
            return partition;
        if (partition->has_position)
            client_consumer_fetch(&partition->consumer);
    }
    return NULL;
}

/* False: there is no record. */
static bool current_take(struct worker *worker)
{
    if (worker->shared.queue != NULL)
        return worker_queue_take(worker);
    struct assigned *from = partition_with_record(worker);
    if (from == NULL)
        return false;
    struct client_record *record = client_consumer_take(&from->consumer);
    holder_count(&from->holder);
    client_consumer_fetch(&from->consumer);
    list_remove(&from->link);
    list_push(&worker->partitions, &from->link);
    from->given_to = record->offset + 1;
    worker->current = (struct current){.record = record,
                                       .from = from,
                                       .partition = from->consumer.partition,
                                       .offset = record->offset};
    if (worker->mode == WORKER_CLAIM)
        worker_claim_add(worker, (struct record_id){from->consumer.partition, record->offset});
    if (worker->mode == WORKER_TAKE) {
        from->confirmed = from->given_to;
        worker_note(worker); /* Before the commit, or a restart would lose the record. */
        worker_offsets_go_on(worker);
    }
    return true;
}

/* A record that is not given yet, and whose partition is lost, is the other member's. */
static bool current_is_lost(const struct worker *worker)
{
    const struct current *current = &worker->current;
    return current->record != NULL && !current->was_given && current->from == NULL &&
           worker->shared.queue == NULL;
}

static bool current_may_be_given(const struct worker *worker)
{
    const struct current *current = &worker->current;
    if (worker->mode != WORKER_TAKE || current->was_given)
        return true;
    return worker->shared.queue != NULL ? current->delivery == NULL
                                        : current->from->committed > current->offset;
}

/* ---- giving ---- */

/* False: the read has to wait. */
static bool read_prepare(struct worker *worker, uint64_t position)
{
    struct current *current = &worker->current;
    /* bash's `read` seeks back to the end of the first line, and after a restart the kernel repeats
     * a read whose answer was lost. */
    if (current->record != NULL && position >= current->begin &&
        position < current->begin + current->given)
        current->given = (size_t)(position - current->begin);
    worker_confirm(worker);
    if (current_is_lost(worker))
        worker_current_drop(worker);
    return (current->record != NULL || current_take(worker)) && current_may_be_given(worker);
}

static void give(struct worker *worker, struct worker_op *read)
{
    struct current *current = &worker->current;
    size_t left = current->record->size - current->given;
    size_t count = left < read->size ? left : read->size;
    read->bytes = memory_allocate_raw(count + 1);
    if (read->bytes == NULL) {
        op_complete(&read->op, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    memcpy(read->bytes, current->record->line + current->given, count);
    read->size = count;
    if (current->given == 0)
        current->begin = read->position;
    current->given += count;
    current->was_given = true;
    worker->shared.is_awaited = false;
    worker_note(worker); /* Before the answer: a reader that has it goes on behind it. */
    op_complete(&read->op, ERROR_NONE, NULL);
}

static bool is_ready(struct worker *worker)
{
    const struct current *current = &worker->current;
    if (worker->error != ERROR_NONE || current->must_be_settled)
        return true;
    if (current->fetching != NULL)
        return false;
    if (current->record != NULL && !is_given_whole(current) && !current_is_lost(worker))
        return current_may_be_given(worker);
    return worker->shared.ahead != NULL || partition_with_record(worker) != NULL;
}

/* In a share group only acquiring a record tells that there is one. The next read gets it.
 * A first probe that does not wait acquires nothing: a loop that opens, probes and closes would use
 * up the deliveries of records that it never sees. */
static void record_request(struct worker *worker, bool waits)
{
    worker->shared.is_awaited = waits || worker->shared.was_probed;
    worker->shared.was_probed = true;
    worker_queue_ask(worker);
}

bool worker_poll(struct worker *worker, struct open_file *file, bool waits)
{
    worker->polled = file;
    worker_retry(worker);
    if (is_ready(worker))
        return true;
    record_request(worker, waits);
    return false;
}

static void ack_committed(struct commit_wait *wait, enum error error)
{
    char reason[REASON_BYTES];
    struct op *op = &container_of(wait, struct worker_op, wait)->op;
    op_complete(op, error, worker_commit_explain(op->tree, wait, error, reason));
}

/* A line that was written to the file. It is about the record read last. */
static void line_apply(struct worker *worker, struct worker_op *line)
{
    struct current *current = &worker->current;
    struct client_delivery *delivery =
        worker->mode == WORKER_NEXT && current->was_given ? current->delivery : NULL;
    line->wait.done = ack_committed;
    if (line->verdict.outcome == CLIENT_ACCEPT) {
        current->must_be_settled = false;
        worker_confirm(worker);
    } else if (delivery != NULL) {
        const char *refusal = line->has_bad_delay
                                  ? BAD_DELAY_REASON
                                  : worker_queue_decide(worker, delivery, line->verdict);
        if (refusal != NULL) {
            current->must_be_settled = true;
            worker_note(worker);
            op_complete(&line->op, ERROR_INVALID_REQUEST, refusal);
            return;
        }
    } else if (!line->op.is_again || line->has_bad_delay) {
        op_complete(&line->op, ERROR_INVALID_REQUEST,
                    "release and reject need a share group, and an unsettled record from this "
                    "descriptor of next: exec 3<> next; read job <&3; echo release >&3");
        return;
    }
    line->wait.delivery = worker_queue_last_settled(worker);
    worker_await_commit(worker, &line->wait);
}

/* NULL: the error's own text says it. */
static const char *failure_reason(const struct worker *worker, char out[REASON_BYTES])
{
    bool is_refused = worker->error == ERROR_INCONSISTENT_GROUP_PROTOCOL;
    if (client_error_is_damage(worker->error))
        return reason_of_damage(worker->tree, &worker->topic_id, &worker->damage, out);
    if (worker->lacks_unpacking)
        return turn_refuse(out, REASON_BYTES);
    if (is_refused && worker->mode == WORKER_TX)
        return "a queue cannot be used in a transaction, nor can another group that is not one of "
               "consumers";
    return tree_can(worker->tree)->group_explain(worker->error, worker->shared.queue != NULL);
}

void worker_serve(struct worker *worker)
{
    char reason[REASON_BYTES];
    if (worker->is_closing || (!current_is_back(worker) && worker->error == ERROR_NONE))
        return;
    for (struct worker_op *ack; (ack = first_of(&worker->acks)) != NULL;) {
        list_remove(&ack->wait.link);
        line_apply(worker, ack);
    }
    for (struct worker_op *read; (read = first_of(&worker->reads)) != NULL;) {
        if (worker->error == ERROR_NONE && worker->current.must_be_settled) {
            list_remove(&read->wait.link);
            op_complete(&read->op, ERROR_INVALID_REQUEST,
                        "the release of the last record was refused, and a read would count it as "
                        "done: write release, reject or ack first");
            continue;
        }
        bool is_prepared = worker->error == ERROR_NONE && read_prepare(worker, read->position);
        if (!is_prepared && worker->error == ERROR_NONE && !worker_limit_ends_read(worker))
            break;
        list_remove(&read->wait.link);
        if (worker->error != ERROR_NONE && !worker->limit.defers_failure) {
            op_complete(&read->op, worker->error, failure_reason(worker, reason));
        } else if (is_prepared) {
            give(worker, read);
        } else {
            read->size = 0;
            op_complete(&read->op, ERROR_NONE, NULL);
        }
    }
    worker_queue_ask(worker);
    if (worker->polled != NULL && worker->polled->poll_handle != NULL && is_ready(worker))
        open_file_wake(worker->tree, worker->polled);
}

/* ---- operations ---- */

static void worker_op_cancel(struct op *op)
{
    list_remove(&worker_op_of(op)->wait.link);
    worker_queue_ask(worker_op_of(op)->worker);
    op_complete(op, ERROR_INTERRUPTED, NULL);
}

static void worker_op_release(struct op *op)
{
    memory_free(worker_op_of(op)->bytes);
    memory_free(worker_op_of(op));
}

static bool reply_bytes(struct op *op)
{
    const struct worker_op *read = worker_op_of(op);
    if (read->would_wait)
        return reply_errno(op->tree, op->fuse, EAGAIN);
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return activity_reply_records(op, read->bytes, read->size);
}

static bool reply_ack(struct op *op)
{
    if (op->error != ERROR_NONE)
        return reply_error(op->tree, op->fuse, op->error);
    return reply_written(op->tree, op->fuse, worker_op_of(op)->size);
}

static struct worker_op *worker_op_new(struct worker *worker, struct fuse_req *request,
                                       const char *verb, size_t size, bool (*reply)(struct op *op))
{
    struct worker_op *one = memory_new(sizeof *one);
    op_begin(&one->op, worker->tree, request, worker->inode, verb);
    one->op.caller = worker->caller;
    one->op.reply = reply;
    one->op.cancel = worker_op_cancel;
    one->op.release = worker_op_release;
    one->worker = worker;
    one->size = size;
    list_init(&one->wait.link);
    return one;
}

void worker_read(struct tree *tree, struct fuse_req *request, struct worker *worker, size_t size,
                 uint64_t position, bool waits)
{
    struct worker_op *read = worker_op_new(worker, request, "read", size, reply_bytes);
    read->position = position;
    read->op.is_interruptible = true;
    monitor_enter(tree->monitor);
    op_enter(&read->op);
    worker_retry(worker);
    list_push(&worker->reads, &read->wait.link);
    worker_serve(worker);
    if (!waits && !read->op.complete) {
        read->would_wait = true;
        record_request(worker, false);
        worker_op_cancel(&read->op);
    }
    monitor_leave(tree->monitor);
    op_settle(&read->op);
}

void worker_write(struct tree *tree, struct fuse_req *request, struct worker *worker,
                  struct slice bytes)
{
    struct worker_op *ack = worker_op_new(worker, request, "write", bytes.size, reply_ack);
    monitor_enter(tree->monitor);
    op_enter(&ack->op);
    worker_retry(worker);
    struct slice rest = typed_trim(typed_without_mark(bytes));
    ack->verdict = verdict_take(&rest);
    ack->has_bad_delay = ack->verdict.outcome == CLIENT_RELEASE && rest.size > 0 &&
                         (ack->verdict.has_delay || line_names_delay(rest));
    if (ack->verdict.outcome == CLIENT_RENEW || (rest.size > 0 && !ack->has_bad_delay)) {
        op_complete(&ack->op, ERROR_INVALID_REQUEST,
                    "only the line ack can be written here: it commits the record read last. A "
                    "share group also takes release and reject, and a delay as in release 30s");
    } else {
        list_push(&worker->acks, &ack->wait.link);
        worker_serve(worker);
    }
    monitor_leave(tree->monitor);
    op_settle(&ack->op);
}
