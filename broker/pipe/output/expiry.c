/* SPDX-License-Identifier: Apache-2.0 */
/* Retention goes by a record's timestamp, and a result keeps that of its input. A new timestamp
 * would put the result into a wrong window of the next pipe, so the user has to decide. */
#include "pipe/output/expiry.h"

#include "base/calendar.h"
#include "pipe/worker/messages.h"

#include <stdio.h>

enum { DAY_MS = 86400000, USUAL_RETENTION_MS = 7 * DAY_MS, PROBLEM_BYTES = 1024 };

/* A record batch stays as long as its newest record. NULL: each batch has a record from `since`. */
static const struct parcel *expired_find(const struct outbox *outbox, int64_t since)
{
    for (const struct parcel *one = outbox->first; one != NULL; one = one->next) {
        if (one->newest >= 0 && one->newest < since)
            return one;
    }
    return NULL;
}

/* A topic deletes whole segments, so any pipe may read records that are overdue in its input. */
static bool has_overdue_input(const struct piece *piece, int64_t retention_ms)
{
    const struct pipe_worker *worker = piece->batch->partition->worker;
    for (uint32_t i = 0; i < piece->batch->inbox.count; i++) {
        const struct inbox_entry *entry = inbox_entry(&piece->batch->inbox, i);
        if (entry->timestamp < piece->now_ms - retention_ms &&
            worker->inputs[entry->input].retention_ms <= retention_ms)
            return true;
    }
    return false;
}

static enum error outbox_check(const struct piece *piece, const struct outbox *outbox,
                               struct pipe_topic *topic)
{
    struct pipe_worker *worker = piece->batch->partition->worker;
    bool is_known = topic->retention_ms >= 0;
    int64_t retention_ms = is_known ? topic->retention_ms : USUAL_RETENTION_MS;
    const struct parcel *expired =
        topic->has_append_time ? NULL : expired_find(outbox, piece->now_ms - retention_ms);
    char problem[PROBLEM_BYTES], time[TIME_TEXT_BYTES];
    if (expired == NULL)
        return ERROR_NONE;
    (void)snprintf(problem, sizeof problem,
                   "%s %s records after %.3g days, and some results have the time %s, so they may "
                   "be deleted at once. To keep them, raise its retention.ms (-1 is for ever), or "
                   "set its message.timestamp.type to LogAppendTime",
                   topic->name, is_known ? "deletes" : "may delete", (double)retention_ms / DAY_MS,
                   text_time(expired->newest, time));
    /* In a service that keeps up, a stray old result shares its segment with recent ones. */
    bool keeps_up = !worker->options->until_end && !worker->is_new_group &&
                    piece->batch->partition->newest_result_ms >= piece->now_ms - retention_ms;
    bool stops = is_known && !keeps_up && !has_overdue_input(piece, retention_ms);
    if (stops && calendar_looks_like_seconds(expired->newest))
        return pipe_fail(worker,
                         "a result has the ts %lld, which looks like seconds, so the retention of "
                         "%s would delete it at once. Give ts in milliseconds, or set that topic's "
                         "message.timestamp.type to LogAppendTime",
                         (long long)expired->newest, topic->name);
    if (stops)
        return pipe_fail(worker, "%s. Then run the pipe again: it has not stored them", problem);
    if (!topic->has_noted_expiry)
        pipe_say(worker, "%s", problem);
    topic->has_noted_expiry = true;
    return ERROR_NONE;
}

static void newest_note(const struct piece *piece, const struct outbox *outbox)
{
    int64_t *newest_ms = &piece->batch->partition->newest_result_ms;
    for (const struct parcel *one = outbox->first; one != NULL; one = one->next) {
        if (one->newest > *newest_ms)
            *newest_ms = one->newest;
    }
}

enum error pipe_expiry_check(const struct piece *piece)
{
    struct pipe_worker *worker = piece->batch->partition->worker;
    enum error error = outbox_check(piece, &piece->finals, &worker->final);
    for (uint32_t i = 0; i < worker->options->output_count && error == ERROR_NONE; i++)
        error = outbox_check(piece, &piece->outputs[i], &worker->outputs[i]);
    if (error == ERROR_NONE)
        error = outbox_check(piece, &piece->dead, &worker->dead);
    newest_note(piece, &piece->finals);
    for (uint32_t i = 0; i < worker->options->output_count; i++)
        newest_note(piece, &piece->outputs[i]);
    return error;
}
