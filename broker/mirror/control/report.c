/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a report for people, and copies one that the controller has sent. */
#include "mirror/control/report.h"

#include "mirror/control/lines.h"

#include <inttypes.h>
#include <string.h>

enum { LABEL_WIDTH = 9 };

/* ---- text ---- */

static void line_show(struct text *text, struct slice label, struct slice value)
{
    int blanks = label.size < LABEL_WIDTH ? LABEL_WIDTH - (int)label.size : 0;
    if (value.size > 0)
        text_add(text, "%.*s:%*s %.*s\n", SLICE_PRINT(label), blanks, "", SLICE_PRINT(value));
}

void mirror_report_show(const struct mirror_response_report *report, struct text *text)
{
    line_show(text, slice_of("mirror"), report->name);
    line_show(text, slice_of("state"), report->state);
    line_show(text, slice_of("source"), report->source);
    text_add(text, "topics:    %d with %d partition%s, %d switched\n", report->topics,
             report->partitions, mirror_plural(report->partitions), report->switched_topics);
    if (report->lag_records >= 0)
        text_add(text, "lag:       %s%" PRId64 " record%s, %.1f s\n",
                 report->is_lag_lower_bound ? "at least " : "", report->lag_records,
                 mirror_plural(report->lag_records), (double)report->lag_ms / 1000);
    if (report->groups >= 0)
        text_add(text, "groups:    %" PRId64 ", copied %" PRId64 " s ago\n", report->groups,
                 report->groups_age_seconds);
    line_show(text, slice_of("security"), report->security);
    line_show(text, slice_of("schemas"), report->schemas);
    for (uint32_t i = 0; i < report->remarks_count; i++)
        line_show(text, report->remarks[i].kind, report->remarks[i].text);
}

static void number_show(struct text *text, int64_t number)
{
    if (number < 0)
        text_add(text, " %12s", "-");
    else
        text_add(text, " %12" PRId64, number);
}

void mirror_report_show_rows(const struct mirror_response_report *report, struct text *text)
{
    int width = (int)strlen("TOPIC");
    for (uint32_t i = 0; i < report->rows_count; i++)
        if ((int)report->rows[i].topic.size > width)
            width = (int)report->rows[i].topic.size;
    text_add(text, "%-*s %9s %-9s %12s %12s %12s %12s %s\n", width, "TOPIC", "PARTITION", "STATE",
             "END", "SOURCE_END", "LAG", "LAG_MS", "REMARK");
    for (uint32_t i = 0; i < report->rows_count; i++) {
        const struct mirror_response_row *row = &report->rows[i];
        text_add(text, "%-*.*s %9d %-9.*s", width, SLICE_PRINT(row->topic), row->partition,
                 SLICE_PRINT(row->state));
        number_show(text, row->end);
        number_show(text, row->source_end);
        number_show(text, row->lag_records);
        number_show(text, row->lag_ms);
        text_add(text, "%s%.*s\n", row->remark.size > 0 ? " " : "", SLICE_PRINT(row->remark));
    }
}

/* ---- copies ---- */

void *mirror_items_copy(struct arena *arena, const void *items, uint32_t count, size_t size)
{
    void *copy = arena_allocate_array(arena, count, size);
    return copy == NULL || count == 0 ? copy : memcpy(copy, items, count * size);
}

/* These two replace what their argument points to with a copy. */
static bool text_keep(struct arena *arena, struct slice *text)
{
    *text = text->size == 0 ? SLICE_EMPTY : arena_copy(arena, *text);
    return !slice_is_null(*text);
}

static bool report_keep(struct arena *arena, struct mirror_response_report *report)
{
    struct mirror_response_remark *remarks = report->remarks =
        mirror_items_copy(arena, report->remarks, report->remarks_count, sizeof *remarks);
    struct mirror_response_row *rows = report->rows =
        mirror_items_copy(arena, report->rows, report->rows_count, sizeof *rows);
    bool is_kept = remarks != NULL && rows != NULL && text_keep(arena, &report->name) &&
                   text_keep(arena, &report->state) && text_keep(arena, &report->source) &&
                   text_keep(arena, &report->schemas) && text_keep(arena, &report->security);
    for (uint32_t i = 0; is_kept && i < report->remarks_count; i++)
        is_kept = text_keep(arena, &remarks[i].kind) && text_keep(arena, &remarks[i].text);
    for (uint32_t i = 0; is_kept && i < report->rows_count; i++)
        is_kept = text_keep(arena, &rows[i].topic) && text_keep(arena, &rows[i].state) &&
                  text_keep(arena, &rows[i].remark);
    return is_kept;
}

bool mirror_reports_copy(const struct mirror_response *from, struct arena *arena,
                         struct mirror_response *to)
{
    to->has_reports = from->has_reports;
    to->reports_count = from->reports_count;
    to->reports = mirror_items_copy(arena, from->reports, from->reports_count, sizeof *to->reports);
    bool is_kept = to->reports != NULL;
    for (uint32_t i = 0; is_kept && i < to->reports_count; i++)
        is_kept = report_keep(arena, &to->reports[i]);
    return is_kept;
}
