/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the records that the ranges lack. The first survey of a partition reads all of them.
 *
 *   load the note --> find the ends --> recount the first stretch --> scan the new --> save
 *                          ^------------ retention or a cut came between --'  */
#include "base/backoff.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/tables/state.h"
#include "handle/broker.h"

#include <stdio.h>

enum { ATTEMPTS_MAX = 8, RETRY_MS = 50, UNSAVED_RECORDS_MAX = 1000, NOTE_NAME_BYTES = 32 };

static void find_start(struct survey *survey);

static struct executor *executor_of(const struct survey *survey)
{
    return tree_executor(survey->source.tree);
}

void trouble_set(struct trouble *trouble, enum error error, const char *reason)
{
    if (trouble->error != ERROR_NONE || error == ERROR_NONE)
        return;
    trouble->error = error;
    (void)snprintf(trouble->reason, sizeof trouble->reason, "%.*s", (int)sizeof trouble->reason - 1,
                   reason == NULL || reason[0] == '\0' ? error_text(error) : reason);
}

void trouble_of_find(struct trouble *trouble, const struct source_find *find, enum error error)
{
    char out[REASON_BYTES], line[REASON_BYTES + 32];
    const struct source *source = find->source;
    const char *reason = find->miss.code != ERROR_NONE ? find->miss.where
                                                       : reason_of_read(source->tree, source->inode,
                                                                        source->index, error, out);
    (void)snprintf(line, sizeof line, "partition %d: %s", source->index,
                   reason != NULL ? reason : error_text(error));
    trouble_set(trouble, error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_STALE : error, line);
}

/* ---- the note, on a pool thread ---- */

static const char *note_name(int32_t index, char out[NOTE_NAME_BYTES])
{
    (void)snprintf(out, NOTE_NAME_BYTES, "%d.ranges", index);
    return out;
}

static void load_run(struct work *work)
{
    char name[NOTE_NAME_BYTES];
    struct text bytes = {0};
    struct survey *survey = container_of(work, struct survey, work);
    struct table_partition *partition = survey->partition;
    stored_note_read(survey->source.tree, survey->source.inode,
                     note_name(survey->source.index, name), &bytes);
    (void)ranges_load(&partition->ranges, slice_from(bytes.bytes, bytes.size));
    partition->saved_end = partition->ranges.head.end;
    partition->is_loaded = partition->is_unproven = true;
    text_done(&bytes);
}

static void save_run(struct work *work)
{
    char name[NOTE_NAME_BYTES];
    struct text bytes = {0};
    struct survey *survey = container_of(work, struct survey, work);
    struct table_partition *partition = survey->partition;
    ranges_save(&partition->ranges, &bytes);
    if (!bytes.failed)
        stored_note_write(survey->source.tree, survey->source.inode,
                          note_name(survey->source.index, name),
                          slice_from(bytes.bytes, bytes.size));
    partition->saved_end = partition->ranges.head.end;
    text_done(&bytes);
}

void survey_forget(struct tree *tree, const struct inode *inode, int32_t index)
{
    char name[NOTE_NAME_BYTES];
    stored_note_remove(tree, inode, note_name(index, name));
}

/* ---- the end ---- */

static void end_tell(struct task *task)
{
    struct survey *survey = container_of(task, struct survey, task);
    survey->step = SURVEY_IDLE;
    survey->done(survey);
}

static void save_done(struct work *work)
{
    end_tell(&container_of(work, struct survey, work)->task);
}

static void survey_end(struct survey *survey)
{
    const struct table_partition *partition = survey->partition;
    scan_close(&survey->scan);
    source_close(&survey->source);
    survey->step = SURVEY_WORKING;
    survey->work = (struct work){.run = save_run, .done = save_done};
    survey->task.run = end_tell;
    if (survey->has_news || partition->ranges.head.end - partition->saved_end > UNSAVED_RECORDS_MAX)
        executor_work(executor_of(survey), &survey->work);
    else
        executor_post(executor_of(survey), &survey->task);
}

/* ---- scanning ---- */

static void ranges_drop(struct survey *survey, int64_t start)
{
    survey->has_news |= survey->partition->ranges.count > 0;
    ranges_reset(&survey->partition->ranges, start);
}

/* True: the survey has ended or begun again. */
static bool scan_has_failed(struct survey *survey)
{
    struct scan *scan = &survey->scan;
    survey->partition->ranges.head.place = scan->place;
    if (scan->error == ERROR_NONE && survey->trouble.error == ERROR_NONE)
        return false;
    if (scan->loss == SCAN_CUT)
        ranges_drop(survey, 0);
    if (scan->loss == SCAN_WHOLE || ++survey->attempts == ATTEMPTS_MAX)
        trouble_set(&survey->trouble, scan->error, scan->reason);
    scan_close(scan);
    survey->since_ms = executor_monotonic_ms(executor_of(survey));
    find_start(survey);
    return true;
}

static void scan_begin(struct survey *survey, int64_t offset, int64_t limit_offset)
{
    survey->step = SURVEY_SCANNING;
    survey->scan.source = &survey->source;
    survey->scan.offset = offset;
    survey->scan.limit_offset = limit_offset;
    survey->scan.place = survey->partition->ranges.head.place;
    scan_start(&survey->scan);
}

static enum error new_record(struct scan *scan, const struct record *record)
{
    struct survey *survey = container_of(scan, struct survey, scan);
    struct ranges *ranges = &survey->partition->ranges;
    uint32_t count = ranges->count;
    if (survey->partition->is_unproven) {
        survey->partition->is_unproven = table_record_hash(record) != ranges->head.last_hash;
        return survey->partition->is_unproven ? ERROR_STALE : ERROR_NONE;
    }
    enum error error = record->offset < ranges->head.end ? ERROR_NONE : ranges_add(ranges, record);
    survey->has_news |= count > 0 && ranges->count != count;
    return error;
}

static void new_scanned(struct scan *scan)
{
    struct survey *survey = container_of(scan, struct survey, scan);
    if (survey->partition->is_unproven && (scan->error == ERROR_NONE || scan->is_refused)) {
        scan->error = ERROR_STALE;
        scan->loss = SCAN_CUT;
    }
    if (scan_has_failed(survey))
        return;
    survey->partition->ranges.head.end = survey->end_offset;
    survey_end(survey);
}

static void new_scan(struct survey *survey)
{
    const struct ranges *ranges = &survey->partition->ranges;
    const struct ranges_head *head = &ranges->head;
    /* Where only a refusal tells the rights, one record is read again to show them. */
    bool reads_again = !tree_can(survey->source.tree)->checks_rights && survey->source.index == 0 &&
                       head->end == survey->end_offset && head->end > head->start;
    survey->scan.record = new_record;
    survey->scan.done = new_scanned;
    survey->partition->is_unproven &= ranges->count > 0;
    scan_begin(survey,
               survey->partition->is_unproven ? ranges->stretches[ranges->count - 1].last
                                              : head->end - reads_again,
               survey->end_offset);
}

static enum error rest_record(struct scan *scan, const struct record *record)
{
    struct stretch *rest = &container_of(scan, struct survey, scan)->rest;
    if (rest->first < 0)
        rest->first = record->offset;
    rest->last = record->offset;
    rest->sum += table_record_hash(record);
    return ERROR_NONE;
}

static void rest_scanned(struct scan *scan)
{
    struct survey *survey = container_of(scan, struct survey, scan);
    struct ranges *ranges = &survey->partition->ranges;
    if (scan_has_failed(survey))
        return;
    if (survey->rest.last == ranges->stretches[0].last)
        ranges->stretches[0] = survey->rest;
    else /* The topic was compacted for a while. */
        ranges_drop(survey, ranges->head.start);
    survey->has_news = true;
    new_scan(survey);
}

static void rest_scan(struct survey *survey)
{
    const struct ranges *ranges = &survey->partition->ranges;
    survey->rest =
        (struct stretch){.first = -1, .last = -1, .ends_range = ranges->stretches[0].ends_range};
    survey->scan.record = rest_record;
    survey->scan.done = rest_scanned;
    scan_begin(survey, ranges->head.start, ranges->stretches[0].last + 1);
}

/* ---- finding the ends ---- */

/* Compaction shortens the text between two offsets. A Kafka broker gives no sign of it. */
static bool ranges_hold(const struct survey *survey, const struct source_extent *extent)
{
    const struct ranges_head *head = &survey->partition->ranges.head;
    int64_t start = extent->offsets.log_start_offset;
    if (survey->partition->is_doubted || start < head->start || start > head->end ||
        extent->end_offset < head->end)
        return false;
    if (survey->find.place_count == 0 || start != head->start)
        return !survey->may_compact;
    return survey->find.places[0].text - extent->text_start == head->text_bytes;
}

/* A replica without a leader cannot know whether it has all records. */
static bool end_is_known(const struct source *source, const struct source_extent *extent)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic = inode_topic(source->tree, source->inode);
    return (extent->state == EXTENT_KNOWN || extent->state == EXTENT_UNUSED) && !extent->may_lag &&
           topic != NULL &&
           catalog_partition_find(source->tree->broker->catalog, topic, source->index,
                                  &partition) &&
           (partition.leader >= 0 || sources_are_stale_allowed(source->tree));
}

static void retry_due(struct timer *timer)
{
    find_start(container_of(timer, struct survey, timer));
}

static void found(struct source_find *find)
{
    struct survey *survey = container_of(find, struct survey, find);
    struct ranges *ranges = &survey->partition->ranges;
    struct source_extent extent = source_extent(&survey->source);
    enum error error = find->error;
    if (error == ERROR_NONE && extent.error != ERROR_PENDING)
        error = extent.error;
    const char *lag =
        error == ERROR_NONE ? sources_topic_doubt(survey->source.tree) : find->lag_reason;
    if (lag != NULL) {
        error = ERROR_LEADER_NOT_AVAILABLE;
        trouble_set(&survey->trouble, ERROR_REQUEST_TIMED_OUT, lag);
    } else if (error == ERROR_NONE && !end_is_known(&survey->source, &extent)) {
        survey->since_ms = executor_monotonic_ms(executor_of(survey));
        if (survey->since_ms < survey->deadline_ms) {
            survey->delay_ms = backoff_next(survey->delay_ms, 1, RETRY_MS);
            executor_timer_start(executor_of(survey), &survey->timer, survey->delay_ms);
            return;
        }
        error = ERROR_LEADER_NOT_AVAILABLE;
    }
    if (error != ERROR_NONE) {
        trouble_of_find(&survey->trouble, find, error);
        survey_end(survey);
        return;
    }
    int64_t start = extent.offsets.log_start_offset;
    if (!ranges_hold(survey, &extent))
        ranges_drop(survey, start);
    survey->partition->is_doubted = false;
    /* Epochs do not show that a mirror was rewound, and only a node hears of setbacks. */
    survey->partition->is_unproven |= scan_place_is_due(&survey->source, ranges->head.place);
    survey->end_offset = extent.end_offset > start ? extent.end_offset : start;
    ranges->head.text_offset = survey->end_offset;
    ranges->head.text_bytes = extent.text_end - extent.text_start;
    if (ranges_trim(ranges, start))
        rest_scan(survey);
    else
        new_scan(survey);
}

static void find_start(struct survey *survey)
{
    struct tree *tree = survey->source.tree;
    const struct ranges *ranges = &survey->partition->ranges;
    if (survey->trouble.error != ERROR_NONE) {
        survey_end(survey);
        return;
    }
    survey->step = SURVEY_FINDING;
    survey->find = (struct source_find){
        .source = &survey->source,
        .place_count = ranges->count > 0 && tree_can(tree)->has_text_positions,
        .places = {{.kind = SOURCE_OFFSET, .value = ranges->head.text_offset}},
        .age_ms = executor_monotonic_ms(executor_of(survey)) - survey->since_ms,
        .timeout_ms = tree->options.answer_timeout_ms,
        .allowed_lag = LAG_NONE,
        .done = found};
    source_find_start(&survey->find);
}

/* ---- life ---- */

static void load_done(struct work *work)
{
    find_start(container_of(work, struct survey, work));
}

void survey_start(struct survey *survey, struct tree *tree, struct inode *directory, int32_t index)
{
    (void)source_bind(&survey->source, tree, directory, index);
    survey->deadline_ms =
        executor_monotonic_ms(executor_of(survey)) + tree->options.answer_timeout_ms;
    survey->timer.fire = retry_due;
    if (survey->partition->is_loaded) {
        find_start(survey);
        return;
    }
    survey->step = SURVEY_WORKING;
    survey->work = (struct work){.run = load_run, .done = load_done};
    executor_work(executor_of(survey), &survey->work);
}

void survey_stop(struct survey *survey)
{
    if (survey->step == SURVEY_IDLE)
        return;
    trouble_set(&survey->trouble, ERROR_INTERRUPTED, NULL);
    if (survey->step == SURVEY_FINDING) {
        executor_timer_stop(executor_of(survey), &survey->timer);
        source_find_stop(&survey->find);
        survey_end(survey);
    } else {
        scan_stop(&survey->scan);
        source_close(&survey->source); /* The node may close its partitions next. */
    }
}
