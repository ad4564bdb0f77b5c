/* SPDX-License-Identifier: Apache-2.0 */
/* The translation of Fetch.
 *
 * A Fetch on a lane waits at the broker, and names its topics both ways. Any other is for one
 * partition, and must not hold up its shared connection:
 *
 *   Fetch without a wait --empty--> watch --woken--> Fetch again
 *                                     '--the client's wait is over--> an empty response */
#include "base/assertion.h"
#include "foreign/cluster.h"
#include "foreign/fetched.h"
#include "foreign/watch.h"

enum { IDLE_WAKE_MS = 100 }; /* The pause after a watch was woken for nothing. */

struct fetching {
    struct exchange *exchange;
    struct fetch_one fetch;
    struct foreign_watch watch;
    int64_t until_ms; /* Monotonic: the end of the client's wait. */
    bool was_woken;
    struct timer timer;
};

static int64_t wait_left_ms(const struct fetching *fetching)
{
    return fetching->until_ms - cluster_now_ms(fetching->exchange->cluster);
}

static void fetch_answered(struct exchange *exchange, struct call *sent);

static void fetch_send(struct fetching *fetching)
{
    fetching->fetch.body.max_wait_ms = 0;
    fetch_one_send(fetching->exchange, &fetching->fetch, fetching->watch.offset, fetch_answered);
}

static void pause_over(struct timer *timer)
{
    fetch_send(container_of(timer, struct fetching, timer));
}

static void timer_set(struct fetching *fetching, int64_t delay_ms, void (*fire)(struct timer *))
{
    fetching->timer.fire = fire;
    executor_timer_start(fetching->exchange->broker->executor, &fetching->timer, delay_ms);
}

/* The ends are those of a partition that has nothing behind the offset. */
static void answer_without_records(struct fetching *fetching, enum error error)
{
    struct exchange *exchange = fetching->exchange;
    struct fetch_response *response = exchange_response(exchange, NULL);
    struct {
        struct fetch_response_fetchable_topic_response topic;
        struct fetch_response_partition_data data;
    } *parts = arena_new(&exchange->asked->arena, sizeof *parts);
    fetch_response_fetchable_topic_response_init(&parts->topic);
    fetch_response_partition_data_init(&parts->data);
    parts->data.partition_index = fetching->watch.partition;
    parts->data.error_code = error_to_kafka(error);
    parts->data.high_watermark = parts->data.last_stable_offset = fetching->watch.offset;
    parts->topic.topic_id = fetching->watch.topic_id;
    parts->topic.partitions = &parts->data;
    parts->topic.partitions_count = 1;
    response->responses = &parts->topic;
    response->responses_count = 1;
    exchange_end(exchange, ERROR_NONE);
}

static void wait_over(struct timer *timer)
{
    answer_without_records(container_of(timer, struct fetching, timer), ERROR_NONE);
}

static void watch_woken(struct foreign_watch *watch)
{
    struct fetching *fetching = container_of(watch, struct fetching, watch);
    timer_set(fetching, fetching->was_woken ? IDLE_WAKE_MS : 0, pause_over);
    fetching->was_woken = true;
}

static void fetch_wait(struct fetching *fetching)
{
    enum error error = watches_add(fetching->exchange->cluster->watches, &fetching->watch);
    if (error == ERROR_NONE)
        timer_set(fetching, wait_left_ms(fetching), wait_over);
    else
        exchange_end(fetching->exchange, error);
}

static void fetch_answered(struct exchange *exchange, struct call *sent)
{
    struct fetching *fetching = exchange->state;
    const struct fetch_response *response = sent->response;
    const struct fetch_response_partition_data *data;
    enum error error = fetch_one_data(sent, &data);
    bool is_throttled = response->responses_count == 0 && response->throttle_time_ms > 0;
    if (is_throttled && response->error_code == 0) /* The broker reads nothing for so long. */
        timer_set(fetching, response->throttle_time_ms, pause_over);
    else if (error != ERROR_NONE)
        answer_without_records(fetching, error);
    else if (fetch_one_lacks_records(&fetching->fetch, data) &&
             fetch_one_insist(exchange, &fetching->fetch, fetch_answered))
        return;
    else if (data->records.data.size > 0 || wait_left_ms(fetching) <= 0)
        exchange_pass(exchange, sent);
    else
        fetch_wait(fetching);
}

static void fetch_start(struct exchange *exchange)
{
    const struct fetch_request *body = exchange->asked->body;
    if (exchange->lane != 0) {
        int16_t version = fetch_version(exchange);
        if (version > exchange->asked->version)
            version = exchange_version(exchange, API_FETCH, exchange->asked->version);
        exchange_send(exchange, API_FETCH, version, body, exchange_pass);
        return;
    }
    ASSERT(body->topics_count == 1 && body->topics[0].partitions_count == 1);
    const struct fetch_request_fetch_partition *asked = &body->topics[0].partitions[0];
    struct fetching *fetching = exchange->state = arena_new(&exchange->arena, sizeof *fetching);
    const struct catalog_topic *topic =
        catalog_topic_find_id(exchange->broker->catalog, &body->topics[0].topic_id);
    struct slice name = arena_copy(&exchange->arena, slice_of(topic == NULL ? "" : topic->name));
    if (slice_is_null(name)) {
        exchange->state = NULL;
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        return;
    }
    fetching->exchange = exchange;
    fetching->until_ms = cluster_now_ms(exchange->cluster) + body->max_wait_ms;
    fetching->watch = (struct foreign_watch){.topic_id = body->topics[0].topic_id,
                                             .partition = asked->partition,
                                             .offset = asked->fetch_offset,
                                             .read_uncommitted = body->isolation_level == 0,
                                             .woken = watch_woken};
    fetch_one_init(&fetching->fetch, fetching->watch.topic_id, name, asked->partition,
                   asked->partition_max_bytes, fetching->watch.read_uncommitted);
    fetching->fetch.epoch_max = asked->current_leader_epoch;
    if (topic == NULL)
        answer_without_records(fetching, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    else if (body->max_wait_ms > 0 &&
             watches_know_end(exchange->cluster->watches, &fetching->watch))
        fetch_wait(fetching);
    else
        fetch_send(fetching);
}

static void fetch_ended(struct exchange *exchange)
{
    struct fetching *fetching = exchange->state;
    if (fetching == NULL)
        return;
    executor_timer_stop(exchange->broker->executor, &fetching->timer);
    watches_remove(&fetching->watch);
}

const struct translation fetch_translations[] = {
    {.key = API_FETCH, .start = fetch_start, .ended = fetch_ended},
    /* Before version 3 it needs a right that only brokers have. */
    {.key = API_OFFSET_FOR_LEADER_EPOCH, .version_min = 3},
    TRANSLATIONS_END,
};
