/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the doubts of a step by their kinds, and shows them. */
#include "base/doubts.h"

#include "base/assertion.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { LINE_BYTES = 1024 };

/* Empty at the end of the list. */
static struct slice word_next(const char **list)
{
    const char *word = *list + strspn(*list, ", \t\r\n");
    size_t size = strcspn(word, ", \t\r\n");
    *list = word + size;
    return slice_from(word, size);
}

static bool list_has(const char *list, struct slice wanted)
{
    for (struct slice word; list != NULL && (word = word_next(&list)).size > 0;)
        if (slice_equals(word, wanted))
            return true;
    return false;
}

static struct doubt_kind *kind_get(struct doubts *doubts, const char *name)
{
    for (uint32_t i = 0; i < doubts->kind_count; i++)
        if (strcmp(doubts->kinds[i].name, name) == 0)
            return &doubts->kinds[i];
    ASSERT(doubts->kind_count < DOUBT_KINDS_MAX);
    doubts->kinds[doubts->kind_count].name = name;
    return &doubts->kinds[doubts->kind_count++];
}

static const char *kind_verdict(const struct doubts *doubts, const char *kind)
{
    return doubts_accept(doubts, kind) ? "accepted" : "doubt";
}

void doubt_add(struct doubts *doubts, const char *kind, const char *format, ...)
{
    struct doubt_kind *found = kind_get(doubts, kind);
    char line[LINE_BYTES];
    va_list arguments;
    if (++found->count > DOUBT_LINES_MAX)
        return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    for (char *at = line; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = '?';
    text_add(&found->lines, "%s\n", line);
}

void doubts_add_all(struct doubts *doubts, const struct doubts *more)
{
    for (uint32_t i = 0; i < more->kind_count; i++) {
        const struct doubt_kind *from = &more->kinds[i];
        struct doubt_kind *to = kind_get(doubts, from->name);
        uint64_t count = to->count + from->count;
        for (size_t at = 0, size; at < from->lines.size; at += size + 1) {
            size = strcspn(from->lines.bytes + at, "\n");
            doubt_add(doubts, from->name, "%.*s", (int)size, from->lines.bytes + at);
        }
        to->count = count;
        to->lines.failed |= from->lines.failed;
    }
}

bool doubts_accept(const struct doubts *doubts, const char *kind)
{
    return list_has(doubts->accepted, slice_of(kind));
}

bool doubts_refuse(const struct doubts *doubts)
{
    for (uint32_t i = 0; i < doubts->kind_count; i++)
        if (!doubts_accept(doubts, doubts->kinds[i].name))
            return true;
    return false;
}

void doubts_show(const struct doubts *doubts, const char *option, struct text *text)
{
    for (uint32_t i = 0; i < doubts->kind_count; i++) {
        const struct doubt_kind *kind = &doubts->kinds[i];
        for (size_t at = 0, size; at < kind->lines.size; at += size + 1) {
            size = strcspn(kind->lines.bytes + at, "\n");
            text_add(text, "%s %s: %.*s\n", kind_verdict(doubts, kind->name), kind->name, (int)size,
                     kind->lines.bytes + at);
        }
        text->failed |= kind->lines.failed;
        if (kind->count > DOUBT_LINES_MAX)
            text_add(text, "%s %s: and %" PRIu64 " more\n", kind_verdict(doubts, kind->name),
                     kind->name, kind->count - DOUBT_LINES_MAX);
    }
    if (option == NULL || !doubts_refuse(doubts))
        return;
    text_add(text, "to go on in spite of this, give %s", option);
    for (uint32_t i = 0; i < doubts->kind_count; i++)
        text_add(text, "%s%c", doubts->kinds[i].name, i + 1 < doubts->kind_count ? ',' : '\n');
}

void doubts_done(struct doubts *doubts)
{
    for (uint32_t i = 0; i < doubts->kind_count; i++)
        text_done(&doubts->kinds[i].lines);
    *doubts = (struct doubts){.accepted = doubts->accepted};
}

struct slice doubts_unknown_kind(const char *accepted, const char *known)
{
    for (struct slice word; accepted != NULL && (word = word_next(&accepted)).size > 0;)
        if (!list_has(known, word))
            return word;
    return (struct slice){0};
}
