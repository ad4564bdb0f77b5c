/* SPDX-License-Identifier: Apache-2.0 */
/* Stores only offsets that cannot skip work if the source is lost.
 *
 * A job writes its results before it commits its offsets, and the results may lie in any partition.
 * So a reading is the offsets of all groups, and after them the source's ends. It is safe once the
 * copy has reached each end, and has ended every transaction that began below it: the markers of a
 * transaction reach its partitions one by one, and a switch aborts what is open.
 *
 * A reading that is not safe yet waits for a later pass. Losing it costs only time. */
#include "mirror/state/groups.h"

#include "base/account.h"
#include "base/assertion.h"

enum {
    READINGS_MAX = 8,
    /* The leaders report each second. A healthy copy is safe within the pass. */
    CATCH_UP_MS = 2500,
    REPORTS_POLL_MS = 100,
    LOGS_POLL_MS = 400,
};

struct source_topic {
    struct slice name;
    uint32_t partition_count;
    struct source_end {
        int64_t offset; /* COPY_UNKNOWN: the source did not tell it. */
        int32_t leader_epoch;
    } * ends;
};

static int64_t now_ms(const struct pass_run *run)
{
    return executor_monotonic_ms(run->local->executor);
}

/* ---- whether a reading is safe ---- */

struct reading_gap {
    const char *reason; /* NULL: there is none. */
    bool lasts;         /* Waiting for a moment does not help. */
    bool awaits_report;
    struct slice topic;
    uint32_t partition;
};

static struct reading_gap gap_in(const struct pass_run *run, const struct group_work *reading,
                                 const struct pass_topic *topic, uint32_t index, int64_t end)
{
    const struct group_work *work = run->work;
    int64_t compared_ms;
    if (end == COPY_UNKNOWN)
        return (struct reading_gap){.reason = "does not tell its end on the source", .lasts = true};
    if (topic == NULL || index >= topic->partition_count)
        return (struct reading_gap){.reason = end == 0 ? NULL : "is not copied", .lasts = true};
    const struct uuid *id = &work->topic_ids[topic - work->topics].topic_id;
    if (mirrored_partition_of(run->local->catalog, id, (int32_t)index).state != MIRRORED_COPYING)
        return (struct reading_gap){.reason = "is stopped", .lasts = true};
    /* The switch compares the copy by itself, just before and after its last pass. */
    if (!run->pass->is_compared(run->pass, id, (int32_t)index, &compared_ms) ||
        (compared_ms < reading->read_ms && !work->is_last))
        return (struct reading_gap){
            .reason = "has not been compared with the source since the offsets were read",
            .awaits_report = true};
    if (topic->logs[index].end < end)
        return (struct reading_gap){.reason = "is behind"};
    return (struct reading_gap){
        .reason = topic->logs[index].stable < end ? "has an open transaction" : NULL};
}

/* The first one that lasts, or else the first that awaits a report, or else the first. */
static struct reading_gap gap_of(const struct pass_run *run, const struct group_work *reading)
{
    struct reading_gap found = {0};
    for (uint32_t i = 0; i < reading->end_count; i++) {
        const struct source_topic *far = &reading->ends[i];
        const struct pass_topic *topic = pass_topic_find(run->work, far->name);
        for (uint32_t k = 0; k < far->partition_count; k++) {
            struct reading_gap gap = gap_in(run, reading, topic, k, far->ends[k].offset);
            gap.topic = far->name;
            gap.partition = k;
            if (gap.reason != NULL && gap.lasts)
                return gap;
            if (gap.reason != NULL &&
                (found.reason == NULL || (gap.awaits_report && !found.awaits_report)))
                found = gap;
        }
    }
    return found;
}

/* After an election the source may have given the same offsets to other records. */
static bool source_has_changed(const struct group_work *old, const struct group_work *work)
{
    for (uint32_t i = 0, at = 0; i < old->end_count; i++) {
        const struct source_topic *before = &old->ends[i];
        while (at < work->end_count && slice_compare(work->ends[at].name, before->name) < 0)
            at++;
        if (at == work->end_count || !slice_equals(work->ends[at].name, before->name) ||
            work->ends[at].partition_count < before->partition_count)
            return true;
        for (uint32_t k = 0; k < before->partition_count; k++) {
            struct source_end then = before->ends[k], now = work->ends[at].ends[k];
            if (then.offset == COPY_UNKNOWN || now.offset < then.offset ||
                now.leader_epoch != then.leader_epoch)
                return true;
        }
    }
    return false;
}

static bool logs_have_changed(const struct pass_run *run, const struct group_work *reading)
{
    const struct catalog *catalog = run->local->catalog;
    if (!pass_topics_are_current(run, reading))
        return true;
    for (uint32_t i = 0; i < reading->topic_count; i++)
        if (pass_setbacks_of(catalog,
                             catalog_topic_find_id(catalog, &reading->topic_ids[i].topic_id),
                             1) != reading->topics[i].setbacks)
            return true;
    return false;
}

/* ---- the readings that wait ---- */

static void reading_drop(struct group_work **at)
{
    struct arena arena = (*at)->arena; /* The reading lies in it. */
    *at = (*at)->older;
    arena_done(&arena);
}

static void readings_drop(struct group_work **at)
{
    while (*at != NULL)
        reading_drop(at);
}

void pass_readings_free(struct mirror_pass *pass)
{
    readings_drop(&pass->readings);
}

/* The oldest is safe first, and stays. The rest is spread evenly over the lag. */
static void readings_thin(struct mirror_pass *pass)
{
    for (;;) {
        struct group_work **densest = NULL;
        size_t count = 0, bytes = 0;
        int64_t least_ms = INT64_MAX;
        for (struct group_work *newer = pass->readings; newer != NULL; newer = newer->older) {
            const struct group_work *reading = newer->older;
            count++;
            bytes += newer->arena.used_bytes;
            if (reading != NULL && reading->older != NULL &&
                newer->read_ms - reading->older->read_ms < least_ms) {
                least_ms = newer->read_ms - reading->older->read_ms;
                densest = &newer->older;
            }
        }
        if (densest == NULL ||
            (count <= READINGS_MAX && bytes <= account_share(ACCOUNT_COPIES) / 4))
            return;
        reading_drop(densest);
    }
}

void pass_reading_keep(struct pass_run *run)
{
    struct group_work *work = run->work;
    work->arena = run->arena;
    arena_init(&run->arena, work->arena.limit_bytes);
    work->older = run->pass->readings;
    run->pass->readings = work;
    readings_thin(run->pass);
}

/* The newest of the waiting readings that is safe. NULL: there is none. */
static struct group_work *safe_find(struct pass_run *run)
{
    for (struct group_work **at = &run->pass->readings; *at != NULL;) {
        if (source_has_changed(*at, run->work) || logs_have_changed(run, *at))
            reading_drop(at);
        else if (gap_of(run, *at).reason == NULL)
            return *at;
        else
            at = &(*at)->older;
    }
    return NULL;
}

/* ---- the source's ends ---- */

static void ends_take(const struct group_work *work, const struct client_stat *stat)
{
    for (uint32_t i = 0; i < work->end_count; i++) {
        for (uint32_t k = 0; k < work->ends[i].partition_count; k++, stat++) {
            struct source_end *end = &work->ends[i].ends[k];
            *end = (struct source_end){.offset = COPY_UNKNOWN};
            if (stat->answer == NULL)
                continue;
            *end = (struct source_end){stat->answer->high_watermark, stat->answer->leader_epoch};
            /* Results with acks=1 count too. In a switch they are a doubt of their own. */
            if (!work->is_last && stat->answer->log_end_offset > end->offset)
                end->offset = stat->answer->log_end_offset;
        }
    }
}

/* A planned switch of some topics does not wait for the others. */
static bool topic_add(struct pass_run *run, const struct catalog_topic *topic)
{
    struct group_work *work = run->work;
    struct slice name = slice_of(topic->name);
    if (work->is_last ? pass_topic_find(work, name) != NULL
                      : run->pass->copies_topic(run->pass, name))
        work->ends[work->end_count++] =
            (struct source_topic){.name = pass_copy(run, name),
                                  .partition_count = topic->partition_count,
                                  .ends = pass_array(run, &run->arena, topic->partition_count,
                                                     sizeof(struct source_end))};
    return !pass_is_over(run);
}

static bool source_ends_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    const struct catalog *catalog = run->source->catalog;
    struct client_stats stats = {0};
    uint32_t count = 0;
    work->ends = pass_array(run, &run->arena, catalog_topic_count(catalog), sizeof *work->ends);
    if (work->ends == NULL)
        return false;
    catalog_for_topics(topic, catalog)
        if (!topic_add(run, topic))
            break;
    for (uint32_t i = 0; i < work->end_count; i++)
        count += work->ends[i].partition_count;
    (void)pass_check(run, client_stats_init(&stats, run->source, SLICE_NULL, count));
    for (uint32_t i = 0, at = 0; !pass_is_over(run) && i < work->end_count; i++) {
        const struct catalog_topic *topic = catalog_topic_find(catalog, work->ends[i].name);
        for (uint32_t k = 0; k < topic->partition_count; k++, at++) {
            stats.each[at].topic_id = topic->id;
            stats.each[at].index = (int32_t)k;
        }
    }
    stats.read_uncommitted = true;
    stats.with_log_end = !work->is_last;
    if (pass_stats_await(run, &stats))
        ends_take(work, stats.each);
    client_stats_done(&stats);
    return !pass_is_over(run);
}

/* ---- waiting for the copy, and storing ---- */

static bool is_worth_waiting(const struct pass_run *run, struct reading_gap gap)
{
    const struct group_work *work = run->work;
    return !run->pass->is_urgent && gap.reason != NULL && !gap.lasts &&
           now_ms(run) - work->read_ms < CATCH_UP_MS;
}

/* Gives the copy a moment to reach the source's ends. `ret_gap` is what it still lacks. */
static bool copy_await(struct pass_run *run, struct reading_gap *ret_gap)
{
    int64_t delay_ms;
    do {
        struct reading_gap gap = gap_of(run, run->work);
        /* The reports cost no request, so they are waited for first. */
        if (gap.awaits_report && is_worth_waiting(run, gap)) {
            delay_ms = REPORTS_POLL_MS;
        } else {
            if (!pass_logs_await(run))
                return false;
            *ret_gap = gap_of(run, run->work);
            if (!is_worth_waiting(run, *ret_gap))
                return true;
            delay_ms = LOGS_POLL_MS;
        }
        run->pass->waited_ms += delay_ms;
    } while (pause_await(&run->pass->procedure, delay_ms) == ERROR_NONE);
    return false;
}

/* Stores this pass's reading or one that has waited, and drops all up to it. */
static bool reading_store_await(struct pass_run *run, struct group_work *safe)
{
    struct group_work *work = run->work, **at = &run->pass->readings;
    ASSERT(gap_of(run, safe).reason == NULL);
    safe->present = work;
    run->work = safe;
    bool is_stored = pass_offsets_store_await(run, MIRROR_OFFSETS_SAFE);
    if (is_stored && run->pass->error == ERROR_NONE && !safe->has_failed && !safe->is_last)
        pass_offsets_notes_store(run);
    run->work = work;
    if (!is_stored)
        return false;
    run->pass->offsets_ms = safe->began_ms;
    while (safe != work && *at != safe)
        at = &(*at)->older;
    readings_drop(at);
    return pass_changes_await(run);
}

bool pass_safe_offsets_store_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    struct reading_gap gap;
    work->read_ms = now_ms(run);
    /* The results may lie in a topic or a partition that was made a moment ago. */
    if (!work->is_last && !pass_refresh_await(run))
        return false;
    if (!source_ends_await(run) || !copy_await(run, &gap))
        return false;
    work->has_failed = run->pass->error != ERROR_NONE;
    run->pass->offsets_ms = 0;
    if (logs_have_changed(run, work)) {
        if (work->is_last)
            pass_fail(run, ERROR_INVALID_UPDATE_VERSION, "a copy changed while offsets were read");
        else
            work->begins_again = work->beginnings == 1;
        return false;
    }
    if (gap.reason == NULL)
        return reading_store_await(run, work);

    if (work->is_last) {
        pass_fail(run, ERROR_OFFSET_NOT_AVAILABLE, "the offsets are not copied while %.*s/%u %s",
                  SLICE_PRINT(gap.topic), gap.partition, gap.reason);
        return false;
    }
    if (work->group_count > 0)
        pass_tell(run, PASS_REMARK,
                  "the newest offsets of the groups are held back, because they could skip work: "
                  "%.*s/%u %s",
                  SLICE_PRINT(gap.topic), gap.partition, gap.reason);
    struct group_work *older = safe_find(run);
    if (older != NULL && !reading_store_await(run, older))
        return false;
    work->is_held_back = true;
    return pass_offsets_store_await(run, MIRROR_OFFSETS_EARLY);
}
