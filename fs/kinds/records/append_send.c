/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the batches of an append to the producer, and says what became of them. */
#include "fs/kinds/records/append_op.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/records/notifier.h"
#include "fs/kinds/records/reason.h"
#include "fs/tree/activity.h"
#include "fs/tree/write_room.h"
#include "handle/broker.h"

#include <inttypes.h>
#include <stdio.h>

enum { RENEWAL_MS = 100 }; /* So that a round of many batches does not walk them for each. */
enum { INTERRUPT_GRACE_MS = 1000, FATE_BYTES = 200, CAUSE_BYTES = REASON_BYTES - FATE_BYTES - 40 };

/* ---- the outcome ---- */

struct tally {
    const struct client_batch *failed; /* The first one; NULL: all are stored. */
    uint64_t records, stored, in_doubt;
    size_t prefix_bytes;
    bool is_prefix; /* One partition, and nothing behind the failed batch can be stored. */
};

static struct tally tally_of(struct append_op *op)
{
    struct tally tally = {.is_prefix = true};
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        const struct client_batch *sent = &batch->sent;
        const struct batch_header *header = &sent->append.facts.header;
        uint64_t count = (uint64_t)header->record_count;
        bool is_stored = sent->error == ERROR_NONE;
        if (!is_stored && tally.failed == NULL)
            tally.failed = sent;
        tally.records += count;
        uint64_t stored = is_stored ? count : (uint64_t)sent->stored_count;
        tally.stored += stored;
        tally.in_doubt += sent->may_be_stored ? count - stored : 0;
        if (sent->partition != op->batches->sent.partition ||
            (tally.failed != NULL && (stored > 0 || is_stored || sent->may_be_stored)))
            tally.is_prefix = false;
        if (tally.failed != NULL)
            continue;
        tally.prefix_bytes = batch->taken;
        if (sent->append.keeps_offsets)
            op->restored_from = batch_last_offset(header) + 1;
    }
    return tally;
}

static void fate_describe(const struct tally *tally, char out[FATE_BYTES])
{
    static const char advice[] = "read the topic before you write again";
    if (tally->stored == 0 && tally->in_doubt == 0)
        (void)snprintf(out, FATE_BYTES, "nothing is stored");
    else if (tally->in_doubt == tally->records)
        (void)snprintf(out, FATE_BYTES, "%s may be stored: %s",
                       tally->records == 1 ? "the record" : "the records", advice);
    else if (tally->in_doubt == 0)
        (void)snprintf(out, FATE_BYTES,
                       "%" PRIu64 " of %" PRIu64 " records are stored, and the others are not",
                       tally->stored, tally->records);
    else
        (void)snprintf(out, FATE_BYTES,
                       "%" PRIu64 " of %" PRIu64 " records are stored, and %" PRIu64
                       " more may be stored: %s",
                       tally->stored, tally->records, tally->in_doubt, advice);
}

static void failure_describe(struct append_op *op, const struct tally *tally,
                             struct append_outcome *outcome)
{
    char found[REASON_BYTES], fate[FATE_BYTES], place[32] = "";
    const char *cause = NULL;
    struct tree *tree = op->op.tree;
    enum error error = tally->failed->error;
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        error = ERROR_STALE;
    } else if (error == ERROR_INTERRUPTED && tree->closing) {
        error = ERROR_CLOSING;
    } else if (error == ERROR_INTERRUPTED) {
        /* Programs repeat a write after EINTR, which would store the records twice. */
        error = ERROR_REQUEST_TIMED_OUT;
        cause = "a signal ended the wait for the acknowledgement";
    } else if (error == ERROR_THROTTLING_QUOTA_EXCEEDED) {
        cause = "the broker throttles the mount for longer than timeo, because of a quota";
    } else if (error == ERROR_DUPLICATE_RESOURCE && tally->failed->append.keeps_offsets) {
        cause = "another writer has taken the offsets of this copy: copy into a new topic";
    } else if (tally->failed->append.conditions.size > 0 &&
               reason_of_condition(error, &tally->failed->refusal, found) != NULL) {
        cause = found;
    } else if (tally->failed->refusal.size > 0) {
        cause = tally->failed->refusal.bytes;
    } else {
        cause = reason_of_records(tree, op->op.inode, tally->failed->partition, error, found);
    }
    if (op->op.inode->index < 0)
        (void)snprintf(place, sizeof place, "partition %d: ", tally->failed->partition);
    fate_describe(tally, fate);
    (void)snprintf(outcome->reason, sizeof outcome->reason, "%s%.*s; %s", place, (int)CAUSE_BYTES,
                   cause != NULL ? cause : error_text(error), fate);
    outcome->error = error;
    outcome->has_stored = tally->stored + tally->in_doubt > 0;
    /* The short count of a durable write would promise a sync that has not happened. */
    outcome->prefix_bytes =
        tally->is_prefix && !op->is_whole && !op->is_durable ? tally->prefix_bytes : 0;
}

static void receipts_fill(const struct append_op *op)
{
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        const struct partition_append *append = &batch->sent.append;
        int64_t offset = append->base_offset + append->facts.header.record_count;
        for (struct line_receipt *line = batch->last_receipt; line != NULL; line = line->previous) {
            line->partition = batch->sent.partition;
            line->offset = append->base_offset < 0 ? -1 : --offset;
        }
    }
}

/* The results of all batches are final. */
static void conclude(struct append_op *op)
{
    struct append_outcome outcome;
    const struct tally tally = tally_of(op);
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    outcome.error = ERROR_NONE;
    if (tally.failed != NULL)
        failure_describe(op, &tally, &outcome);
    else
        receipts_fill(op);
    if (tally.stored > 0)
        notifier_note_write(op->op.tree, op->op.inode);
    op->finish(op, &outcome);
}

void append_refuse(struct append_op *op, enum error error)
{
    char found[REASON_BYTES];
    struct append_outcome outcome = {.error = error};
    const char *reason = op->reason;
    topic_settings_doubt(op->op.tree, &op->topic_id, error);
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    if (reason[0] == '\0' && error == ERROR_INVALID_RECORD)
        reason = "the topic is compacted: its records need a key, and a line has none: write KEY, "
                 "a tab and the value to .kv/all";
    else if (reason[0] == '\0')
        reason = reason_of_records(op->op.tree, op->op.inode, op->route.partition, error, found);
    (void)snprintf(outcome.reason, sizeof outcome.reason, "%s",
                   reason != NULL ? reason : error_text(error));
    op->finish(op, &outcome);
}

/* ---- sending ---- */

static struct append_batch *batch_of(struct client_batch *sent)
{
    return container_of(sent, struct append_batch, sent);
}

static bool batch_save(struct client_batch *sent)
{
    const struct append_batch *batch = batch_of(sent);
    return kept_batch(batch->owner->op.tree->kept, batch->owner->id, batch->ordinal, sent);
}

static bool batch_is_allowed(struct client_batch *sent)
{
    struct op *op = &batch_of(sent)->owner->op;
    return guard_allows(op->tree, op->caller, op->inode, NEED_WRITE);
}

static void batch_remember(const struct append_op *op, const struct client_batch *sent)
{
    const struct partition_append *append = &sent->append;
    const struct inode *inode = op->op.inode;
    bool lacks_keys = op->file != NULL && inode->class->format == NULL && !inode_is_blob(inode);
    /* The offsets are unknown if the previous program had the answer, or the batch went in parts.
     */
    if (!lacks_keys && sent->error == ERROR_NONE && append->end_offset > 0 &&
        sent->part_bytes == 0 && !op->op.tree->closing)
        recent_add(&op->op.tree->kinds->recent, &sent->topic_id, sent->partition,
                   slice_from(append->batch, append->size), append->base_offset);
}

/* A round of buffered writes or a whole post may take long on a slow link, or behind a full queue.
 * It fails only if it makes no progress. */
static void deadlines_renew(struct append_op *op)
{
    int64_t deadline_ms =
        executor_monotonic_ms(tree_executor(op->op.tree)) + op->op.tree->options.write_timeout_ms;
    if (deadline_ms < op->deadline_ms + RENEWAL_MS)
        return;
    op->deadline_ms = deadline_ms;
    for (struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        if (batch->sent.deadline_ms < deadline_ms)
            batch->sent.deadline_ms = deadline_ms;
    }
}

static void batch_done(struct client_batch *sent)
{
    struct append_op *op = batch_of(sent)->owner;
    appending_ended(op->op.tree, sent);
    if (sent->error == ERROR_NONE)
        activity_note_write(op->op.tree, op->op.roster_id, &sent->topic_id, sent->append.size);
    if (!op->op.complete) /* Only then does it still hold its inode. */
        batch_remember(op, sent);
    if (sent->error == ERROR_NONE && (op->round != NULL || op->is_whole))
        deadlines_renew(op);
    /* Nothing is stored behind a gap. */
    for (struct append_batch *later = batch_of(sent)->next;
         later != NULL && sent->error != ERROR_NONE && !sent->is_withdrawn; later = later->next) {
        if (later->sent.partition == sent->partition)
            client_producer_withdraw(&later->sent);
    }
    ASSERT(op->pending > 0);
    if (--op->pending > 0)
        return;
    if (!op->op.complete)
        conclude(op);
    op_unref(&op->op);
}

/* Sets op->reason. A refusal tells of the records, so a condition needs READ. */
static enum error conditions_check(struct append_op *op, const struct append_batch *batch)
{
    char lack[GUARD_REASON_BYTES];
    if (batch->conditions.failed)
        return ERROR_OUT_OF_MEMORY;
    if (batch->conditions.size == 0)
        return ERROR_NONE;
    if (batch->sent.append.acks != -1) {
        (void)snprintf(op->reason, sizeof op->reason, "%s", CONDITION_ACKS_REASON);
        return ERROR_INVALID_REQUIRED_ACKS;
    }
    enum error error = guard_check(op->op.tree, op->op.caller, op->op.inode, NEED_READ, lack);
    if (error != ERROR_NONE)
        (void)snprintf(op->reason, sizeof op->reason, "a condition needs READ: %.480s", lack);
    return error;
}

/* `place` counts the op's conditions. */
static void conditions_save(const struct append_op *op, struct append_batch *batch, int32_t *place)
{
    struct write_condition condition;
    struct slice list = slice_from(batch->conditions.bytes, batch->conditions.size);
    batch->sent.append.conditions = list;
    while (write_conditions_next(&list, &condition))
        kept_condition(op->op.tree->kept, op->id, (*place)++,
                       (struct kept_condition){batch->sent.partition, condition.since});
}

void append_send(struct append_op *op)
{
    struct tree *tree = op->op.tree;
    enum error error = ERROR_NONE;
    int32_t condition_count = 0;
    for (const struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        error = conditions_check(op, batch);
        if (error != ERROR_NONE) {
            append_refuse(op, error);
            return;
        }
    }
    int64_t deadline_ms = op->deadline_ms != 0 ? op->deadline_ms
                                               : executor_monotonic_ms(tree_executor(tree)) +
                                                     tree->options.write_timeout_ms;
    op->op.is_in_line = true; /* Later appends get `follows_all`. */
    if (op->route.partition_count > 0 && op->batches != NULL)
        kept_route(tree->kept, op->id, &op->route);
    if (op->bytes.size > 0 && op->batches != NULL) /* A tail is saved as its batch. */
        kept_split(tree->kept, op->id, &op->route, &op->split);
    for (struct append_batch *batch = op->batches; batch != NULL; batch = batch->next) {
        struct client_batch *sent = &batch->sent;
        sent->topic_id = op->topic_id;
        sent->user = principal_user(op->op.caller);
        sent->deadline_ms = deadline_ms;
        sent->writer = op->file == NULL ? 0 : (uint32_t)op->file->opener;
        sent->follows_all = late_line_precedes(&op->op, &op->topic_id, sent->partition);
        sent->outage.kind =
            op->round != NULL || op->op.is_late ? CLIENT_WRITE_PATIENT : CLIENT_WRITE_PLAIN;
        sent->save = tree->kept != NULL ? batch_save : NULL;
        sent->is_allowed = batch_is_allowed;
        sent->done = batch_done;
        if (batch->conditions.size > 0)
            conditions_save(op, batch, &condition_count);
        kept_batch_resume(tree->kept, op->id, batch->ordinal, sent);
        if (error == ERROR_NONE)
            error = appending_send(tree, sent);
        if (error == ERROR_NONE) {
            op->pending++;
        } else {
            sent->error = error;
            sent->may_be_stored = sent->stage != CLIENT_BATCH_NEW;
        }
    }
    if (op->pending == 0)
        conclude(op);
    else /* The batches stay until the producer is done with them. */
        atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
}

static void abandon(struct append_op *op)
{
    for (struct append_batch *batch = op->batches; batch != NULL; batch = batch->next)
        client_producer_cancel(&batch->sent);
    conclude(op);
}

static void grace_over(struct timer *timer)
{
    struct append_op *op = container_of(timer, struct append_op, grace);
    if (op->is_building || op->fetch.job != NULL || op->proof.state != NULL ||
        op->writable.write.is_waiting)
        op->op.cancel(&op->op);
    else
        abandon(op);
}

/* The records may be in the log already and cannot be taken back. The answer is waited for a moment
 * longer, so that a program that catches SIGINT usually learns the outcome. */
void append_cancel(struct op *op)
{
    struct append_op *append = container_of(op, struct append_op, op);
    if (append->fetch.job != NULL) {
        schema_fetch_stop(&append->fetch);
        (void)snprintf(append->reason, sizeof append->reason,
                       "the wait for a schema was ended; nothing is stored");
        append_refuse(append, op->tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED);
    } else if (append->proof.state != NULL) {
        append_conditions_cancel(append);
    } else if (append->writable.write.is_waiting) {
        writable_wait_stop(&append->writable);
        (void)snprintf(append->reason, sizeof append->reason,
                       "the wait until the partition takes writes was ended; nothing is stored");
        append_refuse(append, op->tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED);
    } else if (append->settings_wait.is_waiting) {
        topic_settings_wait_stop(&append->settings_wait);
        (void)snprintf(append->reason, sizeof append->reason,
                       "the wait for the topic's settings was ended; nothing is stored");
        append_refuse(append, op->tree->closing ? ERROR_CLOSING : ERROR_INTERRUPTED);
    } else if (op->tree->closing && append->is_building) {
        executor_timer_stop(tree_executor(op->tree), &append->grace);
        op_complete(op, ERROR_CLOSING, NULL);
    } else if (op->tree->closing) {
        abandon(append);
    } else {
        executor_timer_start(tree_executor(op->tree), &append->grace, INTERRUPT_GRACE_MS);
    }
}

static void schemas_fetched(struct schema_fetch *fetch, enum error error, const char *reason)
{
    struct append_op *op = container_of(fetch, struct append_op, fetch);
    if (error == ERROR_NONE) {
        op->then(op);
        return;
    }
    (void)snprintf(op->reason, sizeof op->reason, "%s; nothing is stored",
                   reason != NULL ? reason : error_text(error));
    append_refuse(op, error);
}

void append_await_schemas(struct append_op *op, void (*build_again)(struct append_op *op))
{
    write_room_set_moving(&op->counted_bytes, op->copy.capacity);
    op->then = build_again;
    op->fetch.done = schemas_fetched;
    schema_fetch_for_writer(&op->fetch, op->op.tree, op->file);
}

static void writable_decided(struct writable_wait *wait, enum error error)
{
    struct append_op *op = container_of(wait, struct append_op, writable);
    struct append_outcome outcome = {.error = error};
    if (error == ERROR_NONE) {
        op->then(op);
        return;
    }
    executor_timer_stop(tree_executor(op->op.tree), &op->grace);
    (void)writable_reason(op->op.tree, op->op.inode, wait->write.partition, error, outcome.reason);
    op->finish(op, &outcome);
}

void append_await_writable(struct append_op *op, int32_t partition, enum client_write_kind kind,
                           void (*then)(struct append_op *op))
{
    op->then = then;
    op->writable.done = writable_decided;
    if (!writable_wait(op->op.tree, &op->writable, &op->topic_id, partition, kind))
        then(op);
}

/* ---- memory ---- */

struct append_batch *append_batch_add(struct append_op *op, struct append_batch **end,
                                      int32_t partition, const struct partition_append *append)
{
    struct buffer *buffer = append->buffer;
    struct append_batch *batch = op->batches == NULL ? &op->first : memory_new(sizeof *batch);
    *batch =
        (struct append_batch){.owner = op, .sent = {.partition = partition, .append = *append}};
    batch->sent.append.batch = buffer->data;
    batch->sent.append.size = buffer->size;
    batch->sent.append.acks = op->is_durable ? -1 : op->op.tree->options.acks;
    if (!op->is_whole) /* See write_room_for_whole. */
        write_room_set_moving(&op->counted_bytes,
                              op->counted_bytes + sizeof *batch + buffer->capacity);
    *end = batch;
    return batch;
}

void append_batches_free(struct append_op *op)
{
    while (op->batches != NULL) {
        struct append_batch *batch = op->batches;
        op->batches = batch->next;
        buffer_unref(batch->sent.append.buffer);
        text_done(&batch->sent.refusal);
        text_done(&batch->conditions);
        if (batch != &op->first)
            memory_free(batch);
    }
    write_room_set_moving(&op->counted_bytes, op->copy.capacity);
}

static void op_release(struct op *op)
{
    struct append_op *append = container_of(op, struct append_op, op);
    text_done(&append->copy);
    line_conditions_done(&append->conditions);
    append_batches_free(append);
    memory_free(append);
}

struct append_op *append_op_new(struct tree *tree, struct fuse_req *fuse, struct inode *inode,
                                const char *verb)
{
    struct append_op *op = memory_new(sizeof *op);
    op_begin(&op->op, tree, fuse, inode, verb);
    op->op.cancel = append_cancel;
    op->op.release = op_release;
    op->topic_id = inode->topic_id;
    op->grace.fire = grace_over;
    return op;
}
