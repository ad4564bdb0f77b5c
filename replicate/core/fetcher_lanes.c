/* SPDX-License-Identifier: Apache-2.0 */
/* Spreads one leader's partitions over lanes as the load grows. Each lane is a connection, and lane
 * N is received on the thread replica-N (peer/lane_threads.h).
 *
 *   lane 0: begins the session, and has the quiet partitions
 *      '-- a partition brings records, and they are appended --> one of `width` lanes, in turn
 *
 * Lanes follow the load, because each takes a thread and makes the answers of the others smaller.
 * While the disk's budget has a limit, copies get one more lane. Their large answers then delay no
 * partition that is in sync.
 *
 * A failure in any lane ends the session, and all partitions begin in lane 0 again. So does a
 * stall, because the answers in another lane would hide a link that drops large packets. */
#include "replicate/core/fetcher_state.h"

#include "base/array.h"
#include "handle/nodes/replica_session.h"

enum {
    WINDOW_MS = 1000,
    /* Lane 0 shares its thread with the heartbeats, so it is left at this part of a lane's rate. */
    FIRST_LANE_SHARE = 16,
    LANE_APPENDS = 8192, /* So many a second are worth a lane, however small they are. */
    BARRED_MS = 10000
};

/* ---- one lane ---- */

void fetch_lane_wake(struct fetch_lane *lane)
{
    if (list_empty(&lane->task.link) && !lane->fetcher->fetchers->stopping)
        executor_post(lane->fetcher->fetchers->options.executor, &lane->task);
}

static void lane_woken(struct task *task)
{
    fetch_lane_consider(container_of(task, struct fetch_lane, task));
}

struct fetch_lane *fetch_lane_find(struct fetcher *fetcher, int32_t number)
{
    list_each(struct fetch_lane, other, &fetcher->lanes, link)
        if (other->number == number)
            return other;
    struct fetch_lane *lane = memory_new(sizeof *lane);
    lane->fetcher = fetcher;
    lane->number = number;
    lane->task.run = lane_woken;
    list_init(&lane->task.link);
    list_init(&lane->news);
    list_init(&lane->landed);
    for (int i = 0; i < FLIGHTS; i++) {
        lane->flights[i].lane = lane;
        list_init(&lane->flights[i].link);
    }
    codec_context_init(&lane->early_codec);
    codec_context_init(&lane->pool_codec);
    list_push(&fetcher->lanes, &lane->link);
    return lane;
}

/* Without memory the leader goes on telling of it, and its answers find nobody. */
void fetch_lane_forget(struct fetch_lane *lane, const struct partition_key *key)
{
    if (lane->fetcher->session_id == 0)
        return;
    if (!array_room(lane->forgotten, lane->forgotten_capacity, lane->forgotten_count, 1))
        return;
    lane->forgotten[lane->forgotten_count++] = *key;
    fetch_lane_wake(lane);
}

static void lane_cancel(struct fetch_lane *lane)
{
    list_remove(&lane->task.link);
    for (int i = 0; i < FLIGHTS; i++) {
        if (lane->flights[i].sent)
            call_cancel(&lane->flights[i].call);
    }
}

void fetch_lane_failed(struct fetch_lane *lane, enum error error)
{
    struct fetcher *fetcher = lane->fetcher;
    if (lane->number == 0)
        return;
    lane_cancel(fetcher->first); /* The next session would wait for its parked request. */
    /* Lane 0 still works when there is no thread, descriptor or route for a new connection. */
    if (error != ERROR_NETWORK)
        fetcher->spread.barred_until_ms =
            executor_monotonic_ms(fetcher->fetchers->options.executor) + BARRED_MS;
}

/* ---- the spread ---- */

static int32_t lanes_allowed(const struct fetcher *fetcher)
{
    int32_t own = fetcher->fetchers->options.config.lanes_max;
    return own < fetcher->spread.offered ? own : fetcher->spread.offered;
}

static void width_set(struct fetch_spread *spread, int32_t width)
{
    if (width == spread->width)
        return;
    spread->width = width;
    spread->layout++;
    spread->dealt = 0;
}

/* It grows at once, and shrinks after a window with half of the load. */
static int64_t width_for_load(struct fetch_spread *spread, int64_t lane_rate, int64_t now_ms)
{
    int64_t bytes = spread->bytes;
    bool is_over = now_ms - spread->since_ms >= WINDOW_MS;
    if (is_over) {
        spread->bytes = 0;
        spread->since_ms = now_ms;
    }
    if (spread->width == 0 && bytes < lane_rate / FIRST_LANE_SHARE)
        return 0;
    int64_t needed = 1 + bytes / lane_rate;
    return needed > spread->width || (is_over && 2 * needed <= spread->width) ? needed
                                                                              : spread->width;
}

void fetch_lanes_count(struct fetcher *fetcher, size_t bytes)
{
    fetcher->spread.bytes +=
        (int64_t)bytes + fetcher->fetchers->options.config.lane_rate / LANE_APPENDS;
}

void fetch_lanes_fit(struct fetcher *fetcher)
{
    const struct fetchers_options *options = &fetcher->fetchers->options;
    struct fetch_spread *spread = &fetcher->spread;
    int64_t now_ms = executor_monotonic_ms(options->executor);
    int32_t allowed = lanes_allowed(fetcher);
    if (allowed <= 0 || now_ms < spread->barred_until_ms) {
        spread->bytes = 0;
        width_set(spread, 0);
        return;
    }
    int64_t width = width_for_load(spread, options->config.lane_rate, now_ms);
    if (width < options->config.lanes_min)
        width = options->config.lanes_min;
    width_set(spread, width < allowed ? (int32_t)width : allowed);
}

/* NULL: there is none. */
static struct fetch_lane *lane_for_copies(struct fetcher *fetcher)
{
    int32_t allowed = lanes_allowed(fetcher);
    int64_t now_ms = executor_monotonic_ms(fetcher->fetchers->options.executor);
    if (fetcher->session_id == 0 || allowed >= fetcher->spread.offered ||
        allowed >= REPLICA_LANE_MAX || now_ms < fetcher->spread.barred_until_ms)
        return NULL;
    return fetch_lane_find(fetcher, allowed + 1);
}

/* In turn and not by a hash: a leader often has every third partition, and few of them busy. */
struct fetch_lane *fetched_next_lane(struct fetched *fetched)
{
    struct fetcher *fetcher = fetched->fetcher;
    struct fetch_spread *spread = &fetcher->spread;
    int32_t allowed = lanes_allowed(fetcher);
    struct fetch_lane *apart =
        partition_copy_is_limited(fetched->partition) ? lane_for_copies(fetcher) : NULL;
    if (apart != NULL)
        return apart;
    if (spread->width == 0 || allowed <= 0)
        return fetcher->first;
    if (fetched->next_lane == NULL || fetched->layout != spread->layout) {
        uint32_t turn = spread->dealt++ % (uint32_t)spread->width;
        /* Each leader begins at another thread. */
        for (const struct list *link = fetcher->fetchers->list.next; link != &fetcher->link;
             link = link->next)
            turn++;
        fetched->next_lane = fetch_lane_find(fetcher, 1 + (int32_t)(turn % (uint32_t)allowed));
        fetched->layout = spread->layout;
    }
    return fetched->next_lane;
}

/* ---- all lanes of a leader ---- */

void fetch_lanes_reset(struct fetcher *fetcher)
{
    width_set(&fetcher->spread, 0);
    list_each(struct fetch_lane, lane, &fetcher->lanes, link) {
        lane->session_epoch = 0;
        lane->forgotten_count = 0;
        while (lane->number != 0 && !list_empty(&lane->news))
            list_push(&fetcher->first->news, list_take(&lane->news));
    }
}

/* If no lane answers, the leader is busy or the whole link is bad. A copy may be slow. */
static bool has_stalled(const struct fetch_lane *lane, int64_t patience_ms, int64_t now_ms)
{
    const struct fetcher *fetcher = lane->fetcher;
    int64_t due_ms = lane->waits_since_ms + fetcher->fetchers->options.config.wait_max_ms;
    bool is_dealt = lane->number > 0 && lane->number <= lanes_allowed(fetcher);
    if (lane->unanswered == 0 || lane->session_epoch == 0 ||
        fetcher->answered_ms < due_ms + patience_ms / 2 || now_ms < due_ms + patience_ms)
        return false;
    return now_ms >= lane->flowed_ms + patience_ms ||
           (is_dealt && now_ms >= due_ms + 2 * patience_ms);
}

void fetch_lanes_watch(struct fetcher *fetcher, int64_t patience_ms)
{
    const struct fetchers_options *options = &fetcher->fetchers->options;
    int64_t now_ms = executor_monotonic_ms(options->executor);
    bool has_stall = false;
    /* The wait ends with the last partition. A request from before may still block the next one. */
    fetcher_expect_answer(fetcher);
    list_each(struct fetch_lane, lane, &fetcher->lanes, link) {
        if (atomic_exchange(&lane->flows, false)) {
            lane->flowed_ms = now_ms;
            link_wait_note_flow(options->view, fetcher->node_id);
        }
        has_stall |= patience_ms > 0 && has_stalled(lane, patience_ms, now_ms);
    }
    if (!has_stall)
        return;
    fetcher->spread.barred_until_ms = now_ms + BARRED_MS;
    fetch_lanes_stop(fetcher);
    fetcher_restart(fetcher, false);
}

void fetch_lanes_stop(struct fetcher *fetcher)
{
    list_each(struct fetch_lane, lane, &fetcher->lanes, link)
        lane_cancel(lane);
}

bool fetch_lanes_idle(const struct fetcher *fetcher)
{
    list_each(const struct fetch_lane, lane, &fetcher->lanes, link) {
        for (int i = 0; i < FLIGHTS; i++) {
            if (lane->flights[i].sent || lane->flights[i].landed)
                return false;
        }
    }
    return true;
}

void fetch_lanes_free(struct fetcher *fetcher)
{
    list_each_safe(struct fetch_lane, lane, &fetcher->lanes, link) {
        codec_context_done(&lane->early_codec);
        codec_context_done(&lane->pool_codec);
        memory_free(lane->forgotten);
        memory_free(lane);
    }
}
