/* SPDX-License-Identifier: Apache-2.0 */
/* The way in: checks that need the partition's state, the queue of the log, and who has to wait.
 * What needs no state (CRC, record counts, timestamps) was checked by batch_validate_produce. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "partition/admission.h"
#include "partition/back_pressure.h"
#include "partition/conditions.h"
#include "partition/deletion.h"
#include "partition/producer_expiry.h"

/* A producer's timeout is meant for replication and may be 0: opening the log gets this long. */
enum { HELD_MS_MIN = 1000 };

/* A patient append waits this long for the end of its revoked write. */
enum { REVOKED_MS = 1000 };

/* How often a new leader defers a batch behind a gap. A producer that is not known may only have
 * been idle for a day. */
enum { DEFERRALS_KNOWN = 5, DEFERRALS_UNKNOWN = 2 };

/* A node without room hands its leaderships over: where another replica can take this one, the
 * producer is told to look for the next leader, and nothing fails. */
static enum error answer_for(struct partition *partition, enum error error)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    bool full = error == ERROR_DISK_FULL || error == ERROR_DISK_QUOTA;
    if (full && quorum != NULL && quorum->may_yield(quorum, partition))
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    /* These errors are about the log's files. A client would blame its topic or batch, and give up.
     */
    if (error == ERROR_NOT_FOUND || error == ERROR_EXISTS ||
        (error == ERROR_CORRUPT_MESSAGE && partition_is_damaged(partition)))
        return ERROR_STORAGE;
    return error;
}

void append_complete(struct partition_append *append, enum error error)
{
    struct executor *executor = append->partition->table->options.executor;
    list_remove(&append->link);
    conditions_end(append);
    error = answer_for(append->partition, error);
    append->error = error;
    if (error != ERROR_NONE) {
        append->base_offset = -1;
        refusals_note(&append->partition->table->refusals, partition_index(append->partition),
                      &append->facts.header, error);
    }
    executor_timer_stop(executor, &append->timer);
    executor_post(executor, &append->task);
}

static void append_answer(struct partition_append *append)
{
    struct partition *partition = append->partition;
    append->done(append); /* Frees the append. */
    partition_unref(partition);
}

/* The first batch of a copy of a trimmed log: the log starts behind it. */
static bool sets_log_start(const struct partition_append *append)
{
    return append->keeps_offsets && append->end_expected == 0 &&
           batch_is_log_start(&append->facts.header);
}

struct start_restore {
    struct partition_deletion deletion;
    struct partition_append *append;
};

static void start_restored(struct partition_deletion *deletion)
{
    struct start_restore *restore = container_of(deletion, struct start_restore, deletion);
    struct partition_append *append = restore->append;
    append->error = deletion->error;
    append->log_start_offset = deletion->offset;
    memory_free(restore);
    append_answer(append);
}

static void append_finished(struct task *task)
{
    struct partition_append *append = container_of(task, struct partition_append, task);
    if (append->error != ERROR_NONE || !sets_log_start(append)) {
        append_answer(append);
        return;
    }
    struct start_restore *restore = memory_new(sizeof *restore);
    restore->append = append;
    restore->deletion.offset = append->end_offset;
    restore->deletion.done = start_restored;
    partition_delete_records(append->partition, &restore->deletion);
}

static void append_timed_out(struct timer *timer)
{
    struct partition_append *append = container_of(timer, struct partition_append, timer);
    struct partition *partition = append->partition;
    if (append->is_held) {
        appends_time_out_held(partition);
        return;
    }
    bool too_few = partition->role == PARTITION_LEADER && !partition_has_enough_replicas(partition);
    append_complete(append,
                    too_few ? ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND : ERROR_REQUEST_TIMED_OUT);
}

static void timer_start(struct partition_append *append, int32_t delay_ms)
{
    if (append->timeout_ms >= 0 && append->acks != 0)
        executor_timer_start(append->partition->table->options.executor, &append->timer, delay_ms);
}

void append_revoked(struct partition_append *append)
{
    if (append->is_patient && !timer_running(&append->timer))
        timer_start(append, REVOKED_MS);
}

static enum error check_state(struct partition *partition, const struct partition_append *append)
{
    if (partition->table->closing)
        return ERROR_CLOSING;
    if (partition->deleted || (partition->topic->in_trash && append->marker == NULL))
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (append->acks < -1 || append->acks > 1)
        return ERROR_INVALID_REQUIRED_ACKS;
    if (partition->role == PARTITION_OFFLINE)
        return ERROR_STORAGE;
    if (!partition_leads(partition) || !partition_table_is_leased(partition->table))
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    if (partition->mirroring.is_closed)
        return ERROR_MIRRORED;
    if (partition->table->full)
        return ERROR_DISK_FULL;
    if (partition_log_is_stopped(
            partition)) /* Not a sequence out of order, for want of those before it. */
        return ERROR_STORAGE;
    if (append->acks == -1 && !partition_has_enough_replicas(partition))
        return ERROR_NOT_ENOUGH_REPLICAS;
    return partition_open(partition);
}

/* A node that is alone takes records until its disk refuses one, so only the free space tells. */
static enum error room_error(const struct partition *partition)
{
    enum { ROOM_BYTES_MIN = 2 << 20, REFUSAL_MS = 1000 };
    struct storage_space space;
    const struct partition_table *table = partition->table;
    if (storage_space(table->options.storage, &space) == ERROR_NONE &&
        space.free_bytes < ROOM_BYTES_MIN)
        return ERROR_DISK_FULL;
    bool is_recent =
        executor_monotonic_ms(table->options.executor) - partition->queue.begun_ms < REFUSAL_MS;
    return is_recent && partition->queue.error == ERROR_DISK_QUOTA ? ERROR_DISK_QUOTA : ERROR_NONE;
}

enum error partition_admission(struct partition *partition, int8_t acks)
{
    const struct partition_append append = {.acks = acks};
    enum error error = handover_admit(partition, check_state(partition, &append));
    if (error == ERROR_NONE || error == ERROR_PENDING)
        error = room_error(partition);
    if (error != ERROR_NONE)
        return answer_for(partition, error);
    return partition->table->disk_stalled && partition->topic->config.durability == PARTITION_FSYNC
               ? ERROR_REQUEST_TIMED_OUT
               : ERROR_NONE;
}

/* True when the answer has to wait for the commit rule. */
static bool must_wait(const struct partition *partition, const struct partition_append *append)
{
    if (append->acks == 0 || append->end_offset <= partition->high_watermark)
        return false;
    if (append->acks == -1)
        return true;
    return partition->topic->config.durability == PARTITION_FSYNC &&
           append->end_offset > log_synced_offset(partition->log);
}

/* The batch is in the log: answers, or goes among those that wait. */
static void settle(struct partition *partition, struct partition_append *append)
{
    if (!must_wait(partition, append)) {
        append_complete(append, ERROR_NONE);
        return;
    }
    if (partition->table->closing) {
        append_complete(append, ERROR_CLOSING);
        return;
    }
    /* Behind those that end no later: a repeated batch may wait for an older end. */
    struct list *waiting = append->acks == -1 ? &partition->appends : &partition->synced;
    struct list *after = waiting->previous;
    while (after != waiting &&
           container_of(after, struct partition_append, link)->end_offset > append->end_offset)
        after = after->previous;
    list_push(after->next, &append->link);
    if (append->is_patient)
        timer_start(append, append->timeout_ms);
    if (partition->topic->config.durability == PARTITION_FSYNC)
        sync_count_append(partition);
}

void append_stored(struct partition_append *append, int64_t base_offset, int64_t timestamp)
{
    struct partition *partition = append->partition;
    append->base_offset = base_offset;
    append->end_offset = base_offset + append->facts.header.last_offset_delta + 1;
    append->log_append_time_ms = partition->topic->config.log_append_time ? timestamp : -1;
    /* A retry of an earlier batch comes here too. */
    if (append->acks != -1 && append->end_offset > partition->handover.acknowledged_offset)
        partition->handover.acknowledged_offset = append->end_offset;
    settle(partition, append);
}

static bool is_taking_over(const struct partition *partition)
{
    return partition->takeover_ends_ms > 0 &&
           executor_monotonic_ms(partition->table->options.executor) < partition->takeover_ends_ms;
}

/* `error` is that of the producer's check. A new producer passes it with any sequence. */
static bool overtakes_refused(struct partition *partition, const struct partition_append *append,
                              enum error error)
{
    const struct batch_header *header = &append->facts.header;
    struct partition_table *table = partition->table;
    struct log_producer producer;
    if (append->is_stored || !batch_has_producer(header) || header->base_sequence <= 0)
        return false;
    bool is_known = queue_find_producer(partition, header->producer_id, &producer);
    if (is_known ? error != ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER : append->retries_are_few)
        return false;
    if (refusals_take(&table->refusals, partition->index, header))
        return true;
    return append->is_of_client && is_taking_over(partition) &&
           refusals_defer(&table->refusals, partition->index, header,
                          is_known ? DEFERRALS_KNOWN : DEFERRALS_UNKNOWN);
}

/* The batch is the next of its producer. */
static enum error take_new(struct partition *partition, struct partition_append *append)
{
    if (producer_lacks_room(partition, append))
        return ERROR_REQUEST_TIMED_OUT; /* Every client sends it again. */
    if (append->keeps_offsets && (queue_end_offset(partition) != append->end_expected ||
                                  append->facts.header.base_offset < append->end_expected))
        return ERROR_DUPLICATE_RESOURCE;
    if (append->conditions.size > 0) {
        enum error error = conditions_check(partition, append);
        if (error != ERROR_NONE)
            return error == ERROR_PENDING ? ERROR_NONE : error;
        conditions_end(append);
    }
    if (append->is_of_client && batch_has_producer(&append->facts.header) &&
        is_taking_over(partition))
        inherited_note(partition, append->facts.header.producer_id);
    return queue_add(partition, append);
}

/* Queues the batch, or recognises it as a repetition of one of the producer's last five, which may
 * be in the queue still: then both are answered together. */
static enum error take(struct partition *partition, struct partition_append *append)
{
    struct log_duplicate duplicate;
    enum error error = ERROR_NONE;
    if (unsettled_refuses(partition, append))
        return ERROR_NOT_LEADER_OR_FOLLOWER; /* Clients and coordinators send it again. */
    if (append->marker != NULL) {
        error = queue_check_marker(partition, append->marker);
        if (error == ERROR_NONE)
            guards_break(partition, append->marker);
    }
    if (error != ERROR_NONE)
        return error;
    enum log_producer_verdict verdict =
        queue_check_producer(partition, &append->facts.header, &duplicate, &error);
    if (verdict != LOG_PRODUCER_APPEND) /* Another attempt may have come during the check. */
        conditions_end(append);
    if (error == ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER && append->is_of_client &&
        inherited_find(partition, &append->facts.header, &duplicate)) {
        append_stored(append, duplicate.base_offset, duplicate.timestamp);
        return ERROR_NONE;
    }
    if (overtakes_refused(partition, append, error))
        return ERROR_NOT_LEADER_OR_FOLLOWER; /* Clients send it again. */
    switch (verdict) {
    case LOG_PRODUCER_REFUSE:
        return error;
    case LOG_PRODUCER_APPEND:
        return take_new(partition, append);
    case LOG_PRODUCER_DUPLICATE:
        break;
    }
    if (duplicate.base_offset < log_end_offset(partition->log)) {
        append_stored(append, duplicate.base_offset, duplicate.timestamp);
        return ERROR_NONE;
    }
    struct queued_batch *batch = queue_find(partition, duplicate.base_offset);
    ASSERT(batch != NULL);
    list_push(&batch->appends, &append->link);
    return ERROR_NONE;
}

void append_begin(struct partition *partition, struct partition_append *append)
{
    list_init(&append->link);
    append->task.run = append_finished;
    append->timer = (struct timer){.fire = append_timed_out};
    append->partition = partition_ref(partition);
    append->log_append_time_ms = -1;
    append->error = ERROR_NONE;
    append->is_held = false;
    append->check = NULL;
}

/* The upload may be waiting for the end of a transaction. So a marker does not wait for room,
 * except behind a batch of its own producer. */
static bool waits_behind_held(struct partition *partition, const struct partition_append *append)
{
    if (append->marker == NULL || !partition_has_local_limit(partition))
        return !list_empty(&partition->queue.held);
    list_each(const struct partition_append, held, &partition->queue.held, link)
        if (held->facts.header.producer_id == append->marker->producer_id)
            return true;
    return false;
}

/* Into the queue, or among those that wait for the log, for room on the disk or for a handover. */
static enum error admit(struct partition *partition, struct partition_append *append)
{
    enum error error = handover_admit(partition, check_state(partition, append));
    if (error == ERROR_NONE && append->marker == NULL && append->check == NULL &&
        list_empty(&partition->queue.held))
        error = tiering_admit(partition, append->size);
    bool waits =
        error == ERROR_PENDING || (error == ERROR_NONE && waits_behind_held(partition, append));
    append->log_start_offset = partition->log != NULL ? log_start_offset(partition->log) : -1;
    if (waits && append->marker != NULL) /* A guard may end before the marker is checked. */
        guards_break(partition, append->marker);
    if (waits)
        error = queue_hold(partition, append);
    else if (error == ERROR_NONE)
        error = take(partition, append);
    append->is_held = waits; /* The queue looks at the old value. */
    return error;
}

static void timeout_start(struct partition_append *append)
{
    bool is_short = append->is_held && append->timeout_ms < HELD_MS_MIN;
    if (!append->is_patient && !list_empty(&append->link))
        timer_start(append, is_short ? HELD_MS_MIN : append->timeout_ms);
}

void appends_admit(struct partition *partition, struct list *held)
{
    enum error error = ERROR_NONE;
    for (struct list *link; (link = list_take(held)) != NULL;) {
        struct partition_append *append = container_of(link, struct partition_append, link);
        if (error != ERROR_STORAGE &&
            !error_is_shortage(error)) /* Nothing is stored behind a gap. */
            error = admit(partition, append);
        if (error != ERROR_NONE)
            append_complete(append, error);
        else if (append->timeout_ms < HELD_MS_MIN)
            timeout_start(append);
    }
}

void appends_resume(struct partition *partition)
{
    struct list held;
    queue_take_held(partition, &held);
    appends_admit(partition, &held);
}

void append_resume(struct partition_append *append)
{
    struct partition *partition = append->partition;
    list_remove(&append->link);
    enum error error = admit(partition, append);
    if (error != ERROR_NONE)
        append_complete(append, error);
    else
        queue_start(partition);
}

void partition_append(struct partition *partition, struct partition_append *append)
{
    append_begin(partition, append);
    if (sets_log_start(append))
        append->acks = -1; /* The log start cannot pass the high watermark. */
    enum error error = admit(partition, append);
    if (error != ERROR_NONE) {
        append_complete(append, error);
        return;
    }
    timeout_start(append);
    queue_start(partition);
}

void partition_append_cancel(struct partition_append *append)
{
    if (!list_empty(&append->link)) /* Else it is completed: its task is on the way. */
        append_complete(append, ERROR_INTERRUPTED);
}

void partition_table_refused(struct partition_table *table, int32_t partition_index,
                             struct slice batch, enum error error)
{
    struct batch_header header;
    if (batch_header_read(batch.data, batch.size, &header) == ERROR_NONE)
        refusals_note(&table->refusals, partition_index, &header, error);
}

static void appends_hasten(struct executor *executor, struct list *appends)
{
    list_each(struct partition_append, append, appends, link)
        if (timer_running(&append->timer))
            executor_timer_start(executor, &append->timer, 0);
}

static void appends_time_out(void *context, struct partition *partition)
{
    appends_hasten(context, &partition->appends);
    appends_hasten(context, &partition->synced);
    appends_hasten(context, &partition->queue.checked);
}

void partition_table_time_out_appends(struct partition_table *table)
{
    partition_table_each(table, appends_time_out, table->options.executor);
}
