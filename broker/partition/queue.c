/* SPDX-License-Identifier: Apache-2.0 */
/* The queue before a log, and the one write of it that is under way.
 *
 *   inside    a batch is checked against the log and the queue, numbered, and waits
 *   outside   all that wait go into the file with one write (log_write_run)
 *   inside    they are in the log: votes, news, answers; what came meanwhile is the next write's
 *
 * A follower writes what its leader sent in the same way, without a queue: one answer at a time.
 *
 * The queue holds the batches' bytes until they are written: an append that times out or is
 * cancelled is answered before. Nothing that waits is in the log, so a failed write only refuses
 * the queue. What cuts or closes a log comes behind its write (queue_behind). */
#include "partition/replica.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/topic_name.h"
#include "log/check/damage.h"
#include "partition/check/found.h"
#include "partition/conditions.h"

enum {
    WRITE_LOOK_MAX = 256, /* Batches offered to one write. */
    /* What may wait for a disk that does not keep up. Connections have limits of their own. */
    QUEUE_BYTES_MAX = 64 << 20,
    QUEUES_BYTES_MAX = 256 << 20, /* For all queues, unless the table has its own limit. */
    SHORT_QUEUE_BYTES = 256 << 10,
    COUNTED_BYTES = 64 << 10, /* Smaller changes touch no shared counter. */
};

void queue_init(struct log_queue *queue)
{
    list_init(&queue->waiting);
    list_init(&queue->running);
    list_init(&queue->behind);
    list_init(&queue->held);
    list_init(&queue->checks);
    list_init(&queue->checked);
    list_init(&queue->loans);
    producer_state_init(&queue->producers);
}

static struct queued_batch *batch_at(struct list *link)
{
    return container_of(link, struct queued_batch, link);
}

static struct partition *partition_of(struct log_queue *queue)
{
    return container_of(queue, struct partition, queue);
}

bool queue_is_busy(const struct partition *partition)
{
    return partition->queue.write != NULL || partition->lent.log != NULL ||
           partition->opening != NULL;
}

/* ---- the queue ---- */

static void total_change(struct partition_table *table, int64_t bytes)
{
    size_t counted = table->queued_bytes / COUNTED_BYTES * COUNTED_BYTES;
    table->queued_bytes += (uint64_t)bytes;
    size_t wanted = table->queued_bytes / COUNTED_BYTES * COUNTED_BYTES;
    if (wanted != counted)
        account_set(ACCOUNT_QUEUES, &counted, wanted);
}

/* Takes the batch out and lets go of its bytes; its appends have been answered. */
static void batch_free(struct log_queue *queue, struct queued_batch *batch)
{
    ASSERT(list_empty(&batch->appends));
    list_remove(&batch->link);
    queue->bytes -= batch->facts.header.size;
    if (batch->is_surplus)
        queue->surplus_bytes -= batch->facts.header.size;
    else
        total_change(partition_of(queue)->table, -(int64_t)batch->facts.header.size);
    buffer_unref(batch->buffer);
    memory_free(batch);
}

static void batches_refuse(struct log_queue *queue, struct list *batches, enum error error)
{
    while (!list_empty(batches)) {
        struct queued_batch *batch = batch_at(batches->next);
        for (struct list *link; (link = list_take(&batch->appends)) != NULL;)
            append_complete(container_of(link, struct partition_append, link), error);
        batch_free(queue, batch);
    }
}

int64_t queue_end_offset(const struct partition *partition)
{
    const struct log_queue *queue = &partition->queue;
    const struct list *last = &queue->waiting;
    if (list_empty(last) && queue->revoked == ERROR_NONE)
        last = &queue->running;
    if (list_empty(last))
        return log_end_offset(partition->log);
    return batch_last_offset(&batch_at(last->previous)->facts.header) + 1;
}

struct queued_batch *queue_find(struct partition *partition, int64_t base_offset)
{
    struct list *lists[] = {&partition->queue.waiting, &partition->queue.running};
    for (int i = 0; i < 2; i++) {
        list_each(struct queued_batch, batch, lists[i], link)
            if (batch->facts.header.base_offset == base_offset)
                return batch;
    }
    return NULL;
}

enum log_producer_verdict queue_check_producer(struct partition *partition,
                                               const struct batch_header *header,
                                               struct log_duplicate *ret_duplicate,
                                               enum error *ret_error)
{
    const struct producer_state *queued = &partition->queue.producers;
    if (batch_has_producer(header) && producer_state_find(queued, header->producer_id) != NULL)
        return producer_state_check(queued, header, ret_duplicate, ret_error);
    return log_producer_check(partition->log, header, ret_duplicate, ret_error);
}

bool queue_find_producer(const struct partition *partition, int64_t producer_id,
                         struct log_producer *ret_producer)
{
    const struct producer *queued = producer_state_find(&partition->queue.producers, producer_id);
    if (queued == NULL)
        return log_producer_find(partition->log, producer_id, ret_producer);
    *ret_producer = producer_view(queued);
    return true;
}

enum error queue_check_marker(const struct partition *partition,
                              const struct partition_marker *marker)
{
    const struct producer_state *queued = &partition->queue.producers;
    if (producer_state_find(queued, marker->producer_id) != NULL)
        return producer_state_check_marker(queued, marker->producer_id, marker->producer_epoch,
                                           marker->coordinator_epoch, marker->transaction_version);
    return log_marker_check(partition->log, marker->producer_id, marker->producer_epoch,
                            marker->coordinator_epoch, marker->transaction_version);
}

/* The queue's view of a producer begins with the log's. */
static enum error producer_note(struct partition *partition, const struct batch_header *header)
{
    struct producer_state *queued = &partition->queue.producers;
    struct producer_end end; /* Noted when the batch is in the log. */
    if (!batch_has_producer(header))
        return ERROR_NONE;
    enum error error = ERROR_NONE;
    if (producer_state_find(queued, header->producer_id) == NULL)
        error = log_producer_copy(partition->log, header->producer_id, queued);
    if (error == ERROR_NONE)
        error = producer_state_reserve(queued, header);
    if (error == ERROR_NONE)
        producer_state_update(queued, header, &end);
    return error;
}

static enum error bytes_hold(const struct partition_append *append, struct queued_batch *batch)
{
    if (append->buffer != NULL) {
        batch->buffer = buffer_ref(append->buffer);
        batch->facts.header.bytes = append->batch;
        return ERROR_NONE;
    }
    batch->buffer = buffer_new(append->size);
    if (batch->buffer == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(batch->buffer->data, append->batch, append->size);
    batch->facts.header.bytes = batch->buffer->data;
    return ERROR_NONE;
}

/* Writers give their memory back only through a queue, so one batch always passes the account. */
static bool account_has_room(const struct partition *partition,
                             const struct partition_append *append)
{
    if (partition->table->queued_bytes == 0 || account_admits(ACCOUNT_QUEUES, append->size) ||
        topic_name_internal(slice_of(partition->topic->name)))
        return true;
    if (append->is_of_client && !append->is_patient)
        (void)account_refuse(ACCOUNT_QUEUES, NULL);
    return false;
}

/* A held batch has had its room, unless it may be surplus. Short queues have a budget of their own,
 * so that a flooded partition does not stop the others. */
static bool has_room(const struct partition *partition, const struct partition_append *append)
{
    const struct log_queue *queue = &partition->queue;
    size_t own = queue->bytes - queue->surplus_bytes + queue->held_bytes + append->size;
    size_t total = partition->table->queued_bytes + append->size;
    size_t most = partition->table->options.queued_bytes_max;
    if (most == 0)
        most = QUEUES_BYTES_MAX;
    if ((append->is_held && !append->is_patient) || append->marker != NULL ||
        (own <= SHORT_QUEUE_BYTES && total / 2 <= most))
        return true;
    return (own == append->size || (own <= QUEUE_BYTES_MAX && total <= most)) &&
           account_has_room(partition, append);
}

enum error queue_hold(struct partition *partition, struct partition_append *append)
{
    if (has_room(partition, append)) {
        partition->queue.held_bytes += append->size;
        total_change(partition->table, (int64_t)append->size);
    } else if (append->is_patient) {
        partition->queue.holds_surplus = true;
    } else {
        return ERROR_REQUEST_TIMED_OUT;
    }
    list_push(&partition->queue.held, &append->link);
    return ERROR_NONE;
}

void queue_take_held(struct partition *partition, struct list *ret_held)
{
    list_move(&partition->queue.held, ret_held);
    total_change(partition->table, -(int64_t)partition->queue.held_bytes);
    partition->queue.held_bytes = 0;
    partition->queue.holds_surplus = false;
}

void queue_refuse_held(struct partition *partition, enum error error)
{
    struct list held;
    queue_take_held(partition, &held);
    while (!list_empty(&held))
        append_complete(container_of(held.next, struct partition_append, link), error);
}

enum error queue_add(struct partition *partition, struct partition_append *append)
{
    struct log_queue *queue = &partition->queue;

    /* Its sender retries it. A mount takes STORAGE from a lone replica for a broken disk. */
    bool is_surplus = !has_room(partition, append);
    if (is_surplus && !append->is_patient)
        return ERROR_REQUEST_TIMED_OUT;
    struct queued_batch *batch = memory_new(sizeof *batch);
    batch->is_surplus = is_surplus;
    batch->facts = append->facts;
    enum error error = bytes_hold(append, batch);
    int64_t base_offset =
        append->keeps_offsets ? append->facts.header.base_offset : queue_end_offset(partition);
    if (error == ERROR_NONE)
        error = log_batch_number((uint8_t *)batch->facts.header.bytes, append->size, base_offset,
                                 partition->leader_epoch, &batch->facts);
    if (error == ERROR_NONE)
        error = producer_note(partition, &batch->facts.header);
    if (error != ERROR_NONE) {
        buffer_unref(batch->buffer);
        memory_free(batch);
        return error;
    }
    list_init(&batch->appends);
    list_push(&batch->appends, &append->link);
    list_push(&queue->waiting, &batch->link);
    queue->bytes += append->size;
    if (is_surplus)
        queue->surplus_bytes += append->size;
    else
        total_change(partition->table, (int64_t)append->size);
    conditions_note(partition, &batch->facts.header);
    return ERROR_NONE;
}

/* ---- writing ---- */

static void write_failed(struct partition *partition, enum error error)
{
    if (partition->log != NULL && !partition->deleted) /* A file may be gone. */
        renewal_take_findings(partition);
    if (error == ERROR_STORAGE) {
        condition_fail(partition, LOG_REFUSED);
        isr_consider(partition);
    }
    if (error == ERROR_STORAGE || error_is_shortage(error))
        partition_report(partition, REPORT_ERROR, "append_refused",
                         "error=\"%s\" lost=nothing do=\"%s\"", error_text(error),
                         error_advice(error));
}

static void write_run(struct work *work)
{
    log_write_run(container_of(work, struct log_queue, work)->write);
}

static void traffic_count(struct partition *partition, const struct batch_header *header)
{
    partition->topic->traffic.records += batch_is_control(header) ? 0 : header->record_count;
    partition->topic->traffic.bytes += (int64_t)header->size;
    partition->table->has_traffic = true;
}

/* A write costs far less than a sync, so the batches that already wait share the next one. Batches
 * that come later do not delay it further. */
static void sync_postpone(struct partition *partition)
{
    struct log_queue *queue = &partition->queue;
    if (queue->sync_offset == 0)
        queue->sync_offset = queue_end_offset(partition);
    if (queue->sync_offset <= log_end_offset(partition->log))
        queue->sync_offset = 0;
}

/* The batches that the sync has waited for will not come. */
static void sync_release(struct partition *partition)
{
    if (partition->queue.sync_offset == 0)
        return;
    partition->queue.sync_offset = 0;
    if (!partition->deleted)
        partition_sync_vote(partition);
}

/* The batches of the last write are in the log. */
static void batches_joined(struct partition *partition)
{
    struct log_queue *queue = &partition->queue;
    sync_postpone(partition);
    partition_tell(partition, PARTITION_NEWS_END);
    partition_commit(partition);
    while (!list_empty(&queue->running)) {
        struct queued_batch *batch = batch_at(queue->running.next);
        traffic_count(partition, &batch->facts.header);
        for (struct list *link; (link = list_take(&batch->appends)) != NULL;)
            append_stored(container_of(link, struct partition_append, link),
                          batch->facts.header.base_offset, batch->facts.header.max_timestamp);
        batch_free(queue, batch);
    }
}

static void write_done(struct work *work)
{
    struct log_queue *queue = container_of(work, struct log_queue, work);
    struct partition *partition = partition_of(queue);
    struct partition_replica_append *replica = queue->replica;
    enum error revoked = partition->deleted ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : queue->revoked;
    enum error error = log_write_end(partition->log, queue->write, revoked == ERROR_NONE);
    queue->write = NULL;
    queue->replica = NULL;
    if (error == ERROR_NONE && revoked == ERROR_NONE)
        partition->journal.appended_bytes += partition->journal.writing_bytes;
    if (partition->topic->config.log.compact_enabled)
        partition->table->cleaner.appended_bytes += partition->journal.writing_bytes;
    partition->journal.writing_bytes = 0;
    queue->revoked = ERROR_NONE;
    partition->table->works_under_way--;
    queue->error = revoked == ERROR_NONE ? error : ERROR_NONE;
    if (revoked != ERROR_NONE)
        error = revoked;
    else if (error != ERROR_NONE)
        write_failed(partition, error);
    if (error == ERROR_NONE && replica == NULL)
        batches_joined(partition);
    batches_refuse(queue, &queue->running, error);
    if (error != ERROR_NONE && revoked == ERROR_NONE)
        queue_refuse(partition, error); /* What comes behind a gap is not stored either. */
    if (replica != NULL)
        replica_append_written(replica, queue->count, error);
    if (partition->deleted)
        partition_discard_log(partition);
    queue_start(partition);
    partition_unref(partition);
}

/* Begins a write of the first of `batches`: queue->count says how many. */
static enum error write_begin(struct partition *partition, const struct batch_facts *const *batches,
                              uint32_t count)
{
    struct log_queue *queue = &partition->queue;
    log_damage_tolerate(partition->log, found_damage_is_tolerated(partition));
    enum error error =
        log_write_begin(partition->log, batches, count, &queue->write, &queue->count);
    if (error != ERROR_NONE)
        return error;
    for (uint32_t i = 0; i < queue->count && i < count; i++)
        partition->journal.writing_bytes += batches[i]->header.size;
    queue->begun_ms = executor_monotonic_ms(partition->table->options.executor);
    queue->work = (struct work){.run = write_run, .done = write_done};
    partition->table->works_under_way++;
    (void)partition_ref(partition);
    if (queue->begun_ms < partition->table->files_scarce_until_ms)
        executor_work_as(partition->table->options.executor, WORK_LOG, &queue->work);
    else
        executor_write(partition->table->options.executor, &queue->work);
    return ERROR_NONE;
}

static enum error write_waiting(struct partition *partition)
{
    struct log_queue *queue = &partition->queue;
    const struct batch_facts *batches[WRITE_LOOK_MAX];
    uint32_t count = 0;
    list_each(struct queued_batch, batch, &queue->waiting, link) {
        batches[count++] = &batch->facts;
        if (count == WRITE_LOOK_MAX)
            break;
    }
    enum error error = write_begin(partition, batches, count);
    for (uint32_t i = 0; error == ERROR_NONE && i < queue->count; i++)
        list_push(&queue->running, list_take(&queue->waiting));
    return error;
}

enum error queue_write_replica(struct partition *partition, struct partition_replica_append *append,
                               uint32_t count)
{
    const struct batch_facts *batches[WRITE_LOOK_MAX];
    ASSERT(count > 0);
    if (count > WRITE_LOOK_MAX)
        count = WRITE_LOOK_MAX;
    for (uint32_t i = 0; i < count; i++)
        batches[i] = &append->batches->facts[append->next + i];
    enum error error = write_begin(partition, batches, count);
    if (error != ERROR_NONE)
        return error;
    partition->queue.replica = append;
    for (uint32_t i = 0; i < partition->queue.count && i < count; i++)
        tiering_note_copy(partition, batches[i]->header.size);
    return ERROR_NONE;
}

/* They look for themselves whether they have to wait again. */
static void behind_post(struct partition *partition)
{
    for (struct list *link; (link = list_take(&partition->queue.behind)) != NULL;)
        executor_post(partition->table->options.executor, container_of(link, struct task, link));
}

/* Nothing waits and nothing is written. */
static void queue_rest(struct partition *partition)
{
    producer_state_clear(&partition->queue.producers);
    behind_post(partition);
    if (partition->table->closing && !partition->deleted)
        partition_finish_log(partition);
}

/* ---- old segments ---- */

/* On the pool: it waits for the disk. */
static void turn_begin(struct partition *partition, void (*done)(struct work *work))
{
    struct log_queue *queue = &partition->queue;
    struct executor *executor = partition->table->options.executor;
    queue->begun_ms = executor_monotonic_ms(executor);
    queue->work = (struct work){.run = write_run, .done = done};
    partition->table->works_under_way++;
    (void)partition_ref(partition);
    executor_work_as(executor, WORK_LOG, &queue->work);
}

static void turn_end(struct partition *partition)
{
    partition->queue.write = NULL;
    partition->queue.revoked = ERROR_NONE;
    partition->table->works_under_way--;
    behind_post(partition);
    if (partition->deleted)
        partition_discard_log(partition);
    queue_start(partition);
    partition_unref(partition);
}

static void trim_done(struct work *work)
{
    struct log_queue *queue = container_of(work, struct log_queue, work);
    struct partition *partition = partition_of(queue);
    struct log_retained retained;
    enum error error = log_retention_end(partition->log, queue->write, &retained);
    retention_trimmed(partition, &retained, error);
    turn_end(partition);
}

/* False when there is nothing to do. */
static bool trim_begin(struct partition *partition)
{
    struct log_queue *queue = &partition->queue;
    int64_t now_ms = executor_expiry_clock_ms(partition->table->options.executor);
    struct log_retained nothing = {0};
    enum error error = ERROR_NONE;
    queue->trim_due = false;
    if (partition->log != NULL && !partition->deleted && !partition->table->closing)
        error = log_retention_begin(partition->log, now_ms, &queue->write);
    if (queue->write != NULL)
        turn_begin(partition, trim_done);
    else
        retention_trimmed(partition, &nothing, error);
    return queue->write != NULL;
}

void queue_trim(struct partition *partition)
{
    partition->queue.trim_due = true;
    if (!queue_is_busy(partition))
        (void)trim_begin(partition);
}

/* ---- what is next ---- */

void queue_start(struct partition *partition)
{
    struct log_queue *queue = &partition->queue;
    if (queue_is_busy(partition) || loan_next(partition) ||
        (queue->trim_due && trim_begin(partition)))
        return;
    if (!list_empty(&queue->waiting)) {
        enum error error = write_waiting(partition);
        if (error == ERROR_NONE)
            return;
        write_failed(partition, error);
        queue_refuse(partition, error);
    }
    queue_rest(partition);
}

/* ---- what comes between ---- */

/* Without a write under way the log alone knows the producers: what was refused may come again. */
void queue_refuse(struct partition *partition, enum error error)
{
    batches_refuse(&partition->queue, &partition->queue.waiting, error);
    queue_refuse_held(partition, error);
    conditions_refuse(partition, error);
    sync_release(partition);
    if (partition->queue.write == NULL)
        producer_state_clear(&partition->queue.producers);
}

void queue_revoke(struct partition *partition, enum error error)
{
    struct log_queue *queue = &partition->queue;
    queue_refuse(partition, error);
    if (queue->write != NULL)
        queue->revoked = error;
    /* They are answered when the write ends. Their successors may come before that. */
    list_each(struct queued_batch, batch, &queue->running, link) {
        refusals_note(&partition->table->refusals, partition_index(partition), &batch->facts.header,
                      error);
        list_each(struct partition_append, append, &batch->appends, link)
            append_revoked(append);
        if (batch->is_surplus) { /* It may outlive its request now. */
            batch->is_surplus = false;
            queue->surplus_bytes -= batch->facts.header.size;
            total_change(partition->table, (int64_t)batch->facts.header.size);
        }
    }
    producer_state_clear(&queue->producers);
}

void queue_behind(struct partition *partition, struct task *task)
{
    if (!queue_is_busy(partition))
        executor_post(partition->table->options.executor, task);
    else
        list_push(&partition->queue.behind, &task->link);
}
