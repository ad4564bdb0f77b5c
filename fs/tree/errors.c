/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of time, operation, path, errno and reason, or of time and report, separated by tabs. */
#include "fs/tree/errors.h"

#include "base/hash.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/text.h"
#include "fs/tree/kept.h"

#include <string.h>

enum { PATH_SHOWN_BYTES = 512, REASON_SHOWN_BYTES = 1000 };

/* Makes room by letting go of the lines that begin in the older half. */
static void drop_older_half(struct error_list *list)
{
    const char *middle = list->bytes + list->size / 2;
    const char *end = list->bytes + list->size;
    const char *line = memchr(middle, '\n', (size_t)(end - middle));
    const char *kept = line == NULL ? end : line + 1;
    list->size = (size_t)(end - kept);
    memmove(list->bytes, kept, list->size);
}

static size_t room_of(const struct error_list *list)
{
    return list->is_private ? ERRORS_PRIVATE_BYTES_MAX : ERRORS_BYTES_MAX;
}

/* FNV-1a. */
static uint64_t id_of(const char *user)
{
    return fnv_add(FNV_START, slice_of(user));
}

static void keep_all(const struct error_list *list)
{
    if (list->kept != NULL)
        kept_put_with(list->kept, KEPT_ERRORS, id_of(list->user), list->user,
                      strlen(list->user) + 1, slice_from(list->bytes, list->size));
}

void errors_keep(struct error_list *list, struct kept *kept, const char *user, struct slice lines)
{
    list->kept = kept;
    list->user = user;
    list->size = 0;
    if (list->bytes == NULL && lines.size > 0)
        list->bytes = memory_allocate_raw(room_of(list));
    if (list->bytes != NULL && lines.size > 0 && lines.size <= room_of(list)) {
        memcpy(list->bytes, lines.data, lines.size);
        list->size = lines.size;
    }
    keep_all(list);
}

/* Takes the line over and ends it. */
static void add_line(struct error_list *list, struct text *line)
{
    size_t room = room_of(list);
    text_add_bytes(line, "\n", 1);
    if (list->bytes == NULL)
        list->bytes = memory_allocate_raw(room);
    if (list->bytes != NULL && !line->failed) {
        if (list->size + line->size > room) {
            drop_older_half(list);
            keep_all(list);
        }
        memcpy(list->bytes + list->size, line->bytes, line->size);
        list->size += line->size;
        if (list->kept != NULL)
            ledger_add(kept_ledger(list->kept), (struct ledger_key){KEPT_ERRORS, id_of(list->user)},
                       slice_from(line->bytes, line->size));
    }
    text_done(line);
}

static void add_report(void *context, int64_t wall_clock_ms, const char *report)
{
    char stamp[TIME_TEXT_BYTES];
    struct text line = {0};
    text_add(&line, "%s\t%s", text_time(wall_clock_ms, stamp), report);
    add_line(context, &line);
}

/* A reason is a sentence, and may name an escape or a command: quotes and backslashes stay. */
static void add_reason(struct text *line, const char *reason)
{
    size_t end = line->size + REASON_SHOWN_BYTES;
    for (; *reason != '\0' && line->size < end; reason++) {
        if (*reason >= ' ' && *reason <= '~')
            text_add_bytes(line, reason, 1);
        else
            text_add(line, "\\x%02x", (uint8_t)*reason);
    }
}

void errors_add(struct error_list *list, int64_t now_ms, const char *verb, const char *path,
                enum error error, const char *reason)
{
    char stamp[TIME_TEXT_BYTES], shown_path[PATH_SHOWN_BYTES];
    if (reason == NULL)
        reason = error_text(error);
    (void)errors_size(list); /* What was reported before it comes before it. */
    struct text line = {0};
    text_add(&line, "%s\t%s\t%s\t%s\t", text_time(now_ms, stamp), verb,
             report_escape(path, strlen(path), shown_path, sizeof shown_path),
             strerrorname_np(error_to_errno(error)));
    add_reason(&line, reason);
    add_line(list, &line);
}

size_t errors_size(struct error_list *list)
{
    if (!list->is_private)
        list->reports_seen = report_each_kept(list->reports_seen, add_report, list);
    return list->size;
}

size_t errors_read(struct error_list *list, size_t position, void *out, size_t size)
{
    size_t end = errors_size(list);
    if (position >= end)
        return 0;
    size_t count = end - position < size ? end - position : size;
    memcpy(out, list->bytes + position, count);
    return count;
}

void errors_done(struct error_list *list)
{
    memory_free(list->bytes);
    *list = (struct error_list){0};
}
