/* SPDX-License-Identifier: Apache-2.0 */
/* A partition's extent as its leader has told it, and the wait until it grows. */
#include "fs/sources/leader.h"

#include "base/backoff.h"
#include "catalog/restoring.h"

enum {
    DELAY_MS_MIN = 5,
    DELAY_MS_MAX = 50,
    SLOW_LINK_DELAY_MS_MAX = 1000,
    WATCH_MS = 1000, /* A node's reader asks this often, and so notices a leader that is away. */
};

static const struct remote_partition *known_of(const struct source *source)
{
    return remote_find(source->tree, &source->topic_id, source->index);
}

struct source_extent leader_extent(const struct source *source)
{
    const struct remote_partition *known = known_of(source);
    if (known == NULL)
        return (struct source_extent){.offsets.leader_epoch = -1};
    return (struct source_extent){
        .state = known->epoch < 0 ? EXTENT_REMEMBERED : EXTENT_KNOWN,
        .text_start = known->text_start,
        .text_end = known->text_end,
        .end_offset = known->anchor_offset,
        .offsets = {.log_start_offset = known->log_start_offset,
                    .high_watermark = known->high_watermark,
                    .last_stable_offset = known->last_stable_offset,
                    .log_end_offset = known->log_end_offset,
                    .leader_epoch = known->epoch},
    };
}

int64_t leader_figure(const struct source *source, enum source_figure figure)
{
    const struct remote_partition *known = known_of(source);
    if (known == NULL || figure == FIGURE_END_OFFSET || figure == FIGURE_DISK_START_OFFSET ||
        figure == FIGURE_CLEANED_OFFSET)
        return -1;
    if (figure == FIGURE_COMPACTED_TO)
        return known->compacted_to;
    return figure == FIGURE_DISK_BYTES ? known->log_size_bytes : known->max_timestamp;
}

/* If this node is the leader, its replica can be read in a moment. */
bool leader_is_settled(const struct source *source)
{
    struct catalog_partition partition;
    const struct broker *broker = source->tree->broker;
    if (!source_assignment(source, &partition) || partition.leader != broker->node_id ||
        catalog_is_restoring(broker->catalog, &source->topic_id, source->index))
        return true;
    return source->measuring == NULL && sources_are_past_settling(source->tree);
}

static void find_answered(struct remote_look *look)
{
    struct source_find *find = container_of(look, struct source_find, look);
    const struct remote_partition *known = known_of(find->source);
    if (look->error != ERROR_NONE && find->source->replica != NULL) {
        source_find_attempt(find);
        return;
    }
    if (look->error == ERROR_NONE && known != NULL && known->settling_until_ms != 0 &&
        !source_find_bears_lag(find, NEW_LEADER_REASON))
        return;
    memcpy(find->places, look->places, sizeof find->places);
    find->is_in_doubt = false;
    find->error = look->error;
    find->only_opens = true; /* A replica may have come meanwhile. */
    source_find_attempt(find);
}

void leader_find(struct source_find *find)
{
    const struct source *source = find->source;
    if (!find->only_opens && !source_find_settle(find))
        return;
    if (find->only_opens ||
        (find->place_count == 0 && find->lag_delay_ms == 0 &&
         (find->allowed_lag == LAG_ANY || source_end_is_proved(source)) &&
         remote_is_fresh(source->tree, &source->topic_id, source->index, find->age_ms))) {
        source_find_finish(find, ERROR_NONE);
        return;
    }
    int64_t left_ms = find->deadline_ms - sources_now_ms(source->tree);
    find->look = (struct remote_look){.topic_id = source->topic_id,
                                      .index = source->index,
                                      .place_count = find->place_count,
                                      .source = find->source,
                                      .timeout_ms = left_ms > 0 ? left_ms : 0,
                                      .done = find_answered};
    memcpy(find->look.places, find->places, sizeof find->places);
    remote_look_start(source->tree, &find->look);
}

/* ---- waiting ---- */

static void watch_woken(struct foreign_watch *watch)
{
    struct source_wait *wait = container_of(watch, struct source_wait, watch.wanted);
    wait->was_woken = true;
    source_wait_finish(wait, watch->end_offset);
}

static void pause_over(struct timer *timer)
{
    watch_woken(&container_of(timer, struct source_wait, timer)->watch.wanted);
}

static void pause_start(struct source_wait *wait, void (*fire)(struct timer *))
{
    int64_t most_ms = tree_can(wait->tree)->has_fast_link ? DELAY_MS_MAX : SLOW_LINK_DELAY_MS_MAX;
    wait->delay_ms = backoff_next(wait->delay_ms, DELAY_MS_MIN, most_ms);
    wait->timer.fire = fire;
    executor_timer_start(tree_executor(wait->tree), &wait->timer, wait->delay_ms);
}

static void watch_begin(struct timer *timer)
{
    struct source_wait *wait = container_of(timer, struct source_wait, timer);
    wait->watched_ms = sources_now_ms(wait->tree);
    if (leader_watch_start(wait->tree, &wait->watch, WATCH_MS) != ERROR_NONE)
        pause_start(wait, pause_over);
}

static void wait_stop(struct source_wait *wait)
{
    executor_timer_stop(tree_executor(wait->tree), &wait->timer);
    leader_watch_stop(wait->tree, &wait->watch);
}

/* A watch may wake its owner for nothing, again and again. So the next one at the same offset
 * begins later and later, unless the last one has lasted. */
void leader_wait(struct source_wait *wait, struct source *source, int64_t offset)
{
    /* Markers and aborted records lie before the end that woke it. A node looks again in any case,
     * so it needs no proof that this end still holds. */
    if (wait->was_woken && !tree_can(wait->tree)->has_watches && offset < wait->end_offset)
        offset = wait->end_offset;
    bool is_repeated = wait->was_woken && offset == wait->watch.wanted.offset &&
                       sources_now_ms(wait->tree) - wait->watched_ms < WATCH_MS / 2;
    wait->watch = (struct leader_watch){.wanted = {.topic_id = source->topic_id,
                                                   .partition = source->index,
                                                   .offset = offset,
                                                   .woken = watch_woken}};
    wait->stop = wait_stop;
    wait->was_woken = false;
    if (is_repeated) {
        pause_start(wait, watch_begin);
    } else {
        wait->delay_ms = 0;
        watch_begin(&wait->timer);
    }
}
