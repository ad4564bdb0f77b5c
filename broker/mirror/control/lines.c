/* SPDX-License-Identifier: Apache-2.0 */
/* A line may hold text from the source, so its control characters are replaced. */
#include "mirror/control/lines.h"

#include <stdarg.h>
#include <stdio.h>

void mirror_line(struct mirror_lines *lines, const char *format, ...)
{
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    if (lines->count++ >= lines->most)
        return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    for (char *at = line; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    text_add(lines->text, "%s%s\n", lines->prefix, line);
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
    if (lines->count > lines->most)
        text_add(lines->text, "%sand %u more\n", lines->prefix, lines->count - lines->most);
    return lines->count;
}
