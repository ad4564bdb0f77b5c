/* SPDX-License-Identifier: Apache-2.0 */
/* Notes what the source has removed before it was copied, before the copy goes on behind it. */
#include "base/report.h"
#include "mirror/copy/copying.h"
#include "mirror/missed.h"

enum { AVOIDABLE_LAG_MS = 60000 };

static struct mirror_missed missed_of(const struct copying *copying)
{
    return mirror_missed_of(copying->copier->broker->catalog, &copying->name.topic_id,
                            copying->name.index);
}

static int64_t wall_clock_ms(const struct copying *copying)
{
    return executor_wall_clock_ms(copying->copier->broker->executor);
}

/* The parts are dropped, and fetched again afterwards. `warning` may be NULL. */
static void missed_store(struct copying *copying, const struct mirror_missed *missed,
                         const char *warning)
{
    char text[MIRROR_MISSED_BYTES];
    struct catalog_note place = mirror_missed_note(&copying->name.topic_id, copying->name.index);
    struct catalog_command command = catalog_note_command(
        place, copying->leader_epoch, catalog_note_find(copying->copier->broker->catalog, place),
        mirror_missed_write(missed, text));
    compare_again(copying, INT64_MAX);
    copying_propose(copying, &command, NULL);
    if (copying->is_busy && warning != NULL)
        progress_report(copying, REPORT_WARNING, "mirror_records_missed", warning);
}

/* The source's start may move on while the note is stored. That needs no further note. */
bool misses_admit_start(struct copying *copying, int64_t offset)
{
    char text[MIRROR_MISSED_BYTES];
    struct mirror_missed missed = missed_of(copying);
    int64_t end = copying->offsets.log_end_offset;
    if (end == 0 || (missed.deleted_ms != 0 && missed.deleted_offset == end))
        return true;
    missed.deleted_ms = wall_clock_ms(copying);
    missed.deleted_offset = end;
    missed.deleted_end = offset;
    missed_store(copying, &missed, mirror_missed_deletion(&missed, text));
    return false;
}

/* A log that has skipped offsets starts behind them. It starts earlier after a rewind, or if the
 * skip was noted and never made: a switch came first, or the source had the records again. */
static bool deletion_narrows(struct copying *copying, struct mirror_missed missed)
{
    int64_t start = copying->offsets.log_start_offset;
    if (missed.deleted_ms == 0 || start >= missed.deleted_end)
        return false;
    missed.deleted_end = start;
    if (start <= missed.deleted_offset)
        missed.deleted_ms = missed.deleted_offset = missed.deleted_end = 0;
    missed_store(copying, &missed, NULL);
    return true;
}

bool misses_correct(struct copying *copying)
{
    /* A copy that is behind may be about to skip the noted offsets. */
    bool is_current = copying->is_answered && copying->source_start >= 0 &&
                      copying->source_end == copying->offsets.log_end_offset;
    return is_current && deletion_narrows(copying, missed_of(copying));
}

/* An empty log keeps no deleted key. */
static bool empty_admit(struct copying *copying, struct mirror_missed missed)
{
    copying->empty_ms = copier_now_ms(copying->copier);
    if (missed.compacted_ms == 0)
        return true;
    missed.compacted_ms = missed.compacted_offset = 0;
    missed.is_avoidable = false;
    missed_store(copying, &missed, NULL);
    return false;
}

bool misses_admit(struct copying *copying, int64_t end_offset, int64_t record_count)
{
    char text[MIRROR_MISSED_BYTES];
    int64_t end = copying->offsets.log_end_offset, now_ms = copier_now_ms(copying->copier);
    struct mirror_missed missed = missed_of(copying);
    if (deletion_narrows(copying, missed))
        return false;
    if (end == copying->offsets.log_start_offset)
        return empty_admit(copying, missed);
    if (end + record_count >= end_offset)
        return true;
    int64_t lag_ms = progress_lag_ms(copying);
    if (copying->empty_ms > 0 && now_ms - copying->empty_ms < lag_ms)
        lag_ms = now_ms - copying->empty_ms;
    bool is_avoidable = lag_ms > AVOIDABLE_LAG_MS;
    if (lag_ms <= partition_config(copying->partition)->log.delete_retention_ms ||
        missed.is_avoidable || (missed.compacted_ms != 0 && !is_avoidable))
        return true;
    if (missed.compacted_ms == 0)
        missed.compacted_offset = end;
    missed.compacted_ms = wall_clock_ms(copying);
    missed.is_avoidable = is_avoidable;
    missed_store(copying, &missed, mirror_missed_compaction(&missed, text));
    return false;
}

void misses_report(struct copying *copying, struct mirror_progress *progress)
{
    struct mirror_missed missed = missed_of(copying);
    _Static_assert(sizeof copying->warning >= MIRROR_MISSED_BYTES, "the sentence fits");
    progress->warning = mirror_missed_warning(&missed, wall_clock_ms(copying), copying->warning);
}
