/* SPDX-License-Identifier: Apache-2.0 */
/* A worker across a restart. Commits lag behind the reader, so the hand-over store has the offsets
 * that are not committed yet. It also names the current record, which the next program fetches
 * again: the reader may have half of it, or the answer to its read may have been lost. The
 * record may be removed by then, so the store has its line too. */
#include "base/memory.h"
#include "fs/kinds/work/worker_state.h"
#include "fs/tree/kept.h"

static void offset_note(struct worker *worker, int32_t partition, enum kept_offset_kind kind,
                        int64_t offset)
{
    const struct kept_offset value = {.partition = partition, .kind = kind, .offset = offset};
    text_add_bytes(&worker->notes, &value, sizeof value);
}

static const enum kept_offset_kind kind_of_outcome[] = {[CLIENT_ACCEPT] = KEPT_ACCEPTED,
                                                        [CLIENT_RELEASE] = KEPT_RELEASED,
                                                        [CLIENT_REJECT] = KEPT_REJECTED,
                                                        [CLIENT_RENEW] = KEPT_HELD};

/* The next program lacks the bytes of a record that no read has begun, so it releases that one. */
static void deliveries_note(struct worker *worker)
{
    list_each(const struct client_delivery, delivery, &worker->shared.held, link) {
        offset_note(worker, delivery->partition,
                    delivery == worker->shared.ahead ? KEPT_RELEASED
                                                     : kind_of_outcome[delivery->outcome],
                    delivery->offset);
        if (delivery->has_delay)
            offset_note(worker, delivery->partition, KEPT_DUE, delivery->due_ms);
    }
}

static void offsets_note(struct worker *worker)
{
    struct text *notes = &worker->notes;
    notes->size = 0;
    list_each(const struct assigned, partition, &worker->partitions, link) {
        /* A repeated acknowledgement needs the partition, even if all of it is committed. */
        if (partition->given_to <= (worker->mode == WORKER_CLAIM ? -1 : partition->committed))
            continue;
        offset_note(worker, partition->consumer.partition, KEPT_GIVEN_TO, partition->given_to);
        offset_note(worker, partition->consumer.partition, KEPT_CONFIRMED, partition->confirmed);
        offset_note(worker, partition->consumer.partition, KEPT_EPOCH, assigned_epoch(partition));
    }
    for (uint32_t i = 0; i < worker->claim_count; i++)
        offset_note(worker, worker->claims[i].partition, KEPT_CLAIMED, worker->claims[i].offset);
    deliveries_note(worker);
    if (notes->failed) /* The next program goes on at the group's offsets. */
        text_done(notes);
    if (notes->size > 0)
        kept_put(worker->tree->kept, KEPT_OFFSETS, worker->file, notes->bytes, notes->size);
    else
        kept_drop(worker->tree->kept, KEPT_OFFSETS, worker->file);
}

/* A shell's `read` comes back for the second line of a record that it was given whole. */
static void line_note(struct worker *worker)
{
    struct current *current = &worker->current;
    const struct client_record *record = current->record != NULL ? current->record : current->spare;
    if (record == NULL || current->is_kept || !current->was_given)
        return;
    const struct kept_offset head = {.partition = current->partition, .offset = current->offset};
    kept_put_with(worker->tree->kept, KEPT_JOB, worker->file, &head, sizeof head,
                  slice_from(record->line, record->size));
    current->is_kept = true;
}

void worker_note(struct worker *worker)
{
    const struct current *current = &worker->current;
    struct kept *kept = worker->tree->kept;
    bool is_shared = worker->shared.queue != NULL;
    struct client_membership membership = client_member_membership(&worker->member);
    struct kept_work value = {.size = sizeof value,
                              .partition = -1,
                              .is_shared = is_shared,
                              .generation = membership.generation};
    if (worker->file == 0)
        return;
    if (current->fetching != NULL ||
        (current->record != NULL && (current->from != NULL || current->was_given || is_shared))) {
        value.partition = current->partition;
        value.offset = current->offset;
        value.begin = current->begin;
        value.given = current->given;
        value.must_be_settled = current->must_be_settled;
        value.is_partial =
            current->record == NULL ? current->is_partial : current->given < current->record->size;
    }
    ledger_begin(kept_ledger(kept));
    kept_put_with(kept, KEPT_WORK, worker->file, &value, sizeof value,
                  is_shared ? worker_queue_member_id(worker) : membership.id);
    offsets_note(worker);
    line_note(worker);
    ledger_end(kept_ledger(kept));
}

void worker_keep(struct worker *worker, uint64_t file)
{
    worker->file = file;
    worker_note(worker);
}

/* ---- in the next program ---- */

static void offsets_resume(struct worker *worker, struct slice values)
{
    struct kept_offset value;
    for (size_t at = 0; at + sizeof value <= values.size; at += sizeof value) {
        memcpy(&value, values.data + at, sizeof value);
        struct assigned *partition = worker_partition_find(worker, value.partition);
        if (partition == NULL)
            partition = worker_partition_add(worker, value.partition);
        if (value.kind == KEPT_GIVEN_TO)
            partition->given_to = value.offset;
        else if (value.kind == KEPT_CONFIRMED)
            partition->confirmed = value.offset;
        else if (value.kind == KEPT_EPOCH && value.offset >= 0)
            partition->consumer.place =
                (struct client_place){partition->given_to, (int32_t)value.offset, -1};
        else if (value.kind == KEPT_CLAIMED && worker->claim_count < CLAIMS_MAX)
            worker_claim_add(worker, (struct record_id){value.partition, value.offset});
    }
}

static enum error deliveries_resume(struct worker *worker, struct slice member_id,
                                    struct slice values)
{
    struct kept_offset value;
    struct client_delivery *released = NULL; /* Set if the value before was a release. */
    enum error error = worker_queue_join(worker, member_id);
    for (size_t at = 0; error == ERROR_NONE && at + sizeof value <= values.size;
         at += sizeof value) {
        memcpy(&value, values.data + at, sizeof value);
        for (enum client_outcome outcome = CLIENT_ACCEPT; outcome <= CLIENT_RENEW; outcome++) {
            if (kind_of_outcome[outcome] == value.kind)
                worker_queue_adopt(worker, (struct record_id){value.partition, value.offset},
                                   outcome);
        }
        if (value.kind == KEPT_DUE && released != NULL)
            client_share_delay(released, value.offset);
        released =
            value.kind == KEPT_RELEASED
                ? worker_queue_find(worker, (struct record_id){value.partition, value.offset})
                : NULL;
    }
    return error;
}

struct fetching {
    struct client_consumer consumer;
    struct source_supply supply;
};

static void fetching_ended(struct client_consumer *consumer)
{
    struct worker *worker = consumer->owner;
    memory_free(container_of(consumer, struct fetching, consumer));
    worker_release(worker);
}

static void current_resume(struct worker *worker, const struct kept_work *was)
{
    struct assigned *from = worker_partition_find(worker, was->partition);
    /* It is committed, or the previous program did not keep offsets. But `claim` has lost the
     * partition then, and must not skip the records before this one. */
    if (from == NULL && worker->mode != WORKER_CLAIM && !was->is_shared) {
        from = worker_partition_add(worker, was->partition);
        from->given_to = was->offset + 1;
    }
    struct fetching *fetching = memory_new(sizeof *fetching);
    struct client_consumer *consumer = &fetching->consumer;
    worker->current = (struct current){.fetching = consumer,
                                       .from = from,
                                       .partition = was->partition,
                                       .offset = was->offset,
                                       .begin = was->begin,
                                       .given = was->given,
                                       .is_partial = was->is_partial,
                                       .must_be_settled = was->must_be_settled != 0,
                                       .was_given = was->given > 0};
    worker->current.delivery =
        worker_queue_find(worker, (struct record_id){was->partition, was->offset});
    worker_consumer_init(worker, consumer, &fetching->supply, was->partition);
    consumer->next = was->offset;
    consumer->end = was->offset + 1;
    consumer->ended = fetching_ended;
    client_consumer_fetch(consumer);
}

static enum error line_resume(struct current *current, struct slice value)
{
    struct kept_offset head;
    if (value.size <= sizeof head)
        return ERROR_NONE;
    memcpy(&head, value.data, sizeof head);
    if (head.partition != current->partition || head.offset != current->offset)
        return ERROR_NONE;
    size_t size = value.size - sizeof head;
    current->spare = memory_allocate_raw(sizeof *current->spare + size);
    if (current->spare == NULL)
        return ERROR_OUT_OF_MEMORY;
    *current->spare = (struct client_record){.offset = head.offset, .size = size};
    memcpy(current->spare->line, value.data + sizeof head, size);
    return ERROR_NONE;
}

enum error worker_resume(struct worker *worker, uint64_t file, struct client_membership *ret_former)
{
    struct kept_work was;
    const struct kept *kept = worker->tree->kept;
    struct slice member_id = kept_read(kept_left(kept, KEPT_WORK, file), &was, sizeof was);
    if (slice_is_null(member_id))
        return ERROR_NONE;
    *ret_former = (struct client_membership){member_id, (int32_t)was.generation};
    worker->is_resumed = true;
    struct slice offsets = kept_left(kept, KEPT_OFFSETS, file);
    enum error error = ERROR_NONE;
    if (was.is_shared)
        error = deliveries_resume(worker, member_id, offsets);
    else
        offsets_resume(worker, offsets);
    if (error != ERROR_NONE || was.partition < 0)
        return error;
    current_resume(worker, &was);
    return line_resume(&worker->current, kept_left(kept, KEPT_JOB, file));
}
