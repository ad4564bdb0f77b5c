/* SPDX-License-Identifier: Apache-2.0 */
/* The summaries that health, the metrics and the page read. The controller makes them, and the
 * other nodes get them with each round. */
#include "mirror/control/job.h"
#include "wire/api_mirror_progress.h"

enum { TROUBLES_SHOWN = 3, SILENCE_MS = 30000 };

static void summary_add(struct mirror_control *control, const struct mirror_summary *summary,
                        struct slice troubles, int64_t records_ms)
{
    uint32_t *count = &control->mirrors->service.summary_count;
    if (*count == MIRRORS_MAX)
        return;
    (void)snprintf(control->troubles[*count], MIRROR_TROUBLES_BYTES, "%.*s", SLICE_PRINT(troubles));
    control->summaries[*count] = *summary;
    control->summaries[*count].troubles = control->troubles[*count];
    control->records_ms[*count] = records_ms;
    ++*count;
}

int64_t mirror_summaries_records_ms(const struct mirror_control *control, const char *name)
{
    for (uint32_t i = 0; i < control->mirrors->service.summary_count; i++)
        if (strcmp(control->summaries[i].name, name) == 0)
            return control->records_ms[i];
    return 0;
}

static void summaries_clear(struct mirror_control *control)
{
    control->mirrors->service.summary_count = 0;
    control->told_ms = control->aged_ms = mirror_now_ms(control);
}

void mirror_summaries_make(struct mirror_control *control)
{
    struct mirror_definition definition = {0};
    summaries_clear(control);
    while (mirror_definition_next(control->broker->catalog, definition.name, &definition)) {
        struct mirror_job *job = mirror_job_find(control, definition.name);
        struct mirror_summary summary;
        struct text text = {0};
        struct mirror_lines troubles = mirror_lines_to(&text, "", TROUBLES_SHOWN);
        struct mirror_lines unshown = mirror_lines_to(&text, "", 0);
        if (job == NULL)
            continue;
        mirror_status_measure(job, &summary, &troubles, &unshown);
        (void)mirror_lines_end(&troubles);
        summary_add(control, &summary, slice_of(text.failed ? "out of memory\n" : text.bytes),
                    job->records_ms);
        text_done(&text);
    }
}

bool mirror_summaries_write(const struct mirror_control *control, struct arena *arena,
                            struct mirror_progress_request *body)
{
    body->summaries_count = control->mirrors->service.summary_count;
    body->summaries = arena_allocate_array(arena, body->summaries_count, sizeof *body->summaries);
    for (uint32_t i = 0; body->summaries != NULL && i < body->summaries_count; i++) {
        const struct mirror_summary *from = &control->summaries[i];
        struct mirror_progress_request_summary *to = &body->summaries[i];
        *to = (struct mirror_progress_request_summary){
            .name = arena_copy(arena, slice_of(from->name)),
            .state = arena_copy(arena, slice_of(from->state)),
            .topics = (int32_t)from->topics,
            .switched_topics = (int32_t)from->switched_topics,
            .partitions = (int32_t)from->partitions,
            .stopped_partitions = (int32_t)from->stopped_partitions,
            .lag_records = from->lag_records,
            .lag_ms = from->lag_ms,
            .late_records = from->late_records,
            .is_behind = from->is_behind,
            .whole_ago_ms =
                control->records_ms[i] > 0 ? mirror_wall_ms(control) - control->records_ms[i] : -1,
            .troubles = arena_copy(arena, slice_of(from->troubles))};
        if (slice_is_null(to->name) || slice_is_null(to->state) || slice_is_null(to->troubles))
            return false;
    }
    return body->summaries != NULL;
}

void mirror_summaries_read(struct mirror_control *control,
                           const struct mirror_progress_request *body)
{
    summaries_clear(control);
    for (uint32_t i = 0; i < body->summaries_count; i++) {
        const struct mirror_progress_request_summary *from = &body->summaries[i];
        struct mirror_summary to = {.topics = (uint32_t)from->topics,
                                    .switched_topics = (uint32_t)from->switched_topics,
                                    .partitions = (uint32_t)from->partitions,
                                    .stopped_partitions = (uint32_t)from->stopped_partitions,
                                    .lag_records = from->lag_records,
                                    .lag_ms = from->lag_ms,
                                    .late_records = from->late_records,
                                    .is_behind = from->is_behind};
        (void)snprintf(to.name, sizeof to.name, "%.*s", SLICE_PRINT(from->name));
        (void)snprintf(to.state, sizeof to.state, "%.*s", SLICE_PRINT(from->state));
        summary_add(control, &to, from->troubles,
                    from->whole_ago_ms < 0 ? 0 : mirror_wall_ms(control) - from->whole_ago_ms);
    }
    mirror_control_wake(control);
}

void mirror_summaries_age(struct mirror_control *control)
{
    struct mirror_definition definition;
    int64_t now_ms = mirror_now_ms(control);
    /* The rounds end with the last mirror. */
    if (!mirror_definition_next(control->broker->catalog, "", &definition))
        summaries_clear(control);
    if (now_ms - control->told_ms < SILENCE_MS)
        return;
    for (uint32_t i = 0; i < control->mirrors->service.summary_count; i++) {
        struct mirror_summary *summary = &control->summaries[i];
        if (summary->switched_topics < summary->topics)
            summary->lag_ms += now_ms - control->aged_ms;
        summary->troubles = "no controller reports on this mirror\n";
    }
    control->aged_ms = now_ms;
}
