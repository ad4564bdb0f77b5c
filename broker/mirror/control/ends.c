/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the leaders where partitions end, and counts the records behind a sealed end. */
#include "base/memory.h"
#include "base/report.h"
#include "foreign/text.h"
#include "mirror/control/order.h"
#include "registry/registry.h"

#include <inttypes.h>

void mirror_ends_done(struct mirror_ends *ends)
{
    client_stats_done(&ends->stats);
    memory_free(ends->topics);
    ends->topics = NULL;
}

void mirror_quiet_done(struct mirror_quiet *quiet)
{
    mirror_ends_done(&quiet->before);
    mirror_ends_done(&quiet->after);
}

/* The number of the topic's partitions in that cluster, and its id there. */
static uint32_t partitions_in(const struct mirror_job *job, const struct broker *cluster,
                              const struct found_topic *found, struct uuid *ret_id)
{
    *ret_id = found->route_id;
    if (cluster != job->broker)
        return found->partition_count;
    const struct catalog_topic *local = catalog_topic_find(cluster->catalog, slice_of(found->name));
    if (local == NULL)
        return 0;
    *ret_id = local->id;
    return local->partition_count;
}

bool mirror_ends_await(struct mirror_job *job, struct broker *cluster,
                       bool (*is_wanted)(const struct mirror_job *, const struct found_topic *),
                       struct mirror_ends *ends)
{
    struct uuid id;
    const struct mirror_findings *findings = &job->discovery.found;
    uint32_t count = 0;
    mirror_ends_done(ends);
    for (uint32_t i = 0; i < findings->count; i++)
        if (is_wanted(job, &findings->topics[i]))
            count += partitions_in(job, cluster, &findings->topics[i], &id);
    ends->topics = memory_allocate_array(count, sizeof(struct found_topic *));
    if (ends->topics == NULL ||
        client_stats_init(&ends->stats, cluster, SLICE_NULL, count) != ERROR_NONE) {
        if (job->order != NULL)
            (void)mirror_order_fail(job, ERROR_OUT_OF_MEMORY);
        return false;
    }
    for (uint32_t i = 0, at = 0; i < findings->count; i++) {
        struct found_topic *found = &findings->topics[i];
        uint32_t partitions = is_wanted(job, found) ? partitions_in(job, cluster, found, &id) : 0;
        for (uint32_t k = 0; k < partitions; k++, at++) {
            ends->topics[at] = found;
            ends->stats.each[at].topic_id = id;
            ends->stats.each[at].index = (int32_t)k;
            if (found->since_ms == 0)
                continue;
            ends->stats.each[at].places[0].kind = PLACE_TIME;
            ends->stats.each[at].places[0].value = found->since_ms;
            ends->stats.place_count = 1;
        }
    }
    ends->stats.must_be_exact = ends->stats.read_uncommitted = ends->stats.with_log_end = true;
    (void)client_stats_await(&job->procedure, &ends->stats, MIRROR_SOURCE_WAIT_MS);
    return mirror_job_check(job);
}

/* ---- late writes ---- */

static bool is_switched(const struct mirror_job *job, const struct found_topic *found)
{
    (void)job;
    return found->verdict == FOUND_SWITCHED;
}

/* The first offset of the source's partition that was not copied. -1: that is not final yet. */
static int64_t copied_end(const struct mirror_job *job, const struct found_topic *found,
                          int32_t index, struct mirrored_topic *ret_note)
{
    const struct catalog_topic *local = mirror_own_topic(job, found->name, ret_note);
    if (local == NULL)
        return -1;
    if ((uint32_t)index >= ret_note->switched_partitions ||
        (!uuid_is_zero(&ret_note->source_id) &&
         !uuid_equals(&ret_note->source_id, &found->source_id)))
        return 0;
    struct mirrored_partition copy = mirrored_partition_of(job->broker->catalog, &local->id, index);
    return copy.state == MIRRORED_SEALED ? copy.offset : -1;
}

static int64_t written_end(const struct client_stat *stat)
{
    int64_t high = stat->answer->high_watermark;
    return stat->answer->log_end_offset > high ? stat->answer->log_end_offset : high;
}

static void late_count(struct mirror_job *job, const struct mirror_ends *ends)
{
    struct text text = {0};
    struct mirror_lines lines = mirror_lines_to(&text, "", MIRROR_LINES_MANY);
    struct mirrored_topic note;
    struct doubts doubts = {0};
    int64_t records = 0;
    bool has_schemas = false;
    char detail[40];
    job->late_unchecked = 0;
    for (uint32_t i = 0; i < ends->stats.count; i++) {
        const struct client_stat *stat = &ends->stats.each[i];
        int64_t end = copied_end(job, ends->topics[i], stat->index, &note);
        job->late_unchecked += stat->answer == NULL;
        if (stat->answer == NULL || end < 0 || written_end(stat) <= end)
            continue;
        int64_t late = written_end(stat) - end;
        records = mirror_sum(records, late);
        mirror_line(&lines,
                    "%s/%d: %" PRId64 " late record%s on the source from offset %" PRId64
                    ", %s the switch",
                    ends->topics[i]->name, stat->index, late, mirror_plural(late), end,
                    note.is_forced ? "not copied before" : "written after");
        if (!note.is_forced)
            doubt_add(&doubts, "records",
                      "%s/%d: only the source has the offsets %" PRId64 " to %" PRId64,
                      ends->topics[i]->name, stat->index, end, end + late - 1);
        has_schemas = has_schemas || strcmp(ends->topics[i]->name, REGISTRY_TOPIC) == 0;
    }
    (void)mirror_lines_end(&lines);
    (void)snprintf(detail, sizeof detail, "records=%" PRId64, records);
    if (records > 0 && job->late_records == 0)
        mirror_control_report(job, REPORT_WARNING, "mirror_late_writes", detail);
    /* A partition that does not answer takes no late write back. */
    if (job->late_unchecked > 0 && records < job->late_records) {
        text_done(&text);
        doubts_done(&doubts);
        return;
    }
    if (records > job->late_records)
        job->late_ms = mirror_wall_ms(job->control);
    text_done(&job->late_writes);
    job->late_writes = text;
    doubts_done(&job->late_doubts);
    job->late_doubts = doubts;
    job->has_late_schemas = has_schemas;
    job->late_records = records;
    job->contact_due_ms = 0; /* A new count is stored at once. */
}

bool mirror_late_count_await(struct mirror_job *job)
{
    struct mirror_ends ends = {0};
    bool has_ends = mirror_ends_await(job, job->source->broker, is_switched, &ends);
    if (has_ends)
        late_count(job, &ends);
    mirror_ends_done(&ends);
    return has_ends;
}

bool mirror_has_planned_switch(const struct mirror_job *job)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (note.is_switched && !note.is_forced)
            return true;
    return false;
}

bool mirror_late_is_unchecked(const struct mirror_job *job, struct mirror_lines *lines)
{
    uint32_t before = lines->count;
    if (!job->definition.is_switched && !mirror_has_planned_switch(job))
        return false;
    if (job->source_failure.code != ERROR_NONE)
        mirror_line(lines, "the source cannot be checked for late writes: %s",
                    job->source_failure.where);
    else if (job->late_unchecked > 0)
        mirror_line(lines, "%u partition%s of the source cannot be checked for late writes",
                    job->late_unchecked, mirror_plural(job->late_unchecked));
    else if (job->order == NULL && (job->definition.is_paused || !job->has_looked))
        mirror_line(lines, "the source is not checked for late writes %s",
                    job->definition.is_paused ? "while the mirror is paused" : "yet");
    return lines->count > before;
}
