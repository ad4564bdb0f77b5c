/* SPDX-License-Identifier: Apache-2.0 */
/* A restore takes a whole checkpoint by default. While one partition is offline all later ones are
 * torn, and they may have many more records. The order says so. */
#include "backup/restore/ordering.h"
#include "base/calendar.h"

/* Finds the last torn checkpoint behind the chosen one. NULL: there is none. */
static const struct checkpoint_name *newer_find(const struct ordering *ordering)
{
    const struct checkpoint_name *chosen = &ordering->job.checkpoint;
    int64_t before_ms = INT64_MAX;
    struct calendar_time time;
    if (ordering->has_followed_gone)
        before_ms = ordering->gone_ms;
    else if (calendar_parse(slice_of(ordering->wanted_checkpoint), &time))
        before_ms = time.seconds * 1000 + time.nanoseconds / 1000000 + 1;
    else if (ordering->wanted_checkpoint[0] != '\0')
        return NULL;
    const struct checkpoint_name *last =
        backup_survey_last(&ordering->survey, &chosen->generation, before_ms);
    return last == NULL || last->is_whole || last->time_ms <= chosen->time_ms ? NULL : last;
}

enum error order_newer_doubt_await(struct procedure *self, struct ordering *ordering)
{
    const struct checkpoint_name *name = newer_find(ordering);
    struct checkpoint *newer;
    if (name == NULL)
        return ERROR_NONE;
    (void)checkpoint_load_await(self, ordering->backup->bucket, name, &newer, &(struct failure){0});
    const struct restore_job *job = &ordering->job;
    struct failure *remark = &ordering->order->newer;
    uint64_t offsets = 0;
    uint32_t partitions = 0, rows = 0;
    for (uint32_t i = 0; newer != NULL && i < newer->row_count; i++) {
        const struct checkpoint_row *row = &newer->rows[i];
        if (!restore_job_is_whole(job) && !uuid_equals(&row->topic_id, &job->source))
            continue;
        const struct checkpoint_row *taken =
            checkpoint_row_find(ordering->checkpoint, &row->topic_id, row->partition);
        int64_t more = row->end_offset - (taken == NULL ? 0 : taken->end_offset);
        rows++;
        partitions += more > 0;
        offsets += more > 0 ? (uint64_t)more : 0;
    }
    if (rows == 0) /* It cannot be read, or the topic was deleted before it. */
        (void)failure_because(remark, ERROR_OFFSET_NOT_AVAILABLE,
                              "newer, torn checkpoints up to %s may have more records: see topicfs "
                              "backup list --all",
                              name->text);
    else if (partitions > 0)
        (void)failure_because(remark, ERROR_OFFSET_NOT_AVAILABLE,
                              "a newer checkpoint has %llu more offsets in %u partition%s, but its "
                              "transactions may be torn: --checkpoint %s takes it",
                              (unsigned long long)offsets, partitions, partitions == 1 ? "" : "s",
                              name->text);
    if (partitions > 0 || newer == NULL)
        doubt_add(&ordering->doubts, "records", "%s", remark->where);
    checkpoint_free(newer);
    return procedure_error(self);
}
