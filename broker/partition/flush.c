/* SPDX-License-Identifier: Apache-2.0 */
/* Brings the segments to the disk in the background, in the turns that the pacer gives.
 *
 *   the journal, or a checkpoint --> owed --> write back a piece ... --> sync --> the pin goes
 *   a log has a piece of new bytes --> dirty --> write back a piece
 *
 * A write-back makes nothing durable. It leaves less for the next sync of that log, and for the
 * kernel, which would write all dirty pages at once.
 *
 * A partition counts as syncing only during its own piece. So a truncation, a deletion or a
 * client's sync in place never waits for a pause. */
#include "partition/replica.h"

#include "base/assertion.h"

enum {
    LOOKS_IN_A_TURN = 2048,
    SYNCS_IN_A_PIECE = 2048,
    /* A flush plans to end within this time, and within this share of the journal's free room. */
    PLAN_MS = 20000,
    PLAN_ROOM_PERCENT = 50,
    /* The largest piece takes any number of such logs, so that one sync may serve them all. */
    SMALL_LOG_BYTES = 64 << 10,
    /* A producer may append as fast as the disk writes, so write-backs alone might never end. */
    CHASE_FACTOR = 4,
    BURST_PIECES = 4, /* In a burst the journal takes more than so many pieces between two turns. */
};

static struct partition *first_of(const struct list *list)
{
    return list_empty(list) ? NULL : container_of(list->next, struct partition, flush_link);
}

static uint64_t unwritten_bytes(const struct partition *partition)
{
    return partition->log != NULL ? log_unwritten_bytes(partition->log) : 0;
}

/* A journal of small files is flushed after a few records, so its pieces are small too. */
static uint64_t least_piece_bytes(const struct partition_table *table)
{
    uint64_t file_bytes = table->journal.ring.file_bytes;
    return file_bytes == 0 ? PACE_BYTES_MIN : PACE_BYTES_MIN * file_bytes / JOURNAL_FILE_BYTES_MAX;
}

/* ---- the plan ---- */

static uint64_t live_bytes(const struct journal_ring *ring)
{
    if (ring->live_count == 0)
        return 0;
    return (uint64_t)(ring->live_count - 1) * ring->file_bytes + ring->position;
}

/* A sync costs about as much as the smallest piece. */
static uint64_t weight_of(const struct partition *partition)
{
    return unwritten_bytes(partition) + least_piece_bytes(partition->table);
}

static double share_done(const struct flush *flush)
{
    const struct partition *first = first_of(&flush->owed);
    uint64_t left = flush->owed_weight - first->flush_weight + weight_of(first);
    return 1 - (double)left / (double)flush->total_weight;
}

static double share_due(const struct partition_table *table)
{
    const struct flush *flush = &table->flush;
    const struct journal_ring *ring = &table->journal.ring;
    double by_time =
        (double)(executor_monotonic_ms(table->options.executor) - flush->begun_ms) / PLAN_MS;
    double begun = (double)flush->begun_live_bytes;
    double room = (double)ring->mark.file_count * ring->file_bytes - begun;
    double used = (double)live_bytes(ring) - begun;
    double by_room = room > 0 ? used / room * 100 / PLAN_ROOM_PERCENT : 0;
    return by_room > by_time ? by_room : by_time;
}

static uint32_t flush_urgency(struct paced_job *job)
{
    const struct partition_table *table = container_of(job, struct partition_table, flush.job);
    const struct journal_ring *ring = &table->journal.ring;
    if (list_empty(&table->flush.owed))
        return PACE_CALM;
    bool is_nearly_full =
        8 * live_bytes(ring) > 7 * (uint64_t)ring->mark.file_count * ring->file_bytes;
    if (is_nearly_full || sync_choice_wants_flush(&table->journal.choice))
        return PACE_URGENT;
    return pace_by_lag(share_done(&table->flush), share_due(table));
}

/* ---- a piece ---- */

static void piece_run(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, flush.piece.work);
    struct sync_together *piece = &table->flush.piece;
    if (piece->count > 1)
        sync_write_back_together(table->options.storage, piece);
    list_each(struct partition, other, &piece->members, sync_link) {
        struct log_sync *sync = other->sync;
        if (!piece->whole && sync->error == ERROR_NONE)
            log_sync_run(sync);
    }
}

static void flush_proceed(struct partition_table *table);

static void piece_done(struct work *work)
{
    struct partition_table *table = container_of(work, struct partition_table, flush.piece.work);
    struct flush *flush = &table->flush;
    for (struct list *link; (link = list_take(&flush->piece.members)) != NULL;)
        sync_finish(container_of(link, struct partition, sync_link));
    flush->piece.count = 0;
    flush->piece.whole = false;
    pacer_done(&table->pacer, &flush->job);
    table->works_under_way--;
    flush_proceed(table);
}

static void piece_add(struct flush *flush, struct partition *partition)
{
    list_push(&flush->piece.members, &partition_ref(partition)->sync_link);
    flush->piece.count++;
}

/* A partition that has a sync in place coming, or under way, needs no second one. */
static bool can_join(const struct partition *partition)
{
    return partition->log != NULL && !partition->syncing && list_empty(&partition->sync_link);
}

static void queue_leave(struct flush *flush, struct partition *partition)
{
    flush->owed_weight -= partition->flush_weight;
    flush->first_written_bytes = partition->flush_weight = 0;
    list_remove(&partition->flush_link);
    partition_unref(partition);
}

/* The piece becomes a write-back of the first log, or the syncs of as many logs as fit. */
static void piece_take_owed(struct partition_table *table, uint64_t room)
{
    struct flush *flush = &table->flush;
    bool is_largest = room == PACE_BYTES_MAX;
    uint64_t least = least_piece_bytes(table);
    struct partition *partition;
    for (uint32_t left = executor_turn_size(table->options.executor, SYNCS_IN_A_PIECE);
         left > 0 && (partition = first_of(&flush->owed)) != NULL; left--) {
        uint64_t bytes = unwritten_bytes(partition);
        uint64_t cost = bytes > least ? bytes : least;
        if (is_largest && bytes < SMALL_LOG_BYTES)
            cost = 0;
        if (cost > room && flush->piece.count > 0)
            return;
        if (cost > room && flush->first_written_bytes < CHASE_FACTOR * partition->flush_weight &&
            can_join(partition) && sync_begin_write_back(partition, room)) {
            flush->first_written_bytes += room;
            piece_add(flush, partition);
            return;
        }
        if (can_join(partition) && sync_begin(partition, true)) {
            room -= cost < room ? cost : room;
            piece_add(flush, partition);
        }
        queue_leave(flush, partition);
    }
}

static bool is_dirty(const struct partition *partition)
{
    return unwritten_bytes(partition) >= least_piece_bytes(partition->table);
}

static void piece_take_dirty(struct partition_table *table, uint64_t room)
{
    struct flush *flush = &table->flush;
    struct partition *partition = first_of(&flush->dirty);
    if (partition == NULL)
        return;
    if (can_join(partition) && is_dirty(partition) && sync_begin_write_back(partition, room))
        piece_add(flush, partition);
    if (flush->piece.count > 0 && is_dirty(partition))
        list_push(&flush->dirty, list_take(&flush->dirty));
    else
        queue_leave(flush, partition);
}

static void flush_turn(struct paced_job *job, uint32_t bytes)
{
    struct partition_table *table = container_of(job, struct partition_table, flush.job);
    struct flush *flush = &table->flush;
    uint64_t journaled = table->journal.figures.journaled_bytes - flush->journaled_bytes;
    uint64_t room =
        bytes == PACE_BYTES_MAX ? bytes : bytes / PACE_BYTES_MIN * least_piece_bytes(table);
    flush->journaled_bytes += journaled;
    if (!list_empty(&flush->owed))
        piece_take_owed(table, room);
    else if (journaled <= (uint64_t)BURST_PIECES * bytes)
        piece_take_dirty(table, room);
    /* An empty piece takes the same way, so that the next turn comes in another stay. */
    flush->piece.work = (struct work){.run = piece_run, .done = piece_done};
    executor_work_as(table->options.executor, WORK_SYNC, &flush->piece.work);
}

/* ---- a flush ---- */

static void flush_proceed(struct partition_table *table)
{
    struct flush *flush = &table->flush;
    if (flush->job.state != PACED_IDLE || partition_walk_is_running(&flush->walk))
        return;
    if (!list_empty(&flush->owed) || !list_empty(&flush->dirty)) {
        table->works_under_way++;
        pacer_ask(&table->pacer, &flush->job);
    }
    if (!flush->under_way || !list_empty(&flush->owed))
        return;
    flush->under_way = false;
    sync_choose(table);
    if (flush->is_checkpoint_due)
        flush_all(table);
}

static void flush_gather(struct partition_walk *walk, struct partition *partition)
{
    struct flush *flush = &walk->table->flush;
    if (partition->log == NULL ||
        !(pin_needs_flush(partition) ||
          (flush->covers_all && (log_needs_sync(partition->log) || is_pinning(partition)))))
        return;
    ASSERT(partition->flush_weight == 0);
    if (list_empty(&partition->flush_link))
        (void)partition_ref(partition);
    list_remove(&partition->flush_link);
    list_push(&flush->owed, &partition->flush_link);
    partition->flush_weight = weight_of(partition);
    flush->owed_weight += partition->flush_weight;
    flush->total_weight += partition->flush_weight;
}

static void flush_gathered(struct partition_walk *walk)
{
    flush_proceed(container_of(walk, struct partition_table, flush.walk));
}

void flush_start(struct partition_table *table)
{
    static const struct partition_walk_kind kind = {flush_gather, flush_gathered, LOOKS_IN_A_TURN};
    struct flush *flush = &table->flush;
    ASSERT(!flush->under_way);
    if (table->closing)
        return;
    flush->under_way = true;
    flush->covers_all = flush->is_checkpoint_due;
    flush->is_checkpoint_due = false;
    flush->begun_ms = executor_monotonic_ms(table->options.executor);
    flush->begun_live_bytes = live_bytes(&table->journal.ring);
    flush->total_weight = 0;
    partition_walk_start(&flush->walk, table, &kind);
}

void flush_all(struct partition_table *table)
{
    table->flush.is_checkpoint_due = true;
    if (!table->flush.under_way)
        flush_start(table);
}

void flush_note_journaled(struct partition *partition)
{
    struct partition_table *table = partition->table;
    if (!list_empty(&partition->flush_link) || table->closing || !is_dirty(partition))
        return;
    list_push(&table->flush.dirty, &partition_ref(partition)->flush_link);
    flush_proceed(table);
}

void flush_init(struct partition_table *table)
{
    struct flush *flush = &table->flush;
    flush->job = (struct paced_job){.turn = flush_turn, .urgency = flush_urgency};
    list_init(&flush->owed);
    list_init(&flush->dirty);
    list_init(&flush->piece.members);
}

void flush_stop(struct partition_table *table)
{
    struct flush *flush = &table->flush;
    partition_walk_stop(&flush->walk);
    while (!list_empty(&flush->owed))
        queue_leave(flush, first_of(&flush->owed));
    while (!list_empty(&flush->dirty))
        queue_leave(flush, first_of(&flush->dirty));
    flush_proceed(table);
}
