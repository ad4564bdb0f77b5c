/* SPDX-License-Identifier: Apache-2.0 */
/* Cutting writes into lines, a line over several writes included. */
#include "fs/formats/lines.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "fs/formats/format.h"

enum { KEPT_BYTES_MIN = 256, KEPT_IDLE_BYTES_MAX = 64 << 10 };

void lines_done(struct lines *lines)
{
    memory_free(lines->kept);
    *lines = (struct lines){.turn = lines->turn + 1};
}

void lines_drop_kept(struct lines *lines)
{
    lines->turn++;
    lines->kept_size = 0;
    if (lines->kept_capacity > KEPT_IDLE_BYTES_MAX) {
        memory_free(lines->kept);
        lines->kept = NULL;
        lines->kept_capacity = 0;
    }
}

static enum error lines_reserve(struct lines *lines, size_t wanted)
{
    if (wanted <= lines->kept_capacity)
        return ERROR_NONE;
    size_t capacity = lines->kept_capacity == 0 ? KEPT_BYTES_MIN : lines->kept_capacity;
    while (capacity < wanted)
        capacity *= 2;
    uint8_t *kept = memory_resize(lines->kept, capacity);
    if (kept == NULL)
        return ERROR_OUT_OF_MEMORY;
    lines->kept = kept;
    lines->kept_capacity = capacity;
    return ERROR_NONE;
}

enum error lines_put_at(struct lines *lines, size_t at, struct slice bytes)
{
    size_t end = at + bytes.size;
    enum error error = lines_reserve(lines, end);
    if (error != ERROR_NONE)
        return error;
    if (at < lines->kept_size)
        lines->turn++;
    else if (at > lines->kept_size)
        memset(lines->kept + lines->kept_size, 0, at - lines->kept_size);
    if (bytes.size > 0)
        memcpy(lines->kept + at, bytes.data, bytes.size);
    if (end > lines->kept_size)
        lines->kept_size = end;
    return ERROR_NONE;
}

/* Puts bytes behind the kept ones without counting them. */
static enum error lines_put_behind(struct lines *lines, struct slice bytes)
{
    enum error error = lines_reserve(lines, lines->kept_size + bytes.size);
    if (error != ERROR_NONE)
        return error;
    if (bytes.size > 0)
        memcpy(lines->kept + lines->kept_size, bytes.data, bytes.size);
    return ERROR_NONE;
}

void lines_cut_start(struct lines_cut *cut, struct lines *lines, struct slice bytes,
                     size_t line_bytes_max)
{
    *cut = (struct lines_cut){
        .lines = lines,
        .rest = bytes,
        .line_bytes_max = line_bytes_max,
        .joins = lines->kept_size > 0,
    };
}

void lines_cut_check(struct lines_cut *cut, const struct record_format *format,
                     struct record_input *input)
{
    cut->measure = format == NULL ? NULL : format->measure;
    cut->format = format;
    cut->input = input;
}

/* NOT_FOUND unless the unended rest is wrong already. A line that began earlier is left alone, so
 * that a long one is not read again with each request. */
static enum error rest_check(struct lines_cut *cut)
{
    const struct record_format *format = cut->format;
    struct slice line = typed_without_mark(cut->rest);
    if (format == NULL || format->is_decided == NULL || cut->joins || !format->is_decided(line))
        return ERROR_NOT_FOUND;
    enum error error = format_line_begin(format, false, &line, cut->input);
    if (error == ERROR_NONE) {
        error = format->read(line, cut->input);
        if (error == ERROR_MALFORMED && typed_has_inner_return(line))
            error = record_input_refuse(cut->input, TYPED_RETURN_PROBLEM);
    }
    cut->is_rest_wrong = error == ERROR_MALFORMED;
    return error == ERROR_NONE ? ERROR_NOT_FOUND : error;
}

/* What is known of the next line. */
struct next_line {
    uint64_t size; /* So far, or as long as it says it is; without the '\n'. */
    size_t here;   /* Its bytes in this request. */
    bool ends;     /* In this request. */
};

static struct next_line next_ended(const struct lines_cut *cut, size_t kept)
{
    const uint8_t *end = cut->rest.size == 0 ? NULL : memchr(cut->rest.data, '\n', cut->rest.size);
    size_t here = end == NULL ? cut->rest.size : (size_t)(end - cut->rest.data);
    return (struct next_line){.size = kept + here, .here = here, .ends = end != NULL};
}

static struct next_line next_measured(const struct lines_cut *cut, size_t kept)
{
    uint8_t head[RECORD_HEAD_BYTES];
    struct slice first = cut->rest;
    if (kept > 0) { /* Its length itself may lie in two requests. */
        size_t before = kept < sizeof head ? kept : sizeof head;
        size_t behind = sizeof head - before < first.size ? sizeof head - before : first.size;
        memcpy(head, cut->lines->kept, before);
        if (behind > 0)
            memcpy(head + before, first.data, behind);
        first = slice_from(head, before + behind);
    }
    uint64_t size = first.size == 0 ? 0 : cut->measure(first);
    size_t there = kept + cut->rest.size;
    if (size == 0 || size > there)
        return (struct next_line){.size = size > there ? size : there, .here = cut->rest.size};
    ASSERT(size > kept);
    return (struct next_line){.size = size, .here = (size_t)size - kept, .ends = true};
}

/* The line has `here` bytes in this request, and `ending` more for its '\n'. */
static enum error line_give(struct lines_cut *cut, size_t here, size_t ending,
                            struct slice *ret_line)
{
    struct lines *lines = cut->lines;
    struct slice line = {cut->rest.data, here};
    if (cut->joins) {
        enum error error = lines_put_behind(lines, line);
        if (error != ERROR_NONE)
            return error;
        line = slice_from(lines->kept, lines->kept_size + here);
        cut->joins = false;
        cut->joined = true;
    }
    size_t size = here + ending;
    cut->rest.data += size;
    cut->rest.size -= size;
    cut->taken += size;
    *ret_line = line;
    return ERROR_NONE;
}

enum error lines_cut_next(struct lines_cut *cut, struct slice *ret_line)
{
    struct lines *lines = cut->lines;
    if (lines->refusing != ERROR_NONE)
        return lines->refusing;
    size_t kept = cut->joins ? lines->kept_size : 0;
    struct next_line next = cut->measure == NULL ? next_ended(cut, kept) : next_measured(cut, kept);
    if (next.size > cut->line_bytes_max)
        return ERROR_MESSAGE_TOO_LARGE;
    if (!next.ends)
        return rest_check(cut);
    return line_give(cut, next.here, cut->measure == NULL ? 1 : 0, ret_line);
}

enum error lines_cut_rest(struct lines_cut *cut, struct slice *ret_line)
{
    ASSERT(cut->rest.size > 0);
    return line_give(cut, cut->rest.size, 0, ret_line);
}

void lines_cut_back(struct lines_cut *cut, size_t taken_before)
{
    size_t size = cut->taken - taken_before;
    cut->rest.data -= size;
    cut->rest.size += size;
    cut->taken = taken_before;
    if (taken_before == 0) {
        cut->joins = cut->joined;
        cut->joined = false;
    }
}

enum error lines_cut_finish(struct lines_cut *cut, bool keep_rest, struct lines *ret_previous)
{
    ASSERT(cut->lines->refusing == ERROR_NONE);
    ASSERT(keep_rest || cut->taken > 0);
    struct lines *lines = cut->lines;
    struct slice rest = keep_rest ? cut->rest : SLICE_EMPTY;
    if (cut->joined) {
        struct lines next = {.turn = lines->turn + 1};
        enum error error = ERROR_NONE;
        if (rest.size > 0)
            error = lines_put_behind(&next, rest);
        if (error != ERROR_NONE)
            return error;
        next.kept_size = rest.size;
        *ret_previous = *lines;
        *lines = next;
        return ERROR_NONE;
    }
    if (rest.size > 0) {
        enum error error = lines_put_behind(lines, rest);
        if (error != ERROR_NONE)
            return error;
        lines->kept_size += rest.size;
    }
    *ret_previous = (struct lines){0};
    return ERROR_NONE;
}

void lines_restore(struct lines *lines, struct lines *previous)
{
    uint32_t turn = lines->turn + 1;
    lines_done(lines);
    *lines = *previous;
    lines->turn = turn;
    *previous = (struct lines){0};
}

void lines_cut_refuse(struct lines_cut *cut, enum error error)
{
    struct lines *lines = cut->lines;
    ASSERT(cut->taken == 0);
    bool was_refusing = lines->refusing != ERROR_NONE;
    bool begun_before = cut->joins || was_refusing;
    lines_drop_kept(lines);
    /* A writer whose line was refused in the middle may see a short count for the bytes accepted
     * before and try the rest again: that rest is no line of its own. Where nothing had been
     * accepted the writer has the error in hand, and what it writes next is another line. Where
     * lines say their length nobody knows where the next one begins: nothing more is taken. */
    bool ends_here = cut->measure == NULL && cut->rest.size > 0 &&
                     memchr(cut->rest.data, '\n', cut->rest.size) != NULL;
    bool goes_on = cut->is_rest_wrong || (begun_before && !(was_refusing && ends_here));
    lines->refusing = goes_on ? error : ERROR_NONE;
}
