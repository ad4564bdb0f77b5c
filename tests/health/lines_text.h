/* SPDX-License-Identifier: Apache-2.0 */
/* The text of the health lines: those that one writer adds, or all. */
#ifndef TESTS_HEALTH_LINES_TEXT_H
#define TESTS_HEALTH_LINES_TEXT_H

#include "health/health.h"

/* The text stays empty if there is no line. */
static inline void lines_text(void (*writer)(struct health_lines *, const struct broker *),
                              struct text *text, const struct broker *broker)
{
    struct health_lines lines = {0};
    writer(&lines, broker);
    if (lines.count > 0)
        health_lines_write(&lines, text);
    health_lines_done(&lines);
}

/* All turns of a survey at once. Inside the monitor. */
static inline void health_write(struct text *text, struct broker *broker, uint32_t partitions_max)
{
    struct health_survey survey = {0};
    while (!health_survey_turn(&survey, broker, partitions_max))
        ;
    health_lines_write(&survey.lines, text);
    health_survey_done(&survey);
}

#endif
