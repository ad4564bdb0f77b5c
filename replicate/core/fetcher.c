/* SPDX-License-Identifier: Apache-2.0 */
/* Fetchers come and go with what the partitions follow; sessions begin anew when something went
 * wrong. */
#include "replicate/core/fetcher_state.h"

#include "base/assertion.h"
#include "base/backoff.h"
#include "base/report.h"

#include <stdio.h>

/* ---- one partition ---- */

static void fetched_free(struct fetched *fetched)
{
    executor_timer_stop(fetched->fetcher->fetchers->options.executor, &fetched->timer);
    list_remove(&fetched->link);
    partition_news_remove(&fetched->news);
    partition_unref(fetched->partition);
    memory_free(fetched);
}

bool fetched_release(struct fetched *fetched)
{
    if (!fetched->gone)
        return false;
    /* What is on the pool ends first. */
    if (fetched->parts == 0 && fetched->state != FETCHED_TRUNCATING)
        fetched_free(fetched);
    return true;
}

bool fetched_may_be_named(const struct fetched *fetched)
{
    return fetched->state == FETCHED_FETCHING ||
           (fetched->state == FETCHED_CHECKING && fetched->ahead_offset >= 0);
}

bool fetched_vote_can_wait(const struct fetched *fetched, int64_t vote)
{
    return fetched->awaited && vote < fetched->leader_high_watermark;
}

void fetched_announce(struct fetched *fetched)
{
    ASSERT(!fetched->gone);
    ASSERT(fetched_may_be_named(fetched));
    list_remove(&fetched->link);
    list_push(&fetched->lane->news, &fetched->link);
    fetch_lane_urge(fetched->lane, fetched->urgency);
}

static void fetched_retry(struct timer *timer)
{
    struct fetched *fetched = container_of(timer, struct fetched, timer);
    /* Parts that are of no use any more end first. */
    fetched->state = fetched->parts > 0 ? FETCHED_CHECKING : FETCHED_FETCHING;
    if (fetched->parts == 0)
        fetched_announce(fetched);
}

static void report_failure(const struct fetched *fetched, enum error error)
{
    const struct fetchers *fetchers = fetched->fetcher->fetchers;
    struct partition_reporter *reporter = fetchers->options.reporter;
    char detail[300];
    if (reporter == NULL)
        return;
    (void)snprintf(detail, sizeof detail,
                   "leader=%d leader_epoch=%d error=\"%s\" lost=nothing retry_ms=%lld",
                   (int)fetched->fetcher->node_id, (int)fetched->leader_epoch, error_text(error),
                   (long long)fetched->backoff_ms);
    reporter->report(reporter, REPORT_WARNING, "replica_fetch_failed",
                     partition_topic(fetched->partition), partition_index(fetched->partition),
                     detail);
}

/* A partition whose leader moved is at odds with it for a moment; only what lasts is reported. Of a
 * disk its own node has told. */
static bool worth_reporting(const struct fetched *fetched, enum error error)
{
    const struct fetchers_config *config = &fetched->fetcher->fetchers->options.config;
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_UNSUPPORTED_FOR_MESSAGE_FORMAT ||
           (error != ERROR_STORAGE && !error_is_shortage(error) &&
            fetched->backoff_ms == config->backoff_max_ms);
}

void fetched_fail(struct fetched *fetched, enum error error)
{
    struct fetchers *fetchers = fetched->fetcher->fetchers;
    const struct fetchers_config *config = &fetchers->options.config;
    ASSERT(!fetched->gone);
    ASSERT(fetched->state != FETCHED_FAILED);
    int64_t before_ms = fetched->backoff_ms;
    fetched->backoff_ms = backoff_next(before_ms, config->backoff_min_ms, config->backoff_max_ms);
    if (fetched->backoff_ms != before_ms && worth_reporting(fetched, error))
        report_failure(fetched, error);
    if (error == ERROR_FENCED_LEADER_EPOCH)
        link_note_outdated(fetchers->options.view, fetched->fetcher->node_id);
    fetched->state = FETCHED_FAILED;
    fetched->renewed = true;
    fetched->awaited = false;
    fetched->ahead_offset = -1;
    fetched->life++;
    list_remove(&fetched->link);
    executor_timer_start(
        fetchers->options.executor, &fetched->timer,
        backoff_jitter(fetched->backoff_ms, executor_random(fetchers->options.executor)));
}

void fetched_succeed(struct fetched *fetched)
{
    fetched->backoff_ms = 0;
}

struct fetched *fetched_find(struct fetcher *fetcher, const struct partition_key *key)
{
    struct partition_key *found = partition_map_find(&fetcher->by_key, key);
    return found == NULL ? NULL : container_of(found, struct fetched, key);
}

/* The leader is asked at once, and once for all who look before more has come. */
static void fetched_looked(struct fetched *fetched)
{
    struct partition_position position;
    if (partition_position(fetched->partition, &position) != ERROR_NONE ||
        position.end_offset <= fetched->looked_offset)
        return;
    fetched->looked_offset = position.end_offset;
    if (fetched_may_be_named(fetched) && fetched->awaited && list_empty(&fetched->link))
        fetched_announce(fetched);
}

/* A sync ended: a new vote. Or records were deleted here, too, or somebody looks at them, or the
 * cleaner asks for its limit. */
static void fetched_news(struct partition_news *news, unsigned kinds)
{
    struct fetched *fetched = container_of(news, struct fetched, news);
    if ((kinds & PARTITION_NEWS_AWAITED) != 0)
        fetched_looked(fetched);
    throttle_note_written(fetched);
    bool votes = (kinds & PARTITION_NEWS_SYNCED) != 0 &&
                 partition_config(fetched->partition)->durability == PARTITION_FSYNC;
    bool start = (kinds & PARTITION_NEWS_START) != 0;
    if (!votes && !start && !partition_wants_purge_limit(fetched->partition))
        return;
    struct partition_position position;
    if (votes && partition_position(fetched->partition, &position) == ERROR_NONE) {
        if (!start && fetched_vote_can_wait(fetched, position.synced_offset))
            return;
        fetched_urge(fetched, URGENCY_VOTE, position.synced_offset);
    }
    if (fetched_may_be_named(fetched) && fetched->awaited && list_empty(&fetched->link))
        fetched_announce(fetched);
}

/* ---- one leader node ---- */

static void fetcher_rested(struct timer *timer)
{
    struct fetcher *fetcher = container_of(timer, struct fetcher, timer);
    list_each(struct fetch_lane, lane, &fetcher->lanes, link)
        fetch_lane_consider(lane);
}

void fetcher_restart(struct fetcher *fetcher, bool pause)
{
    struct fetchers *fetchers = fetcher->fetchers;
    const struct fetchers_config *config = &fetchers->options.config;
    fetcher->generation++;
    fetcher->session_id = 0;
    fetch_lanes_reset(fetcher);
    list_each(struct fetched, fetched, &fetcher->all, all_link) {
        fetched->lane = fetcher->first;
        fetched->awaited = false;
        fetched->renewed = false;
        if (fetched->ahead_offset >= 0) /* The new session knows nothing of what is ahead. */
            list_remove(&fetched->link);
        fetched->ahead_offset = -1;
        if (fetched->state == FETCHED_FETCHING && list_empty(&fetched->link))
            list_push(&fetcher->first->news, &fetched->link);
    }
    if (!pause) {
        fetch_lane_wake(fetcher->first);
        return;
    }
    fetcher->backoff_ms =
        backoff_next(fetcher->backoff_ms, config->backoff_min_ms, config->backoff_max_ms);
    executor_timer_start(
        fetchers->options.executor, &fetcher->timer,
        backoff_jitter(fetcher->backoff_ms, executor_random(fetchers->options.executor)));
}

static struct fetcher *fetcher_find(struct fetchers *fetchers, int32_t node_id)
{
    list_each(struct fetcher, fetcher, &fetchers->list, link)
        if (fetcher->node_id == node_id)
            return fetcher;
    return NULL;
}

static struct fetcher *fetcher_make(struct fetchers *fetchers, int32_t node_id)
{
    struct fetcher *fetcher = memory_new(sizeof *fetcher);
    fetcher->fetchers = fetchers;
    fetcher->node_id = node_id;
    fetcher->node_epoch = -1;
    fetcher->timer.fire = fetcher_rested;
    list_init(&fetcher->all);
    list_init(&fetcher->held);
    list_init(&fetcher->lanes);
    fetcher->first = fetch_lane_find(fetcher, 0);
    list_push(&fetchers->list, &fetcher->link);
    return fetcher;
}

static void fetcher_free(struct fetcher *fetcher)
{
    ASSERT(fetcher->by_key.count == 0);
    list_remove(&fetcher->link);
    fetch_lanes_free(fetcher);
    memory_free(fetcher);
}

/* ---- the feed ---- */

static bool fetched_add(struct fetcher *fetcher, struct partition *partition, int32_t leader_epoch)
{
    struct fetched *fetched = memory_new(sizeof *fetched);
    fetched->key.topic_id = partition_topic_id(partition);
    fetched->key.index = partition_index(partition);
    if (!partition_map_add(&fetcher->by_key, &fetched->key)) {
        memory_free(fetched);
        return false;
    }
    list_push(&fetcher->all, &fetched->all_link);
    fetched->fetcher = fetcher;
    fetched->lane = fetcher->first;
    /* If it was removed while it moved, the leader may still have it in lane 0. */
    fetched->renewed = fetcher_has_lanes(fetcher);
    fetched->leader_epoch = leader_epoch;
    fetched->ahead_offset = -1;
    fetched->unsound_offset = -1;
    fetched->partition = partition_ref(partition);
    fetched->timer.fire = fetched_retry;
    fetched->news.changed = fetched_news;
    list_init(&fetched->link);
    list_init(&fetched->news.link);
    partition_news_add(partition, &fetched->news);
    throttle_choose(fetched);
    fetched_announce(fetched);
    return true;
}

static enum error follow(struct partition_feed *feed, struct partition *partition, int32_t leader,
                         int32_t leader_epoch)
{
    struct fetchers *fetchers = container_of(feed, struct fetchers, feed);
    ASSERT(leader != fetchers->options.node_id);
    struct fetcher *fetcher = fetcher_find(fetchers, leader);
    if (fetcher == NULL)
        fetcher = fetcher_make(fetchers, leader);
    return fetched_add(fetcher, partition, leader_epoch) ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static void fetched_remove(struct fetched *fetched)
{
    struct fetcher *fetcher = fetched->fetcher;
    partition_map_remove(&fetcher->by_key, &fetched->key);
    list_remove(&fetched->all_link);
    if (fetcher->by_key.count == 0)
        link_wait_end_answer(fetcher->fetchers->options.view, fetcher->node_id);
    fetch_lane_forget(fetched->lane, &fetched->key);
    fetched->gone = true;
    log_lookup_end(&fetched->lookup);
    fetched->awaited = false; /* Its news are of no use. */
    fetched->ahead_offset = -1;
    list_remove(&fetched->link);
    executor_timer_stop(fetcher->fetchers->options.executor, &fetched->timer);
    (void)fetched_release(fetched);
}

static void unfollow(struct partition_feed *feed, struct partition *partition)
{
    struct fetchers *fetchers = container_of(feed, struct fetchers, feed);
    struct partition_key key = {.topic_id = partition_topic_id(partition),
                                .index = partition_index(partition)};
    list_each(struct fetcher, other, &fetchers->list, link) {
        struct fetched *fetched = fetched_find(other, &key);
        if (fetched != NULL && fetched->partition == partition) {
            fetched_remove(fetched);
            return;
        }
    }
}

/* ---- all of them ---- */

enum error fetchers_new(const struct fetchers_options *options, struct fetchers **ret_fetchers)
{
    struct fetchers *fetchers = memory_new(sizeof *fetchers);
    fetchers->options = *options;
    fetchers->feed = (struct partition_feed){.follow = follow, .unfollow = unfollow};
    list_init(&fetchers->list);
    throttle_init(fetchers);
    repair_calls_init(fetchers);
    if (partition_table_feed(options->partitions, &fetchers->feed) != ERROR_NONE) {
        fetchers_stop(fetchers);
        fetchers_free(fetchers);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_fetchers = fetchers;
    return ERROR_NONE;
}

void fetchers_configure(struct fetchers *fetchers, const struct fetchers_config *config)
{
    fetchers->options.config = *config;
    fetchers->settings++;
    throttle_stop(fetchers);
    throttle_release(fetchers);
}

void fetchers_watch(struct fetchers *fetchers, int64_t patience_ms)
{
    if (fetchers->stopping)
        return;
    list_each(struct fetcher, other, &fetchers->list, link)
        fetch_lanes_watch(other, patience_ms);
}

void fetchers_stop(struct fetchers *fetchers)
{
    if (fetchers == NULL || fetchers->stopping)
        return;
    fetchers->stopping = true;
    repair_calls_stop(fetchers);
    (void)partition_table_feed(fetchers->options.partitions, NULL);
    throttle_stop(fetchers);
    list_each(struct fetcher, fetcher, &fetchers->list, link) {
        ASSERT(fetcher->by_key.count == 0);
        executor_timer_stop(fetchers->options.executor, &fetcher->timer);
        fetch_lanes_stop(fetcher);
    }
}

bool fetchers_idle(const struct fetchers *fetchers)
{
    ASSERT(fetchers->stopping);
    if (fetchers->truncations > 0 || !list_empty(&fetchers->repair_calls))
        return false;
    list_each(struct fetcher, other, &fetchers->list, link)
        if (!fetch_lanes_idle(other))
            return false;
    return true;
}

void fetchers_free(struct fetchers *fetchers)
{
    if (fetchers == NULL)
        return;
    ASSERT(fetchers_idle(fetchers));
    while (!list_empty(&fetchers->list))
        fetcher_free(container_of(fetchers->list.next, struct fetcher, link));
    memory_free(fetchers);
}
