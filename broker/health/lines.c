/* SPDX-License-Identifier: Apache-2.0 */
/* Collects health lines, and turns them into text. */
#include "health/lines.h"

#include "base/memory.h"

static const struct {
    const char *words;
    enum health_audience audience;
} kinds[HEALTH_KINDS] = {
#define HEALTH_KIND_ROW(name, words, audience) {words, HEALTH_FOR_##audience},
    HEALTH_KIND_ROWS(HEALTH_KIND_ROW)
#undef HEALTH_KIND_ROW
};

struct text *health_add_about(struct health_lines *lines, enum health_kind kind,
                              const char *subject)
{
    size_t subject_size = strlen(subject) + 1;
    struct health_line *line = memory_allocate(sizeof *line + subject_size);
    if (line == NULL) {
        lines->refused.failed = true;
        return &lines->refused;
    }
    line->kind = kind;
    memcpy(line->subject, subject, subject_size);
    if (lines->last == NULL)
        lines->first = line;
    else
        lines->last->next = line;
    lines->last = line;
    lines->count++;
    return &line->finding;
}

struct text *health_add(struct health_lines *lines, enum health_kind kind)
{
    return health_add_about(lines, kind, "");
}

struct text *health_remedy(struct health_lines *lines, const char *joint)
{
    if (lines->refused.failed)
        return &lines->refused;
    lines->last->joint = joint;
    return &lines->last->remedy;
}

void health_command_add(const struct health_lines *lines, struct text *remedy, const char *value,
                        const char *path)
{
    if (lines->without_mount)
        text_add(remedy, "topicfs files write %s %s", path, value);
    else
        text_add(remedy, "echo %s > %s", value, path);
}

enum health_audience health_audience_of(enum health_kind kind)
{
    return kinds[kind].audience;
}

bool health_lines_are_whole(const struct health_lines *lines)
{
    for (const struct health_line *line = lines->first; line != NULL; line = line->next) {
        if (line->finding.failed || line->remedy.failed)
            return false;
    }
    return !lines->refused.failed;
}

void health_kind_write(const struct health_line *line, struct text *out)
{
    if (line->kind == HEALTH_RACK_NEEDED)
        text_add(out, "rack %s cannot be lost yet", line->subject);
    else
        text_add(out, "%s", kinds[line->kind].words);
}

void health_line_write(const struct health_line *line, struct text *out)
{
    health_kind_write(line, out);
    if (line->finding.size > 0)
        text_add(out, ": %s", line->finding.bytes);
    if (line->remedy.size > 0)
        text_add(out, "%s%s", line->joint, line->remedy.bytes);
}

void health_lines_write(const struct health_lines *lines, struct text *out)
{
    out->failed = out->failed || !health_lines_are_whole(lines);
    if (health_lines_are_ok(lines))
        text_add(out, "ok\n");
    for (const struct health_line *line = lines->first; line != NULL; line = line->next) {
        health_line_write(line, out);
        text_add(out, "\n");
    }
}

void health_lines_done(struct health_lines *lines)
{
    for (struct health_line *line = lines->first, *next; line != NULL; line = next) {
        next = line->next;
        text_done(&line->finding);
        text_done(&line->remedy);
        memory_free(line);
    }
    *lines = (struct health_lines){0};
}
