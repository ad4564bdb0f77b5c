/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of health lines that every user may read, and the filter. */
#include "fs/kinds/status/health_filter.h"

#include <string.h>

static const char *const open_kinds[] = {
    "ok\n",       "stopping\n",   "disk full:", "disk almost full:",  "disk hangs:",
    "out of ",    "degraded:",    "fenced:",    "certificate expire", "no controller:",
    "node down:", "no majority:", "no lease:",  "stale metadata:",    "writes refused:",
    "rack ",      "set aside:",   "disk lost:", "recovered apart:"};
static const char *const partition_kinds[] = {"offline: ", "under-replicated: ", "damaged: "};

/* The size of the kind that begins the line; 0: none does. */
static size_t kind_find(struct slice line, const char *const *kinds, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t size = strlen(kinds[i]);
        if (line.size >= size && memcmp(line.data, kinds[i], size) == 0)
            return size;
    }
    return 0;
}

/* The bytes from `from` up to the next `end`; null if there is no `end`. */
static struct slice part_before(struct slice text, size_t from, char end)
{
    const uint8_t *found = memchr(text.data + from, end, text.size - from);
    return found == NULL ? SLICE_NULL
                         : slice_from(text.data + from, (size_t)(found - text.data) - from);
}

static bool is_shown(struct slice line, bool (*sees_topic)(void *context, struct slice topic),
                     void *context)
{
    if (kind_find(line, open_kinds, sizeof open_kinds / sizeof *open_kinds) > 0)
        return true;
    size_t at = kind_find(line, partition_kinds, sizeof partition_kinds / sizeof *partition_kinds);
    struct slice topic = at == 0 ? SLICE_NULL : part_before(line, at, '/');
    return !slice_is_null(topic) && sees_topic(context, topic);
}

void health_filter(struct slice health, bool (*sees_topic)(void *context, struct slice topic),
                   void *context, struct text *out)
{
    enum { KINDS_MAX = 32 };
    struct slice cut[KINDS_MAX]; /* Each kind is told once, however many lines it has. */
    size_t cut_count = 0;
    for (size_t at = 0; at < health.size;) {
        struct slice text = part_before(health, at, '\n');
        struct slice line =
            slice_from(health.data + at, slice_is_null(text) ? health.size - at : text.size + 1);
        at += line.size;
        if (is_shown(line, sees_topic, context)) {
            text_add_bytes(out, line.data, line.size);
            continue;
        }
        struct slice kind = part_before(line, 0, ':');
        if (slice_is_null(kind))
            kind = slice_of("problem");
        size_t known = 0;
        while (known < cut_count && !slice_equals(cut[known], kind))
            known++;
        if (known < cut_count || cut_count == KINDS_MAX)
            continue;
        cut[cut_count++] = kind;
        text_add(out, "%.*s: the details need DESCRIBE on the cluster\n", SLICE_PRINT(kind));
    }
}
