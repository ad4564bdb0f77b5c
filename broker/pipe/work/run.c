/* SPDX-License-Identifier: Apache-2.0 */
/* The conversions go on where they were after a wait for schemas. */
#include "pipe/work/run.h"

#include "base/assertion.h"
#include "pipe/lines/schemas.h"
#include "pipe/work/program.h"

#include <stdio.h>

enum { LINE_EXTRA_BYTES = 100 };

void run_init(struct piece_run *run, struct piece *piece)
{
    const struct inbox *inbox = &piece->batch->inbox;
    ASSERT(piece->count > 0 && piece->first + piece->count <= inbox->count);
    run->piece = piece;
    run->worker = piece->batch->partition->worker;
    run->lookups.tables = run->worker->lookup;
    pipe_lines_init(&run->lines, run->worker->options);
    /* A text that grows step by step is copied, and leaves holes in the heap. */
    (void)text_reserve(&run->input,
                       piece->count * (inbox->bytes.size / inbox->count + LINE_EXTRA_BYTES));
}

void run_done(struct piece_run *run)
{
    child_run_done(&run->child);
    text_done(&run->input);
    text_done(&run->state);
    pipe_lines_done(&run->lines);
}

enum error run_convert_await(struct procedure *self, struct piece_run *run,
                             enum error (*convert)(void *context), void *context)
{
    for (;;) {
        enum error error = work_result_await(self, WORK_REQUEST, convert, context);
        if (error != ERROR_PENDING)
            return error;
        error = pipe_schemas_await(self, run->worker, &run->worker->inputs[run->last_input],
                                   &run->piece->batch->inbox, &run->lines);
        if (error != ERROR_NONE)
            return error;
    }
}

enum error run_program_await(struct procedure *self, struct piece_run *run)
{
    struct piece *piece = run->piece;
    struct child_run *child = &run->child;
    child->input = slice_from(run->input.bytes, run->input.size);
    child->state = slice_from(run->state.bytes, run->state.size);
    child->needs_new_process = piece->is_last_try;
    enum error error = pipe_program_await(self, piece->batch, piece->first, child);
    memcpy(piece->cause, child->cause, sizeof piece->cause);
    piece->blames_program = child->blames_program;
    piece->failure = pipe_program_failure(child);
    if (child->outcome == CHILD_TOO_SLOW)
        pace_note_timeout(&run->worker->pace, piece->count);
    if (error == ERROR_NONE)
        pace_note(&run->worker->pace, piece->count, child->took_us);
    return error;
}

enum error run_lines_take(struct piece_run *run, const struct text *text, size_t *taken,
                          struct record_input *refusal,
                          enum error (*take)(void *context, struct slice line), void *context)
{
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && *taken < text->size) {
        const char *line = text->bytes + *taken, *end = memchr(line, '\n', text->size - *taken);
        error = end == NULL ? record_input_refuse(refusal, "it has no newline")
                            : take(context, slice_from(line, (size_t)(end - line)));
        if (error == ERROR_NONE)
            *taken += (size_t)(end - line) + 1;
    }
    if (error != ERROR_MALFORMED)
        return error;
    (void)snprintf(run->piece->cause, sizeof run->piece->cause, "a line of %s is refused: %s",
                   text == &run->child.new_state ? "$STATE" : "the program's output",
                   refusal->reason);
    return ERROR_INVALID_RECORD;
}
