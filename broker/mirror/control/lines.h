/* SPDX-License-Identifier: Apache-2.0 */
/* Lines for people: printable, and bounded in length and in number. */
#ifndef BROKER_MIRROR_CONTROL_LINES_H
#define BROKER_MIRROR_CONTROL_LINES_H

#include "base/array.h"
#include "base/text.h"
#include "wire/api_mirror.h"

enum { MIRROR_LINE_BYTES = 1024, MIRROR_LINES_FEW = 20, MIRROR_LINES_MANY = 1000 };

/* A report while it is made. Its texts are in the arena. */
struct mirror_draft {
    struct arena *arena;
    ARRAY(struct mirror_response_remark) remarks;
    bool failed; /* Memory was refused. */
};

/* Makes one line, without a newline. */
struct slice mirror_draft_text(struct mirror_draft *draft, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* `kind` lives as long as the arena. */
void mirror_draft_remark(struct mirror_draft *draft, struct slice kind, struct slice text);

/* The lines go either to a text, or to the remarks of a draft. */
struct mirror_lines {
    struct text *text;
    struct mirror_draft *draft;
    const char *prefix; /* The start of each line, or the kind of each remark. */
    uint32_t most;
    uint32_t count; /* It includes the lines that were left out. */
};

static inline struct mirror_lines mirror_lines_to(struct text *text, const char *prefix,
                                                  uint32_t most)
{
    return (struct mirror_lines){.text = text, .prefix = prefix, .most = most};
}

static inline struct mirror_lines mirror_remarks_to(struct mirror_draft *draft, const char *kind,
                                                    uint32_t most)
{
    return (struct mirror_lines){.draft = draft, .prefix = kind, .most = most};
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
