/* SPDX-License-Identifier: Apache-2.0 */
/* Builds and sends the next request of a lane. */
#include "base/assertion.h"
#include "partition/prefetch.h"
#include "partition/producer_expiry.h"
#include "partition/stale_producers.h"
#include "replicate/core/fetcher_state.h"

enum {
    NAMED_MAX = 2000, /* Partitions in one request. */

    REGISTRATION_WAIT_MS = 50, /* Between looks whether this node has registered. */
    ARENA_BYTES_MAX = 4 << 20
};

/* ---- building ---- */

struct building {
    struct flight *flight;
    struct replica_fetch_request_replica_partition *named;
    uint32_t count;
};

static struct replica_fetch_request_replica_topic *topic_for(struct building *building,
                                                             const struct uuid *topic_id)
{
    struct replica_fetch_request *body = &building->flight->body;
    if (body->topics_count > 0) {
        struct replica_fetch_request_replica_topic *last = &body->topics[body->topics_count - 1];
        if (uuid_equals(&last->topic_id, topic_id))
            return last;
    }
    struct replica_fetch_request_replica_topic *topic = &body->topics[body->topics_count++];
    replica_fetch_request_replica_topic_init(topic);
    topic->topic_id = *topic_id;
    topic->partitions = &building->named[building->count];
    return topic;
}

static void name(struct building *building, struct fetched *fetched,
                 const struct partition_position *position)
{
    const struct fetchers_config *config = &fetched->fetcher->fetchers->options.config;
    struct replica_fetch_request_replica_topic *topic = topic_for(building, &fetched->key.topic_id);
    struct replica_fetch_request_replica_partition *named = &building->named[building->count++];
    replica_fetch_request_replica_partition_init(named);
    named->partition_index = fetched->key.index;
    named->leader_epoch = fetched->leader_epoch;
    bool ahead = fetched->ahead_offset >= position->end_offset;
    named->fetch_offset = ahead ? fetched->ahead_offset : position->end_offset;
    named->end_offset = position->end_offset;
    named->synced_offset = position->synced_offset;
    named->log_start_offset = position->log_start_offset;
    named->last_fetched_epoch = ahead ? fetched->ahead_epoch : position->last_epoch;
    named->high_watermark = position->high_watermark;
    /* The leader's answer settles these, and an idle leader answers only if it has news. */
    if (partition_may_have_stale_producers(fetched->partition, position->log_start_offset) ||
        partition_wants_purge_limit(fetched->partition))
        named->high_watermark = -1;
    named->high_watermark_awaited =
        position->awaited || position->high_watermark < fetched->looked_offset;
    named->max_bytes = partition_copy_fetch_bytes(fetched->partition, config->fetch_max_bytes);
    named->unsound_offset = fetched->unsound_offset;
    fetched->unsound_offset = -1;
    topic->partitions_count++;
    if (!fetched->awaited || fetched->asked_offset != named->fetch_offset)
        fetched->named_number = building->flight->number;
    fetched->asked_offset = named->fetch_offset;
    fetched->awaited = true;
    fetched->renewed = false;
    fetched->urgency = URGENCY_NONE;
    list_remove(&fetched->link);
}

/* The log is open, or back from a truncation. Or it cannot be opened. */
static void log_awaited(struct log_lookup *lookup)
{
    struct fetched *fetched = container_of(lookup, struct fetched, lookup);
    enum error error = partition_need_log(fetched->partition, lookup);
    log_lookup_end(lookup);
    if (!fetched_may_be_named(fetched))
        return;
    if (error == ERROR_NONE || error == ERROR_PENDING)
        fetched_announce(fetched);
    else
        fetched_fail(fetched, error);
}

static void name_or_wait(struct building *building, struct fetched *fetched)
{
    struct partition_position position;
    log_lookup_end(&fetched->lookup);
    enum error error = partition_position(fetched->partition, &position);
    if (error == ERROR_NONE) {
        name(building, fetched, &position);
    } else if (error == ERROR_PENDING &&
               partition_need_log(fetched->partition, &fetched->lookup) == ERROR_PENDING) {
        list_remove(&fetched->link);
        (void)log_lookup_wait(&fetched->lookup, fetched->fetcher->fetchers->options.executor,
                              log_awaited);
    } else {
        fetched_fail(fetched, error);
    }
}

/* The leader is to begin anew with those whose last answer came to nothing. */
static bool forgotten_fill(struct fetch_lane *lane, struct flight *flight, uint32_t news)
{
    struct replica_fetch_request *body = &flight->body;
    uint32_t count = lane->forgotten_count;
    struct list *behind = lane->news.next;
    for (uint32_t i = 0; i < news; i++, behind = behind->next)
        count += container_of(behind, struct fetched, link)->renewed;
    if (count == 0 || lane->fetcher->session_id == 0)
        return true;
    body->forgotten = arena_allocate_array(&flight->arena, count, sizeof *body->forgotten);
    int32_t *partitions = arena_allocate_array(&flight->arena, count, sizeof *partitions);
    if (body->forgotten == NULL || partitions == NULL)
        return false;
    for (uint32_t i = 0; i < lane->forgotten_count; i++) {
        partitions[i] = lane->forgotten[i].index;
        body->forgotten[i] =
            (struct replica_fetch_request_forgotten_topic){.topic_id = lane->forgotten[i].topic_id,
                                                           .partitions = &partitions[i],
                                                           .partitions_count = 1};
    }
    body->forgotten_count = lane->forgotten_count;
    for (struct list *link = lane->news.next; link != behind; link = link->next) {
        const struct fetched *fetched = container_of(link, struct fetched, link);
        if (!fetched->renewed)
            continue;
        uint32_t at = body->forgotten_count++;
        partitions[at] = fetched->key.index;
        body->forgotten[at] =
            (struct replica_fetch_request_forgotten_topic){.topic_id = fetched->key.topic_id,
                                                           .partitions = &partitions[at],
                                                           .partitions_count = 1};
    }
    return true;
}

/* Counts the partitions for one request, and prefetches them. */
static uint32_t news_count(const struct fetch_lane *lane)
{
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    uint32_t count = 0;
    for (struct list *link = lane->news.next; link != &lane->news && count < NAMED_MAX;
         link = link->next, count++)
        (void)partition_prefetch_add(&group, container_of(link, struct fetched, link)->partition);
    partition_prefetch_finish(&group);
    return count;
}

/* False when out of memory; nothing was taken from the news then. */
static bool build(struct fetch_lane *lane, struct flight *flight)
{
    const struct fetcher *fetcher = lane->fetcher;
    const struct fetchers_options *options = &fetcher->fetchers->options;
    struct replica_fetch_request *body = &flight->body;
    replica_fetch_request_init(body);
    arena_init(&flight->arena, ARENA_BYTES_MAX);
    uint32_t most = news_count(lane);
    struct building building = {.flight = flight};
    if (most > 0) {
        building.named = arena_allocate_array(&flight->arena, most, sizeof *building.named);
        body->topics = arena_allocate_array(&flight->arena, most, sizeof *body->topics);
    }
    bool memory = most == 0 || (building.named != NULL && body->topics != NULL);
    if (!memory || !forgotten_fill(lane, flight, most))
        return false;
    lane->forgotten_count = 0;
    lane->urgency = URGENCY_NONE;
    list_each_safe(struct fetched, fetched, &lane->news, link) {
        if (most-- == 0)
            break;
        if (!throttle_admits(fetched))
            continue;
        name_or_wait(&building, fetched);
    }
    body->node_id = options->node_id;
    body->node_epoch = fetcher->node_epoch;
    body->session_id = fetcher->session_id;
    body->session_epoch = lane->session_epoch;
    body->max_wait_ms = (int32_t)options->config.wait_max_ms;
    body->max_bytes = (int32_t)flight->bytes;
    body->producers_max = (int32_t)partition_producers_max();
    body->checks_purges = fetcher->session_id == 0; /* Else 0.7.0 makes this replica copy anew. */
    body->lane = lane->number;
    body->sequence = fetcher_has_lanes(fetcher) ? (int64_t)flight->number : 0;
    return true;
}

/* ---- sending ---- */

void fetcher_expect_answer(const struct fetcher *fetcher)
{
    const struct fetchers_options *options = &fetcher->fetchers->options;
    if (fetcher->unanswered > 0 && fetcher->by_key.count > 0)
        link_wait_for_answer(options->view, fetcher->node_id, LINK_FETCHES,
                             options->config.wait_max_ms);
}

static void landing_note(struct fetch_lane *lane, const struct call *call)
{
    struct fetcher *fetcher = lane->fetcher;
    const struct fetchers_options *options = &fetcher->fetchers->options;
    fetcher->unanswered--;
    lane->unanswered--;
    if (call->error == ERROR_INTERRUPTED) /* A cancelled call says nothing about the link. */
        return;
    link_wait_note_call(options->view, fetcher->node_id, LINK_FETCHES, call->error == ERROR_NONE);
    if (call->error != ERROR_NONE)
        return;
    atomic_store_explicit(&lane->flows, false, memory_order_relaxed);
    fetcher->answered_ms = lane->waits_since_ms = executor_monotonic_ms(options->executor);
    fetcher_expect_answer(fetcher);
}

static void flight_landed(struct call *call)
{
    struct flight *flight = container_of(call, struct flight, call);
    struct fetcher *fetcher = flight->lane->fetcher;
    const struct replica_fetch_response *response = call->response;
    flight->sent = false;
    landing_note(flight->lane, call);
    bool current = flight->generation == fetcher->generation && !fetcher->fetchers->stopping;
    if (current && call->error != ERROR_NONE) {
        fetch_lane_failed(flight->lane, call->error);
        fetcher_restart(fetcher, true);
    } else if (current && response->error_code != 0) {
        /* An unknown session is begun anew at once; the next refusal waits. */
        enum error error = error_from_kafka(response->error_code);
        fetcher_restart(fetcher,
                        error != ERROR_FETCH_SESSION_ID_NOT_FOUND || fetcher->session_id == 0);
    } else if (current) {
        fetcher->backoff_ms = 0;
        if (fetcher->session_id == 0)
            fetcher->spread.offered = response->lane_max;
        fetcher->session_id = response->session_id;
        flight_take(flight, response);
    }
    flight_early_done(flight);
    if (!flight->landed) {
        call_done(&flight->call);
        arena_done(&flight->arena);
    }
    fetch_lane_wake(flight->lane);
}

static void send(struct fetch_lane *lane, struct flight *flight)
{
    struct fetcher *fetcher = lane->fetcher;
    struct fetchers *fetchers = fetcher->fetchers;
    const struct fetchers_options *options = &fetchers->options;
    flight->number = ++fetcher->last_number;
    if (!build(lane, flight)) {
        arena_done(&flight->arena);
        fetcher_restart(fetcher, true);
        return;
    }
    call_init(&flight->call, options->caller, api_find(API_REPLICA_FETCH), fetcher->node_id,
              CALL_REPLICA, options->config.wait_max_ms + options->config.request_timeout_ms);
    flight->call.lane = (uint32_t)lane->number;
    flight->call.body = &flight->body;
    flight->call.done = flight_landed;
    flight->call.arrived = flight_check_early;
    flight->early_bytes_max = options->config.early_bytes_max;
    flight->generation = fetcher->generation;
    flight->call.flows = &lane->flows;
    flight->sent = true;
    fetcher->unanswered++;
    if (lane->unanswered++ == 0)
        lane->waits_since_ms = executor_monotonic_ms(options->executor);
    fetcher_expect_answer(fetcher);
    lane->session_epoch = lane->session_epoch == INT32_MAX ? 1 : lane->session_epoch + 1;
    call_start(options->executor, &flight->call);
    if (!list_empty(&lane->news))
        fetch_lane_wake(lane);
}

void fetch_lane_consider(struct fetch_lane *lane)
{
    struct fetcher *fetcher = lane->fetcher;
    struct fetchers *fetchers = fetcher->fetchers;
    const struct fetchers_options *options = &fetchers->options;
    if (fetchers->stopping || timer_running(&fetcher->timer))
        return;
    if (fetcher->by_key.count == 0 && lane->forgotten_count == 0)
        return;
    int64_t epoch = options->node_epoch(options->context);
    if (epoch < 0) {
        executor_timer_start(options->executor, &fetcher->timer, REGISTRATION_WAIT_MS);
        return;
    }
    if (epoch != fetcher->node_epoch) {
        fetcher->node_epoch = epoch;
        if (fetcher->session_id != 0)
            fetcher_restart(fetcher, false);
    }
    struct flight *flight = fetch_lane_next_flight(lane);
    if (flight != NULL)
        send(lane, flight);
}
