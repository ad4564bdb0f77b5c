/* SPDX-License-Identifier: Apache-2.0 */
/* Paths of values as text. */
#include "schema/path.h"

#include "base/assertion.h"

#include <stdarg.h>
#include <stdio.h>

enum { NAME_BYTES_MAX = 60 };

const char *schema_path_text(const struct schema_path *path, char out[SCHEMA_PATH_BYTES])
{
    static const char cut[] = "...";
    size_t start = SCHEMA_PATH_BYTES - 1;
    out[start] = '\0';
    for (; path != NULL; path = path->parent) {
        char step[NAME_BYTES_MAX + 2] = "[]";
        if (!slice_is_null(path->name))
            (void)snprintf(step, sizeof step, "%s%.*s", path->parent != NULL ? "." : "",
                           SLICE_PRINT(path->name));
        else if (path->index != SCHEMA_ANY_INDEX)
            (void)snprintf(step, sizeof step, "[%lld]", (long long)path->index);
        bool fits = strlen(step) + strlen(cut) <= start;
        const char *text = fits ? step : cut;
        size_t size = strlen(text);
        start -= size;
        memcpy(out + start, text, size);
        if (!fits)
            break;
    }
    return memmove(out, out + start, SCHEMA_PATH_BYTES - start);
}

enum error schema_refuse(struct schema_problem *problem, enum error error, const char *format, ...)
{
    va_list arguments;
    ASSERT(problem != NULL);
    va_start(arguments, format);
    (void)vsnprintf(problem->reason, sizeof problem->reason, format, arguments);
    va_end(arguments);
    /* A reason quotes names and is cut at a byte, but it has to stay one line of UTF-8. */
    bool is_utf8 = text_is_utf8(slice_of(problem->reason));
    for (char *at = problem->reason; *at != '\0'; at++) {
        if ((uint8_t)*at < ' ' || (!is_utf8 && (uint8_t)*at > '~'))
            *at = '?';
    }
    return error;
}

enum error schema_refuse_at(struct schema_problem *problem, enum error error,
                            const struct schema_path *path, const char *format, ...)
{
    char place[SCHEMA_PATH_BYTES];
    char reason[SCHEMA_REASON_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    return schema_refuse(problem, error, "%s%s%s", schema_path_text(path, place),
                         path != NULL ? ": " : "", reason);
}
