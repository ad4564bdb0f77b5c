/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the local log: appends fetched batches, and moves its start. */
#include "base/report.h"
#include "mirror/copy/copying.h"

#include <stdio.h>

enum { LASTING_DOUBT_MS = 60000 };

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
    copying->is_busy = true;
    copying->append = (struct partition_replica_append){.done = done};
    partition_append_replica(copying->partition, copying->leader_epoch, batches, &copying->append);
}

/* ---- missed records ---- */

static void warning_report(struct copying *copying)
{
    copying->warned_ms = copier_now_ms(copying->copier);
    progress_report(copying, REPORT_WARNING, "mirror_records_missed", copying->warning);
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
    if (copying->offsets.log_end_offset > 0) {
        (void)snprintf(copying->warning, sizeof copying->warning,
                       "the source deleted the offsets %lld to %lld before they were copied",
                       (long long)copying->offsets.log_end_offset, (long long)offset - 1);
        warning_report(copying);
    }
    copying->is_busy = true;
    copying->truncation = (struct partition_truncation){.done = write_truncated};
    partition_reset_replica(copying->partition, copying->leader_epoch, offset,
                            &copying->truncation);
}

/* Whether the source may have compacted tombstones away that the copy needs. Returns for how long
 * the copy was behind, or 0. */
static int64_t tombstones_missed_ms(struct copying *copying,
                                    const struct partition_batches *batches)
{
    const struct log_config *config = &partition_config(copying->partition)->log;
    int64_t now_ms = copier_now_ms(copying->copier);
    int64_t end = copying->offsets.log_end_offset, records = 0;
    if (end == copying->offsets.log_start_offset)
        copying->empty_ms = now_ms;
    for (uint32_t i = 0; i < batches->count; i++)
        records += batches->facts[i].header.record_count;
    if (!config->compact_enabled ||
        end + records > batch_last_offset(&batches->facts[batches->count - 1].header))
        return 0;
    int64_t lag_ms = progress_lag_ms(copying);
    if (copying->empty_ms > 0 && now_ms - copying->empty_ms < lag_ms)
        lag_ms = now_ms - copying->empty_ms;
    return lag_ms > config->delete_retention_ms ? lag_ms : 0;
}

/* The note keeps the doubt until a rewind, and forbids a planned switch. A short lag gets only a
 * warning, because no new copy could keep within so short a retention. True: the note comes first.
 */
static bool tombstones_check(struct copying *copying, const struct partition_batches *batches)
{
    struct mirrored_partition note = {.state = MIRRORED_COPYING};
    int64_t lag_ms = tombstones_missed_ms(copying, batches);
    bool is_lasting = lag_ms > LASTING_DOUBT_MS;
    if (lag_ms == 0 || copying->noted.remark[0] != '\0' ||
        (!is_lasting && copying->warning[0] != '\0'))
        return false;
    (void)snprintf(is_lasting ? note.remark : copying->warning, COPYING_TEXT_BYTES,
                   "the copy was more than delete.retention.ms behind at offset %lld, so it may "
                   "keep keys that the source has deleted%s",
                   (long long)copying->offsets.log_end_offset,
                   is_lasting ? ": topicfs mirror rewind copies it anew" : "");
    if (!is_lasting) {
        warning_report(copying);
        return false;
    }
    progress_report(copying, REPORT_WARNING, "mirror_records_missed", note.remark);
    compare_again(copying, INT64_MAX);
    copying_note(copying, &note);
    return true;
}

/* ---- fetched batches ---- */

static void part_appended(struct partition_replica_append *append)
{
    struct copying *copying = container_of(append, struct copying, append);
    if (append->error == ERROR_NONE) {
        copying->window_bytes += (int64_t)append->batches->size;
        copying->copier->mirrors->service.copied_bytes += (int64_t)append->batches->size;
        copying->backoff_ms = copying->comparison.lost_since_ms = 0;
        copying->trouble[0] = '\0';
    }
    answer_part_release(first_part(copying));
    copying_operation_ended(copying, append->error);
}

void write_part(struct copying *copying)
{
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
    for (uint32_t i = 0; i < batches->count; i++) /* Only the seal waits for it. */
        (void)copier_reserve_producer_id(copying->copier, batches->facts[i].header.producer_id);
    if (markers_admit(copying, part) && !tombstones_check(copying, batches))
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
    copying->is_busy = true;
    copying->deletion = (struct partition_deletion){.offset = offset, .done = start_moved};
    partition_restore_start(copying->partition, &copying->deletion);
}
