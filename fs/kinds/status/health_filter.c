/* SPDX-License-Identifier: Apache-2.0 */
/* Leaves out the details of the health lines that a user may not read. */
#include "fs/kinds/status/health_filter.h"

void health_filter(const struct health_lines *lines,
                   bool (*sees_topic)(void *context, struct slice topic), void *context,
                   struct text *out)
{
    bool is_told[HEALTH_KINDS] = {false}; /* Each kind is told once, however many lines it has. */
    out->failed = out->failed || !health_lines_are_whole(lines);
    if (health_lines_are_ok(lines))
        text_add(out, "ok\n");
    for (const struct health_line *line = lines->first; line != NULL; line = line->next) {
        enum health_audience audience = health_audience_of(line->kind);
        if (audience == HEALTH_FOR_ALL ||
            (audience == HEALTH_FOR_TOPIC && sees_topic(context, slice_of(line->subject)))) {
            health_line_write(line, out);
            text_add(out, "\n");
        } else if (!is_told[line->kind]) {
            is_told[line->kind] = true;
            health_kind_write(line, out);
            text_add(out, ": the details need DESCRIBE on the cluster\n");
        }
    }
}
