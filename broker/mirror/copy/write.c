/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the local log: appends fetched batches, and moves its start. */
#include "mirror/copy/copying.h"

#include "base/assertion.h"

static struct answer_part *first_part(const struct copying *copying)
{
    return container_of(copying->parts.next, struct answer_part, link);
}

void write_drop_parts(struct copying *copying)
{
    while (!list_empty(&copying->parts))
        answer_part_release(first_part(copying));
}

static void batches_append(struct copying *copying, const struct partition_batches *batches,
                           void (*done)(struct partition_replica_append *append))
{
    ASSERT(!copying->is_busy);
    copying->is_busy = true;
    copying->append = (struct partition_replica_append){.done = done};
    partition_append_replica(copying->partition, copying->leader_epoch, batches, &copying->append);
}

void write_truncated(struct partition_truncation *truncation)
{
    copying_operation_ended(container_of(truncation, struct copying, truncation),
                            truncation->error);
}

/* The source has deleted all that the copy has. Open transactions go with the old log, since their
 * markers may be among the missed records. */
static void restart_at(struct copying *copying, int64_t offset)
{
    if (!misses_admit_start(copying, offset))
        return;
    ASSERT(!copying->is_busy);
    copying->is_busy = true;
    copying->truncation = (struct partition_truncation){.done = write_truncated};
    partition_reset_replica(copying->partition, copying->leader_epoch, offset,
                            &copying->truncation);
}

/* ---- fetched batches ---- */

/* Compaction can hide a fork from the comparison. It shows if the source's next batch overlaps the
 * copy's last one, or has an older leader epoch. */
static bool shows_fork(struct copying *copying, const struct partition_replica_append *append)
{
    const struct batch_header *first = &append->batches->facts[0].header;
    struct log *log = copying_log(copying);
    if (log == NULL || copying->has_changed)
        return false;
    if (append->error == ERROR_FENCED_LEADER_EPOCH)
        return first->leader_epoch >= 0 && first->leader_epoch < log_epoch_latest(log);
    return append->error == ERROR_CORRUPT_MESSAGE && first->base_offset < log_end_offset(log) &&
           batch_last_offset(first) >= log_end_offset(log);
}

static void part_appended(struct partition_replica_append *append)
{
    struct copying *copying = container_of(append, struct copying, append);
    bool is_forked = shows_fork(copying, append);
    if (append->error == ERROR_NONE) {
        copying->window_bytes += (int64_t)append->batches->size;
        copying->copier->mirrors->service.copied_bytes += (int64_t)append->batches->size;
    }
    /* The next answer may have failed already. */
    if (append->error == ERROR_NONE && copying->puller != NULL) {
        copying->backoff_ms = copying->comparison.lost_since_ms = 0;
        copying->trouble[0] = '\0';
    }
    answer_part_release(first_part(copying));
    copying_operation_ended(copying, append->error);
    if (is_forked)
        copying_stop(copying, copying->offsets.log_start_offset,
                     "the source's records at offset %lld do not continue this cluster's, so the "
                     "source has lost some",
                     (long long)copying->offsets.log_end_offset);
}

void write_part(struct copying *copying)
{
    /* A partition that is stopped, rewinding or switched takes no records from the source. */
    ASSERT(copying->noted.state == MIRRORED_COPYING && !copying->mirrored.is_switched);
    ASSERT(!copying->noted.is_uncompared);
    struct answer_part *part = first_part(copying);
    const struct partition_batches *batches = &part->batches;
    int64_t from = part->from_offset;
    if (batches->count > 0 && batches->facts[0].header.base_offset < from)
        from = batches->facts[0].header.base_offset; /* The source starts inside that batch. */
    if (from > copying->offsets.log_end_offset) {
        restart_at(copying, from);
        return;
    }
    if (batches->count == 0) { /* No append will sync the new start. */
        answer_part_release(part);
        write_start(copying, from);
        return;
    }
    if (!copying_leads_epoch(copying, batches->facts[batches->count - 1].header.leader_epoch))
        return;
    adopted_join_transactions(copying, &part->batches);
    int64_t records = 0, end = batch_last_offset(&batches->facts[batches->count - 1].header) + 1;
    for (uint32_t i = 0; i < batches->count; i++) {
        records += batches->facts[i].header.record_count;
        /* Only the seal waits for it. */
        (void)copier_reserve_producer_id(copying->copier, batches->facts[i].header.producer_id);
    }
    if (markers_admit(copying, part) && misses_admit(copying, end, records))
        batches_append(copying, batches, part_appended);
}

/* ---- batches that are made here ---- */

static void made_appended(struct partition_replica_append *append)
{
    struct copying *copying = container_of(append, struct copying, append);
    partition_batches_done(&copying->made_batches);
    buffer_unref(copying->made);
    copying_operation_ended(copying, append->error);
}

void write_made(struct copying *copying, struct buffer *made, enum error error)
{
    if (error == ERROR_NONE)
        error = partition_batches_check(made->data, made->size, NULL, &copying->made_batches);
    if (error != ERROR_NONE) {
        buffer_unref(made);
        copying_fail_locally(copying, error);
        return;
    }
    copying->made = made;
    batches_append(copying, &copying->made_batches, made_appended);
}

/* ---- the log start ---- */

static void start_moved(struct partition_deletion *deletion)
{
    struct copying *copying = container_of(deletion, struct copying, deletion);
    copying->has_stored_start = deletion->error == ERROR_NONE;
    copying_operation_ended(copying, deletion->error);
}

void write_start(struct copying *copying, int64_t offset)
{
    ASSERT(!copying->is_busy);
    copying->is_busy = true;
    copying->deletion = (struct partition_deletion){.offset = offset, .done = start_moved};
    partition_restore_start(copying->partition, &copying->deletion);
}
