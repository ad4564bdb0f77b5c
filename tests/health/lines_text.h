/* SPDX-License-Identifier: Apache-2.0 */
/* The text of the health lines that one writer adds. */
#ifndef TESTS_HEALTH_LINES_TEXT_H
#define TESTS_HEALTH_LINES_TEXT_H

#include "health/lines.h"

struct broker;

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

#endif
