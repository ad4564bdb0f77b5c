/* SPDX-License-Identifier: Apache-2.0 */
/* A line may hold text from the source, so its control characters are replaced. */
#include "mirror/control/lines.h"

#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 2, 0))) static void line_make(char line[MIRROR_LINE_BYTES],
                                                            const char *format, va_list arguments)
{
    (void)vsnprintf(line, MIRROR_LINE_BYTES, format, arguments);
    for (char *at = line; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
}

struct slice mirror_draft_text(struct mirror_draft *draft, const char *format, ...)
{
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    line_make(line, format, arguments);
    va_end(arguments);
    struct slice copy = arena_copy(draft->arena, slice_of(line));
    draft->failed |= slice_is_null(copy);
    return copy;
}

void mirror_draft_remark(struct mirror_draft *draft, struct slice kind, struct slice text)
{
    const struct mirror_response_remark remark = {kind, arena_copy(draft->arena, text)};
    if (slice_is_null(remark.text) || !array_push(&draft->remarks, remark))
        draft->failed = true;
}

static void line_put(const struct mirror_lines *lines, const char *line)
{
    if (lines->draft != NULL)
        mirror_draft_remark(lines->draft, slice_of(lines->prefix), slice_of(line));
    else
        text_add(lines->text, "%s%s\n", lines->prefix, line);
}

void mirror_line(struct mirror_lines *lines, const char *format, ...)
{
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    if (lines->count++ >= lines->most)
        return;
    va_start(arguments, format);
    line_make(line, format, arguments);
    va_end(arguments);
    line_put(lines, line);
}

void mirror_lines_add(struct mirror_lines *lines, const struct text *more)
{
    for (size_t at = 0, size; at < more->size; at += size + 1) {
        size = strcspn(more->bytes + at, "\n");
        mirror_line(lines, "%.*s", (int)size, more->bytes + at);
    }
    if (more->failed)
        mirror_line(lines, "the controller ran out of memory for a report");
}

uint32_t mirror_lines_end(struct mirror_lines *lines)
{
    char line[32];
    if (lines->count > lines->most) {
        (void)snprintf(line, sizeof line, "and %u more", lines->count - lines->most);
        line_put(lines, line);
    }
    return lines->count;
}
