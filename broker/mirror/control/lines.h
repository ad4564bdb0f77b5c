/* SPDX-License-Identifier: Apache-2.0 */
/* Lines for people: printable, and bounded in length and in number. */
#ifndef BROKER_MIRROR_CONTROL_LINES_H
#define BROKER_MIRROR_CONTROL_LINES_H

#include "base/text.h"

enum { MIRROR_LINE_BYTES = 1024, MIRROR_LINES_FEW = 20, MIRROR_LINES_MANY = 1000 };

struct mirror_lines {
    struct text *text;
    const char *prefix; /* Each line begins with it. */
    uint32_t most;
    uint32_t count; /* It includes the lines that were left out. */
};

static inline struct mirror_lines mirror_lines_to(struct text *text, const char *prefix,
                                                  uint32_t most)
{
    return (struct mirror_lines){.text = text, .prefix = prefix, .most = most};
}

void mirror_line(struct mirror_lines *lines, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void mirror_lines_add(struct mirror_lines *lines, const struct text *more);
/* Says how many lines were left out. Returns the number of all. */
uint32_t mirror_lines_end(struct mirror_lines *lines);

static inline const char *mirror_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

#endif
