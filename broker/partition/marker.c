/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions in one partition: who may begin one, and its end, a control batch on the way that
 * every batch takes. */
#include "partition/replica.h"

#include "record/build.h"

/* Then the coordinator asks again: this replica may have lost its followers. */
enum { MARKER_TIMEOUT_MS = 10000 };

static void marker_written(struct partition_append *append)
{
    struct partition_marker *marker = container_of(append, struct partition_marker, append);
    marker->error = append->error;
    buffer_unref(marker->batch);
    marker->done(marker);
}

static enum error batch_make(const struct partition *partition, struct partition_marker *marker)
{
    int64_t now_ms = executor_wall_clock_ms(partition->table->options.executor);
    struct transaction_marker content = {.producer_id = marker->producer_id,
                                         .producer_epoch = marker->producer_epoch,
                                         .coordinator_epoch = marker->coordinator_epoch,
                                         .is_commit = marker->commits,
                                         .timestamp = now_ms};
    enum error error = batch_build_marker(&content, &marker->batch);
    if (error != ERROR_NONE)
        return error;
    struct partition_append *append = &marker->append;
    append->buffer = marker->batch;
    append->batch = marker->batch->data;
    append->size = marker->batch->size;
    append->facts = (struct batch_facts){.max_timestamp = now_ms, .offsets_in_order = true};
    return batch_header_read(append->batch, append->size, &append->facts.header);
}

void partition_marker_write(struct partition *partition, struct partition_marker *marker)
{
    marker->batch = NULL;
    marker->append = (struct partition_append){
        .acks = -1, .timeout_ms = MARKER_TIMEOUT_MS, .done = marker_written, .marker = marker};
    enum error error = batch_make(partition, marker);
    if (error == ERROR_NONE) {
        partition_append(partition, &marker->append);
        return;
    }
    append_begin(partition, &marker->append);
    append_complete(&marker->append, error);
}

bool partition_oldest_transaction(const struct partition *partition,
                                  struct log_producer *ret_producer)
{
    /* Only the source can end the transactions of a mirror. */
    return partition->role == PARTITION_LEADER && partition->log != NULL &&
           !partition->mirroring.is_closed && log_oldest_transaction(partition->log, ret_producer);
}

/* ---- guards ---- */

bool partition_guard_begin(struct partition *partition, const struct batch_header *header,
                           struct partition_guard *guard)
{
    struct log_duplicate duplicate;
    enum error error;
    struct log_producer producer = {.current_transaction_start_offset = -1};
    guard->error = partition_check_leader(partition, -1);
    if (guard->error == ERROR_NONE)
        guard->error = partition_open(partition);
    if (guard->error != ERROR_NONE)
        return false;
    bool is_known = queue_find_producer(partition, header->producer_id, &producer);
    bool is_open = producer.current_transaction_start_offset >= 0 &&
                   producer.producer_epoch == header->producer_epoch;
    *guard = (struct partition_guard){.producer_id = header->producer_id,
                                      .producer_epoch = header->producer_epoch,
                                      .is_new = !is_known};
    list_init(&guard->link);
    list_push(&partition->guards, &guard->link);
    return !is_open &&
           queue_check_producer(partition, header, &duplicate, &error) == LOG_PRODUCER_APPEND;
}

void partition_guard_end(struct partition_guard *guard)
{
    if (guard->link.next != NULL)
        list_remove(&guard->link);
}

/* With transaction version 2 a marker has a higher epoch than the records that it ends, unless the
 * epochs are used up. So the previous transaction's marker has the guard's own epoch. */
static bool may_end(const struct partition_marker *marker, const struct partition_guard *guard)
{
    bool ends_previous = marker->transaction_version >= 2 && marker->producer_epoch < INT16_MAX &&
                         marker->producer_epoch == guard->producer_epoch;
    return marker->producer_id == guard->producer_id && !ends_previous;
}

void guards_break(struct partition *partition, const struct partition_marker *marker)
{
    list_each(struct partition_guard, guard, &partition->guards, link)
        guard->is_broken = guard->is_broken || may_end(marker, guard);
}

void guards_abandon(struct partition *partition)
{
    while (!list_empty(&partition->guards)) {
        struct list *link = list_take(&partition->guards);
        container_of(link, struct partition_guard, link)->is_broken = true;
    }
}
