/* SPDX-License-Identifier: Apache-2.0 */
/* Each piece ends in partition_sync_vote, which comes here again for the next. */
#include "partition/replica.h"

#include "base/disk_gate.h"

enum {
    LEAD_BYTES = 1 << 20,   /* The next answer is fetched while this much is left to write. */
    SMALL_BYTES = 32 << 10, /* Such a rest delays no other partition's sync. */
    SYNC_APART_BYTES = 64 << 20,
    LONG_PAUSE_US = 4000,
    OWN_SYNCS_MAX = WORK_THREADS_SMALL / 2, /* The other threads are for followers' reads. */
};

bool partition_is_copy(const struct partition *partition)
{
    return partition->role == PARTITION_FOLLOWER && !partition->repair.is_in_isr;
}

static bool is_behind(const struct partition *partition)
{
    enum gain_state state = partition->copy_pace.gain.state;
    return state != GAIN_UNKNOWN && state != GAIN_ARRIVED;
}

static bool is_urgent(const struct partition *partition)
{
    return partition->copy_pace.is_needed || partition->copy_pace.gain.state == GAIN_TOO_LITTLE;
}

/* A flush passes over a log that is being written back. So the copy itself moves its recovery
 * point, and releases its files of the journal. */
static bool is_sync_due(const struct partition *partition)
{
    return partition->copy_pace.unsynced_bytes >= SYNC_APART_BYTES || is_pinning(partition);
}

static bool is_paced(const struct partition *partition)
{
    const struct pacer *pacer = &partition->table->pacer;
    return partition_is_copy(partition) && partition->log != NULL && !partition->deleted &&
           !partition_log_is_stopped(partition) && !partition->table->closing &&
           (is_behind(partition) || partition->copy_pace.unwritten_bytes > SMALL_BYTES) &&
           pacer_budget_bytes(pacer) != 0;
}

void copy_pace_assigned(struct partition *partition, const struct partition_assignment *assignment,
                        bool has_moved)
{
    struct copy_pace *own = &partition->copy_pace;
    own->is_needed =
        (int32_t)assignment->isr_count < partition->topic->config.min_insync_replicas &&
        assignment->isr_count + assignment->arriving_count < assignment->replica_count;
    if (own->gain.state == GAIN_UNKNOWN || (!has_moved && partition_is_copy(partition)))
        return;
    own->gain = (struct gain){0};
    own->unwritten_bytes = own->unsynced_bytes = 0;
    partition_sync_vote(partition); /* The next leader may have no more records for it. */
}

void partition_copy_note(struct partition *partition, const struct partition_batches *batches,
                         int64_t leader_high_watermark)
{
    struct copy_pace *own = &partition->copy_pace;
    if (!partition_is_copy(partition))
        return;
    bool had_arrived = own->gain.state == GAIN_ARRIVED;
    gain_note(&own->gain, batch_last_offset(&batches->facts[batches->count - 1].header) + 1,
              leader_high_watermark);
    own->unsynced_bytes += batches->size;
    /* Later records do not count, or the first vote might never come. */
    if (!had_arrived || is_behind(partition))
        own->unwritten_bytes =
            batches->size + (partition->log != NULL ? log_unwritten_bytes(partition->log) : 0);
}

bool partition_copy_is_limited(const struct partition *partition)
{
    return is_behind(partition) && pacer_budget_bytes(&partition->table->pacer) != 0;
}

/* 0: there is no limit. The budget grows during pauses, and larger pieces would undo them. */
static uint32_t piece_bytes(const struct pacer *pacer)
{
    uint32_t bytes = pacer_budget_bytes(pacer);
    return bytes != 0 && pacer->budget.pause_us >= LONG_PAUSE_US ? DISK_BUDGET_BYTES_MIN : bytes;
}

/* The first answer is small too, because it comes in the lane of the partitions that are in sync.
 */
int32_t partition_copy_fetch_bytes(const struct partition *partition, int32_t usual)
{
    const struct pacer *pacer = &partition->table->pacer;
    if (!partition_is_copy(partition) || is_urgent(partition))
        return usual;
    int32_t bytes = (int32_t)piece_bytes(pacer);
    bool is_small = partition->copy_pace.gain.state == GAIN_UNKNOWN ||
                    (is_behind(partition) && pacer->budget.pause_us > 0);
    return is_small && bytes != 0 && bytes < usual ? bytes : usual;
}

bool partition_copy_waits(const struct partition *partition)
{
    const struct copy_pace *own = &partition->copy_pace;
    if (!partition_is_copy(partition) || !partition_copy_is_limited(partition))
        return false;
    int32_t lead =
        is_sync_due(partition) ? SMALL_BYTES : partition_copy_fetch_bytes(partition, LEAD_BYTES);
    return !is_urgent(partition) && own->unwritten_bytes > (uint64_t)lead &&
           (partition->syncing || !list_empty(&own->link));
}

/* ---- the disk ---- */

/* Otherwise another sync is coming or under way, and its end asks again. */
static bool is_free(const struct partition *partition)
{
    return !partition->syncing && list_empty(&partition->sync_link);
}

static void whole_run(struct work *work)
{
    log_sync_run(container_of(work, struct partition, sync_work)->sync);
}

static void whole_done(struct work *work)
{
    struct partition *partition = container_of(work, struct partition, sync_work);
    partition->table->copy_writer.syncing_count--;
    sync_finish(partition);
}

static void whole_start(struct partition *partition)
{
    if (log_synced_offset(partition->log) == log_end_offset(partition->log) ||
        !is_free(partition) || !sync_begin(partition, true))
        return;
    partition->table->copy_writer.syncing_count++;
    partition->copy_pace.unwritten_bytes = partition->copy_pace.unsynced_bytes = 0;
    partition_ref(partition)->sync_work = (struct work){.run = whole_run, .done = whole_done};
    executor_work_as(partition->table->options.executor, WORK_URGENT, &partition->sync_work);
}

/* As WORK_COLD it could wait behind any number of readers, and pass for a sync that hangs. */
static void piece_run(struct work *work)
{
    struct partition *partition = container_of(work, struct partition, sync_work);
    disk_gate_join(partition->table->options.executor->disk_gate);
    log_sync_run(partition->sync);
}

static void writer_proceed(struct partition_table *table);

static void pause_end(struct timer *timer)
{
    struct partition_table *table = container_of(timer, struct partition_table, copy_writer.pause);
    table->copy_writer.is_writing = false;
    writer_proceed(table);
}

void copy_writer_stop(struct partition_table *table)
{
    if (!timer_running(&table->copy_writer.pause))
        return;
    executor_timer_stop(table->options.executor, &table->copy_writer.pause);
    pause_end(&table->copy_writer.pause);
}

static void piece_done(struct work *work)
{
    struct partition *partition = container_of(work, struct partition, sync_work);
    struct partition_table *table = partition->table;
    struct timer *pause = &table->copy_writer.pause;
    sync_finish(partition);
    int64_t pause_ms = pacer_budget_bytes(&table->pacer) == 0
                           ? 0
                           : disk_budget_take_pause_ms(&table->pacer.budget);
    pause->fire = pause_end;
    if (pause_ms > 0)
        executor_timer_start(table->options.executor, pause, pause_ms);
    else
        pause_end(pause);
}

/* False: nothing was begun. */
static bool piece_start(struct partition *partition)
{
    struct copy_pace *own = &partition->copy_pace;
    uint32_t bytes = piece_bytes(&partition->table->pacer);
    if (!is_paced(partition) || !is_free(partition))
        return false;
    if (!sync_begin_write_back(partition, bytes)) {
        own->unwritten_bytes = 0;
        return false;
    }
    uint64_t size = partition->sync->range_size;
    own->unwritten_bytes -= size < own->unwritten_bytes ? size : own->unwritten_bytes;
    partition_ref(partition)->sync_work = (struct work){.run = piece_run, .done = piece_done};
    executor_work_as(partition->table->options.executor, WORK_SYNC, &partition->sync_work);
    return true;
}

static void writer_proceed(struct partition_table *table)
{
    struct copy_writer *writer = &table->copy_writer;
    for (struct list *link; !writer->is_writing && (link = list_take(&writer->waiting)) != NULL;) {
        struct partition *partition = container_of(link, struct partition, copy_pace.link);
        writer->is_writing = piece_start(partition);
        if (!writer->is_writing && !is_paced(partition) && !partition->deleted)
            partition_sync_vote(partition);
        partition_unref(partition);
    }
}

bool copy_pace_takes(struct partition *partition)
{
    struct copy_pace *own = &partition->copy_pace;
    if (!is_paced(partition))
        return false;
    bool is_written = own->unwritten_bytes <= SMALL_BYTES;
    struct copy_writer *writer = &partition->table->copy_writer;
    if (is_urgent(partition) || (is_written && is_sync_due(partition))) {
        /* Many syncs cost less in one round than each alone. */
        if (writer->syncing_count == OWN_SYNCS_MAX ||
            (is_urgent(partition) && partition->topic->config.durability != PARTITION_FSYNC))
            return false;
        whole_start(partition);
    } else if (!is_written && (list_empty(&own->link) || !is_behind(partition))) {
        if (list_empty(&own->link))
            (void)partition_ref(partition);
        list_remove(&own->link);
        /* A copy that has arrived goes first, because the high watermark may wait for its vote. */
        list_push(is_behind(partition) ? &writer->waiting : writer->waiting.next, &own->link);
        writer_proceed(partition->table);
    }
    return true;
}
