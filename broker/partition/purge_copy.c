/* SPDX-License-Identifier: Apache-2.0 */
/* A follower takes a gap below its leader's purged offset only if it needs nothing from that gap.
 *
 *   it may have a value that a purged tombstone deletes --> it is copied anew
 *   it has an open transaction --> it is cut back to where none is open
 *   otherwise --> it stores the purged offset as its own, and appends
 *
 * That is decided once in a leader epoch. From then on its vote holds the leader's purging back. */
#include "partition/purge.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/purges.h"
#include "log/repair/log_gaps.h"
#include "partition/cleaner.h"
#include "partition/replica.h"

/* An append that waits for a cut, or for the store of `purges`. */
struct purge_wait {
    struct partition_replica_append *append;
    void (*done)(struct partition_replica_append *append, enum error error);
    struct log_purges purges;
    struct log_loan loan;
    struct partition_truncation truncation;
};

void partition_purge_source_told(struct partition *partition, struct purge_source source)
{
    partition->purge.source = source;
}

/* ---- judging ---- */

static bool has_gap(const struct partition_replica_append *append, int64_t from, int64_t to)
{
    struct gap_search search = {.from = from, .to = to};
    int64_t expected = log_end_offset(append->partition->log);
    for (uint32_t i = 0; i < append->batches->count && expected < to; i++) {
        gap_search_add(&search, expected, &append->batches->facts[i].header);
        expected = batch_last_offset(&append->batches->facts[i].header) + 1;
    }
    return search.is_found;
}

static bool has_no_local_record(const struct log *log)
{
    return log_local_start(log) == log_end_offset(log);
}

/* A leader from outside the ISR may have written other tombstones at those offsets. */
static bool has_applied(const struct partition *partition, int64_t purged)
{
    struct log_purges own = log_purges(partition->log);
    return purged <= own.applied_offset && partition->doubted_epoch <= own.applied_epoch;
}

static bool needs_nothing_below(const struct partition *partition, int64_t purged)
{
    const struct log *log = partition->log;
    struct log_producer open;
    if (role_may_be_elected(partition) &&
        log_end_offset(log) >= partition->purge.source.high_watermark)
        return true;
    /* It has just taken its leader's pieces, and a new copy would take them again. */
    if (has_no_local_record(log) && log_start_offset(log) < log_local_start(log))
        return true;
    return (has_no_local_record(log) || has_applied(partition, purged)) &&
           !log_oldest_transaction(log, &open);
}

/* What holds for the log once it has the batches. */
static struct log_purges purges_after(const struct partition_replica_append *append, int64_t purged)
{
    const struct log *log = append->partition->log;
    struct log_purges purges = log_purges(log);
    int64_t cleaned = append->partition->purge.source.cleaned_offset, end = log_end_offset(log);
    if (log_start_offset(log) == end && end < cleaned) {
        purges.applied_offset = cleaned;
        purges.applied_epoch = append->leader_epoch;
    } else if (end < purges.applied_offset && cleaned < purges.applied_offset) {
        purges.applied_offset = cleaned;
    }
    bool begins_copy = has_no_local_record(log) && end < purged;
    if (purges.purged_offset < purged &&
        (begins_copy || has_gap(append, purges.purged_offset, purged)))
        purges.purged_offset = purged;
    return purges;
}

/* The backup does not say what was purged before an upload. */
static void restored_note(const struct partition_replica_append *append)
{
    const struct partition_batches *batches = append->batches;
    struct log_purges purges = log_purges(append->partition->log);
    int64_t end = batch_last_offset(&batches->facts[batches->count - 1].header) + 1;
    if (end <= purges.purged_offset || !has_gap(append, purges.purged_offset, end))
        return;
    purges.purged_offset = end;
    log_purges_note(append->partition->log, purges);
}

/* ---- waiting ---- */

static void wait_end(struct purge_wait *wait, enum error error)
{
    wait->done(wait->append, error);
    memory_free(wait);
}

static void retreated(struct partition_truncation *truncation)
{
    wait_end(container_of(truncation, struct purge_wait, truncation),
             truncation->error != ERROR_NONE ? truncation->error : ERROR_OFFSET_OUT_OF_RANGE);
}

/* The repair's whole copy begins a new leader epoch, in which the other followers are judged again.
 * So an unfinished copy only empties itself, or two of them would restart each other for good. */
static bool is_unfinished_copy(const struct partition *partition)
{
    struct log_purges own = log_purges(partition->log);
    int64_t end = log_end_offset(partition->log);
    return !partition_is_damaged(partition) &&
           (end < own.purged_offset || end < own.applied_offset ||
            has_no_local_record(partition->log));
}

static enum error retreat_begin(struct purge_wait *wait, int64_t purged)
{
    struct partition *partition = wait->append->partition;
    partition_report(partition, REPORT_NOTICE, "behind_compaction",
                     "end=%lld purged_offset=%lld leader=%d reason=\"the leader may have removed "
                     "tombstones or markers that this replica lacks, so it copies older records "
                     "again\" lost=nothing",
                     (long long)log_end_offset(partition->log), (long long)purged,
                     (int)partition->leader);
    if (!is_unfinished_copy(partition)) {
        memory_free(wait);
        repair_outdated(partition);
        return ERROR_STORAGE;
    }
    wait->truncation.done = retreated;
    truncation_retreat(partition, wait->append->leader_epoch,
                       partition->purge.source.log_start_offset, has_applied(partition, purged),
                       &wait->truncation);
    return ERROR_PENDING;
}

static enum error store_run(struct log_loan *loan, struct log *log)
{
    return log_purges_store(log, container_of(loan, struct purge_wait, loan)->purges);
}

static void store_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    (void)partition;
    wait_end(container_of(loan, struct purge_wait, loan), error);
}

enum error purge_admit(struct partition_replica_append *append,
                       void (*done)(struct partition_replica_append *append, enum error error))
{
    static const struct log_loan_kind store = {.run = store_run, .done = store_done};
    struct partition *partition = append->partition;
    struct partition_purge *state = &partition->purge;
    ASSERT(!queue_is_busy(partition));
    if (partition->role != PARTITION_FOLLOWER) {
        if (partition->is_restoring && partition->topic->config.compacted)
            restored_note(append);
        return ERROR_NONE;
    }
    int64_t purged = state->source.purged_offset > 0 ? state->source.purged_offset : 0;
    int64_t end = log_end_offset(partition->log);
    if (end >= purged)
        state->is_covered = state->source.purged_offset >= 0;
    else if (!state->is_covered)
        state->is_covered = needs_nothing_below(partition, purged);
    bool retreats = !state->is_covered && has_gap(append, end, purged);
    /* The leader is taking it out of the ISR. Until then it could be elected. */
    if (retreats && (partition->repair.is_in_isr || state->source.log_start_offset < 0))
        return ERROR_OFFSET_OUT_OF_RANGE;
    struct log_purges before = log_purges(partition->log), after = purges_after(append, purged);
    if (!retreats && after.purged_offset == before.purged_offset &&
        after.applied_offset >= before.applied_offset) {
        if (after.applied_offset > before.applied_offset)
            log_purges_note(partition->log, after);
        return ERROR_NONE;
    }
    struct purge_wait *wait = memory_new(sizeof *wait);
    *wait = (struct purge_wait){.append = append, .done = done, .purges = after};
    if (retreats)
        return retreat_begin(wait, purged);
    loan_now(partition, &wait->loan, &store);
    return ERROR_PENDING;
}
