/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how far each copy is behind its source. */
#include "base/report.h"
#include "mirror/copy/copying.h"

#include <stdio.h>

enum {
    WAITING_MS = 1500, /* A Fetch that waits at the source would bring a new record at once. */
    /* Shorter pauses follow every change of a leader, and are no trouble. */
    TROUBLE_BACKOFF_MS = 300
};

void progress_report(struct copying *copying, int level, const char *event, const char *text)
{
    struct partition_reporter *reporter = copying->copier->mirrors->reporter;
    char detail[REPORT_LINE_BYTES];
    (void)snprintf(detail, sizeof detail, "mirror=%s reason=\"%s\" do=\"see topicfs-mirror(7)\"",
                   copying->feed->name, text);
    if (reporter != NULL)
        reporter->report(reporter, level, event, copying->topic, copying->name.index, detail);
}

void progress_advance(struct copying *copying)
{
    int64_t committed = copying->offsets.high_watermark;
    if (copying->heard_ms < 0 || copying->source_end < 0 || !copying_is_verified(copying))
        return;
    if (copying->mark_offset >= 0 && committed >= copying->mark_offset) {
        copying->caught_up_ms = copying->mark_ms;
        copying->has_caught_up = true;
    }
    if (committed >= copying->mark_offset) {
        copying->mark_offset = copying->source_end;
        copying->mark_ms = copying->heard_ms;
    }
    if (committed >= copying->source_end) {
        copying->caught_up_ms = copying->heard_ms;
        copying->has_caught_up = true;
    }
}

/* A new leader does not know when the last one had caught up. It was not before the newest record
 * was written, nor before `since_ms`. The controller may know better. */
static int64_t lag_since(struct copying *copying, int64_t since_ms)
{
    int64_t lag_ms = copier_now_ms(copying->copier) - copying->caught_up_ms;
    bool is_behind = copying->offsets.high_watermark < copying->source_end;
    bool is_cut_off = copying->trouble[0] != '\0' || lag_ms >= WAITING_MS;
    if (copying->has_caught_up || !(is_behind || is_cut_off))
        return !is_behind && copying->puller != NULL && lag_ms < WAITING_MS ? 0 : lag_ms;
    struct log *log = copying_log(copying);
    int64_t newest_ms = log == NULL ? -1 : log_newest_timestamp(log);
    int64_t age_ms = executor_wall_clock_ms(copying->copier->broker->executor) -
                     (newest_ms > since_ms ? newest_ms : since_ms);
    return age_ms > lag_ms ? age_ms : lag_ms;
}

int64_t progress_lag_ms(struct copying *copying)
{
    return lag_since(copying, copying->created_ms);
}

/* A first copy lacks records that are older than its topic. */
static int64_t reported_lag_ms(struct copying *copying)
{
    bool is_older = copying->offsets.high_watermark < copying->source_end &&
                    copying->fetched_timestamp > 0 &&
                    copying->fetched_timestamp < copying->created_ms;
    return lag_since(copying, is_older ? copying->fetched_timestamp : copying->created_ms);
}

static void open_count(void *context, const struct log_producer *producer)
{
    *(uint32_t *)context += producer->current_transaction_start_offset >= 0;
}

static struct mirror_progress progress_of(struct copying *copying)
{
    int64_t now_ms = copier_now_ms(copying->copier);
    struct log *log = copying_log(copying);
    if (log != NULL)
        (void)partition_offsets(copying->partition, &copying->offsets); /* The log is open. */
    progress_advance(copying);
    bool is_heard = copying->heard_ms >= 0 && copying_is_verified(copying) && !copying->has_changed;
    bool is_passing = copying->backoff_ms > 0 && copying->backoff_ms < TROUBLE_BACKOFF_MS &&
                      now_ms < copying->rests_until_ms + TROUBLE_BACKOFF_MS;
    struct mirror_progress progress = {
        .topic_id = copying->name.topic_id,
        .partition = copying->name.index,
        .start_offset = copying->offsets.log_start_offset,
        .end_offset = copying->offsets.high_watermark,
        .source_end_offset = copying->source_end,
        .heard_ago_ms = is_heard ? now_ms - copying->heard_ms : -1,
        .lag_ms = reported_lag_ms(copying),
        .trouble = copying->trouble[0] == '\0' || is_passing ? NULL : copying->trouble};
    misses_report(copying, &progress);
    if (progress.trouble == NULL && copying->noted.state == MIRRORED_COPYING &&
        !copying->mirrored.is_switched && copying->noted.remark[0] != '\0')
        progress.trouble = copying->noted.remark;
    struct log_producer oldest;
    if (log != NULL && log_oldest_transaction(log, &oldest))
        log_producer_each(log, open_count, &progress.open_transactions);
    return progress;
}

void mirror_copier_each(struct mirrors *mirrors, const char *name,
                        void (*each)(void *context, const struct mirror_progress *progress),
                        void *context)
{
    for (struct copying *copying = mirrors->copier->copyings; copying != NULL;
         copying = copying->hh.next) {
        if (!copying->is_wanted || strcmp(copying->feed->name, name) != 0)
            continue;
        struct mirror_progress progress = progress_of(copying);
        each(context, &progress);
    }
}
