/* SPDX-License-Identifier: Apache-2.0 */
/* Handles a source that sends no records, although its log ends behind the asked offset.
 *
 * Kafka answers so if its remote storage cannot deliver the asked bytes in time, so the copying
 * asks for less. Older releases may also compact the last batches of a log away. Empty answers do
 * not prove such a gap: the source must also say that it has no later record than the copy. */
#include "mirror/copy/copying.h"
#include "partition/sealing.h"

#include <stdio.h>

enum {
    HALVINGS_STEP = 3,
    HALVINGS_MAX = 9,
    FULL_ANSWERS_MIN = 32, /* Before it asks for twice as much again. */
    /* The last of them was asked for the fewest bytes. */
    EMPTY_ANSWERS_MAX = HALVINGS_MAX / HALVINGS_STEP + 1
};

static void halvings_set(struct copying *copying, uint32_t halvings)
{
    copying->halvings = halvings < HALVINGS_MAX ? halvings : HALVINGS_MAX;
    copying->full_answers = 0;
    copying->session_offset = -1; /* The session has to learn the new size. */
}

void withheld_note(struct copying *copying, bool has_records, bool was_alone)
{
    if (has_records || copying->source_end <= copying->asked.fetch_offset) {
        copying->empty_answers = 0;
        copying->gap = GAP_UNKNOWN;
        copying->fed_ms = copier_now_ms(copying->copier);
    } else if (was_alone) {
        copying->empty_answers++;
        halvings_set(copying, copying->halvings + HALVINGS_STEP);
        copying_step_soon(copying);
    }
    if (has_records && copying->halvings > 0 && ++copying->full_answers >= FULL_ANSWERS_MIN)
        halvings_set(copying, copying->halvings - 1);
}

static void gap_ask(struct copying *copying)
{
    struct log *log = copying_log(copying);
    int64_t newest_ms = log == NULL ? -1 : log_newest_timestamp(log);
    copying->gap = GAP_ASKED;
    copying->gap_timestamp = newest_ms < 0 ? 0 : newest_ms + (newest_ms < INT64_MAX);
    if (copying_reads_follower(copying))
        route_move(copying, copying->route.node_id);
}

static void gap_close(struct copying *copying)
{
    struct log *log = copying_log(copying);
    struct buffer *made = NULL;
    int32_t epoch = log == NULL || log_epoch_latest(log) < 0 ? 0 : log_epoch_latest(log);
    enum error error =
        sealing_gap_make(copying->asked.fetch_offset, copying->source_end, epoch, &made);
    markers_note_gap(copying, copying->source_end);
    puller_leave(copying);
    copying->asked.last_fetched_epoch = -1;
    write_made(copying, made, error);
}

void withheld_step(struct copying *copying)
{
    if (copying->empty_answers < EMPTY_ANSWERS_MAX || copying->gap == GAP_ASKED)
        return;
    if (!partition_config(copying->partition)->compacted ||
        client_backend(copying->source->broker)->is_topicfs || copying->gap == GAP_DENIED) {
        copying->empty_answers = 0;
        copying->gap = GAP_UNKNOWN;
        (void)snprintf(copying->trouble, sizeof copying->trouble,
                       "the source sends no records from offset %lld on, although it ends at %lld",
                       (long long)copying->asked.fetch_offset, (long long)copying->source_end);
    } else if (copying->gap == GAP_UNKNOWN) {
        gap_ask(copying);
    } else if (!copying_is_verified(copying)) {
        compare_batches(copying, NULL);
    } else if (misses_admit(copying, copying->source_end, 0)) {
        gap_close(copying);
    }
}
