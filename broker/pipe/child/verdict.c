/* SPDX-License-Identifier: Apache-2.0 */
/* A failure's words name the option that would accept the run. */
#include "pipe/child/verdict.h"

#include "base/typed_text.h"

#include <stdarg.h>

enum { QUOTE_BYTES = COMPLAINT_BYTES + sizeof ": ...", UTF8_BYTES_MAX = 4 };

void complaint_add(struct complaint *complaint, const char *bytes, size_t size)
{
    size_t taken = size < COMPLAINT_BYTES ? size : COMPLAINT_BYTES;
    size_t room = COMPLAINT_BYTES - taken, kept = complaint->size < room ? complaint->size : room;
    memmove(complaint->tail, complaint->tail + complaint->size - kept, kept);
    memcpy(complaint->tail + kept, bytes + size - taken, taken);
    complaint->size = kept + taken;
    complaint->total += size;
}

/* 0: the text does not begin with a printable character of UTF-8. */
static size_t character_size(const uint8_t *at, size_t left)
{
    if (at[0] <= ' ' || at[0] == 0x7f || (at[0] == 0xc2 && left > 1 && at[1] < 0xa0))
        return 0;
    for (size_t size = 1; size <= left && size <= UTF8_BYTES_MAX; size++) {
        if (text_is_utf8(slice_from(at, size)))
            return size;
    }
    return 0;
}

/* A complaint may repeat a record's bytes, which must not steer a terminal or forge a log line. */
static void complaint_quote(const struct complaint *complaint, char ret_quote[QUOTE_BYTES])
{
    struct slice text = typed_trim(slice_from(complaint->tail, complaint->size));
    const char *head = complaint->total > complaint->size ? ": ..." : ": ";
    char *end = stpcpy(ret_quote, text.size == 0 ? "" : head);
    for (size_t at = 0; at < text.size;) {
        size_t size = character_size(text.data + at, text.size - at);
        if (size > 0)
            end = mempcpy(end, text.data + at, size);
        else if (text.data[at] > ' ')
            *end++ = '?';
        else if (end[-1] != ' ')
            *end++ = ' ';
        at += size > 0 ? size : 1;
    }
    *end = '\0';
}

bool verdict_fail(struct child_run *run, enum child_outcome outcome, const char *format, ...)
{
    va_list values;
    if (run->outcome != CHILD_OK)
        return false;
    run->outcome = outcome;
    va_start(values, format);
    (void)vsnprintf(run->cause, sizeof run->cause, format, values);
    va_end(values);
    return false;
}

static void status_refuse(const struct child_program *program, struct child_run *run,
                          const char *quote)
{
    char list[CHILD_STATUSES * sizeof ",255"] = "";
    size_t size = 0;
    for (int status = 0; status < CHILD_STATUSES; status++) {
        if (program->is_ok[status] || status == run->status)
            size += (size_t)snprintf(list + size, sizeof list - size, ",%d", status);
    }
    /* A program that says what is wrong has really failed, so --ok would be bad advice. */
    if (quote[0] != '\0' || program->is_kept)
        verdict_fail(run, CHILD_STATUS, "the program exited with status %d%s", run->status, quote);
    else
        verdict_fail(run, CHILD_STATUS, "the program exited with status %d (--ok %s accepts that)",
                     run->status, list + 1);
}

static void complaint_refuse(struct child_run *run, const char *quote)
{
    verdict_fail(run, CHILD_STDERR,
                 "the program wrote to standard error (--stderr log accepts that)%s", quote);
}

void verdict_give_answered(const struct child_program *program, struct child_run *run,
                           const struct complaint *complaint)
{
    char quote[QUOTE_BYTES];
    complaint_quote(complaint, quote);
    if (complaint->total > 0 && !program->logs_errors)
        complaint_refuse(run, quote);
}

void verdict_give(const struct child_program *program, struct child_run *run,
                  const struct complaint *complaint, size_t unread_bytes)
{
    char quote[QUOTE_BYTES];
    const struct text *output = &run->output;
    complaint_quote(complaint, quote);
    if (run->signal != 0)
        verdict_fail(run, CHILD_SIGNAL, "the program was ended by signal %d%s", run->signal, quote);
    else if (program->means_retry[run->status])
        verdict_fail(run, CHILD_NOT_NOW, "the program exited with status %d%s", run->status, quote);
    else if (!program->is_ok[run->status])
        status_refuse(program, run, quote);
    else if (program->is_kept)
        verdict_fail(run, CHILD_NO_ANSWER,
                     "the program exited without answering with an empty line%s", quote);
    else if (complaint->total > 0 && !program->logs_errors)
        complaint_refuse(run, quote);
    else if (!program->takes_value && unread_bytes > 0)
        verdict_fail(run, CHILD_UNREAD,
                     "the program did not read %zu of the %zu bytes of its input", unread_bytes,
                     run->input.size);
    else if (!program->takes_value && !program->is_sink && output->size > 0 &&
             output->bytes[output->size - 1] != '\n')
        verdict_fail(run, CHILD_HALF_LINE, "the program's last line does not end with a newline");
}
