/* SPDX-License-Identifier: Apache-2.0 */
/* Writes TextStat requests for the batcher, and decides which answers are good enough. */
#include "client/stats.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/ask/backend.h"

enum { ATTEMPT_MIN_MS = 50, SETTLING_WAIT_MS = 2000 };

typedef struct text_stat_response_partition_answer partition_answer;

static struct client_stat *stat_of(const struct batcher_item *item)
{
    return container_of(item, struct client_stat, item);
}

static struct client_stats *stats_of(const struct batcher *batcher)
{
    return container_of(batcher, struct client_stats, batcher);
}

static int64_t elapsed_ms(const struct client_stats *stats)
{
    return executor_monotonic_ms(stats->batcher.broker->executor) - stats->started_ms;
}

static struct client_target target_of(const struct client_stat *stat)
{
    struct client_target target = client_to_leader(stat->topic_id, stat->index);
    target.includes_trash = true;
    return target;
}

/* ---- answers ---- */

static void *copy_of(struct arena *arena, const void *elements, uint32_t count, size_t size)
{
    void *copy = arena_allocate_array(arena, count, size);
    if (copy != NULL && count > 0)
        memcpy(copy, elements, count * size);
    return copy;
}

/* A retry frees the response, so the answer is copied. */
static enum error answer_keep(struct client_stats *stats, struct client_stat *stat,
                              const partition_answer *answer)
{
    struct arena *arena = &stats->arena;
    partition_answer *copy = copy_of(arena, answer, 1, sizeof *answer);
    if (copy == NULL)
        return ERROR_OUT_OF_MEMORY;
    copy->places = copy_of(arena, answer->places, answer->places_count, sizeof *answer->places);
    copy->replicas =
        copy_of(arena, answer->replicas, answer->replicas_count, sizeof *answer->replicas);
    if (copy->places == NULL || copy->replicas == NULL)
        return ERROR_OUT_OF_MEMORY;
    stat->answer = copy;
    return ERROR_NONE;
}

static enum error answer_take(struct client_stats *stats, struct client_stat *stat,
                              const partition_answer *answer)
{
    if (answer == NULL || answer->partition_index != stat->index)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(answer->error_code);
    if (error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_UNKNOWN_TOPIC_ID)
        return ERROR_LEADER_NOT_AVAILABLE; /* The next look-up shows whether it is deleted. */
    if (error != ERROR_NONE)
        return error;
    if (answer->places_count != stats->place_count)
        return ERROR_NETWORK;
    /* A single node settles as soon as its disk has synced. In a cluster it may take replicas that
     * are down. */
    if (answer->unsettled &&
        (stats->must_be_exact || catalog_node_count(stats->batcher.broker->catalog) == 1))
        return ERROR_OFFSET_NOT_AVAILABLE;
    error = answer_keep(stats, stat, answer);
    if (error == ERROR_NONE && answer->unsettled && elapsed_ms(stats) < SETTLING_WAIT_MS)
        return ERROR_OFFSET_NOT_AVAILABLE;
    return error;
}

static enum error stat_read_answer(struct batcher_item *item, const struct client_request *request,
                                   uint32_t position)
{
    const struct text_stat_request *body = request->body;
    const struct text_stat_response *response = request->response;
    struct client_stat *stat = stat_of(item);
    uint32_t at = stat->topic_at;
    (void)position;
    /* The topic of the request's first partition is deleted. The others may still exist. */
    if (request->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        return ERROR_LEADER_NOT_AVAILABLE;
    if (request->error != ERROR_NONE)
        return request->error;
    bool has_topic = response->topics_count == body->topics_count &&
                     response->topics[at].partitions_count == body->topics[at].partitions_count;
    enum error error =
        answer_take(stats_of(item->batcher), stat,
                    has_topic ? &response->topics[at].partitions[stat->partition_at] : NULL);
    struct client_target target = target_of(stat);
    if (error_is_retriable(error))
        client_target_doubt(request->broker, &target, error);
    return error;
}

static enum batcher_verdict stat_conclude(struct batcher_item *item, enum error error)
{
    const struct client_stats *stats = stats_of(item->batcher);
    struct client_stat *stat = stat_of(item);
    bool may_wait = item->node_id >= 0 || stats->must_be_exact || stats->waits_for_leaders;
    stat->error = error;
    stat->is_final = !may_wait || !error_is_retriable(error);
    return stat->is_final ? BATCHER_FINAL : BATCHER_RETRY;
}

static void all_ended(struct batcher *batcher)
{
    struct client_stats *stats = stats_of(batcher);
    for (uint32_t i = 0; i < stats->count; i++) {
        struct client_stat *stat = &stats->each[i];
        if (stat->answer != NULL)
            stat->error = ERROR_NONE;
        else if (batcher->is_cancelled && !stat->is_final)
            stat->error = ERROR_INTERRUPTED;
    }
    stats->done(stats->context);
}

/* ---- requests ---- */

static enum error stat_target(const struct batcher_item *item, struct client_target *ret_target)
{
    *ret_target = target_of(stat_of(item));
    return ERROR_NONE;
}

static enum error response_error(struct client_request *request)
{
    return error_from_kafka(((const struct text_stat_response *)request->response)->error_code);
}

static void options_set(struct client_request *request, const struct client_stat *first)
{
    const struct client_stats *stats = stats_of(first->item.batcher);
    /* With a leader as its target, the request leaves a node that hangs and has lost that role. */
    request->target = target_of(first);
    request->channel = CALL_READ;
    request->waits_for_handler = !stats->limits_own_disk;
    request->error_of = response_error;
    client_request_spare(request);
    int64_t left_ms = stats->batcher.deadline_ms - executor_monotonic_ms(request->broker->executor);
    if (left_ms < request->attempt_ms)
        request->attempt_ms = left_ms < ATTEMPT_MIN_MS ? ATTEMPT_MIN_MS : left_ms;
}

static bool stats_fill(struct client_request *request, struct batcher_item **items, uint32_t count)
{
    const struct client_stats *stats = stats_of(items[0]->batcher);
    struct arena *arena = &request->arena;
    struct text_stat_request *body = request->body;
    struct text_stat_request_topic *topic = NULL;
    struct text_stat_request_partition *partitions =
        arena_allocate_array(arena, count, sizeof *partitions);
    body->topics = arena_allocate_array(arena, count, sizeof *body->topics);
    if (partitions == NULL || body->topics == NULL)
        return false;
    options_set(request, stat_of(items[0]));
    body->with_replicas = stats->with_replicas;
    body->with_log_end = stats->with_log_end;
    body->read_uncommitted = stats->read_uncommitted;
    for (uint32_t i = 0; i < count; i++) {
        struct client_stat *stat = stat_of(items[i]);
        if (topic == NULL || !uuid_equals(&topic->topic_id, &stat->topic_id)) {
            topic = &body->topics[body->topics_count++];
            text_stat_request_topic_init(topic);
            topic->topic_id = stat->topic_id;
            topic->partitions = &partitions[i];
        }
        stat->topic_at = body->topics_count - 1;
        stat->partition_at = topic->partitions_count++;
        text_stat_request_partition_init(&partitions[i]);
        partitions[i].partition_index = stat->index;
        /* The handler changes the places. */
        partitions[i].places =
            copy_of(arena, stat->places, stats->place_count, sizeof *stat->places);
        partitions[i].places_count = stats->place_count;
        if (partitions[i].places == NULL)
            return false;
    }
    return true;
}

static const struct batcher_kind stat_kind = {
    .api_key = API_TEXT_STAT,
    .items_max = 512,
    .attempt_ms = 3000,
    .backoff_first_ms = CLIENT_BACKOFF_FIRST_MS,
    .backoff_max_ms = 200,
    .target_of = stat_target,
    .fill = stats_fill,
    .read_answer = stat_read_answer,
    .conclude = stat_conclude,
};

/* ---- the owner's calls ---- */

enum error client_stats_init(struct client_stats *stats, struct broker *broker, struct slice user,
                             uint32_t count)
{
    *stats = (struct client_stats){.each = memory_allocate_array(count, sizeof *stats->each)};
    batcher_init(&stats->batcher, broker, &stat_kind, all_ended);
    stats->batcher.user = user;
    arena_init(&stats->arena, SIZE_MAX);
    if (stats->each == NULL)
        return ERROR_OUT_OF_MEMORY;
    stats->count = count;
    return ERROR_NONE;
}

void client_stats_start(struct client_stats *stats, int64_t timeout_ms)
{
    stats->started_ms = executor_monotonic_ms(stats->batcher.broker->executor);
    for (uint32_t i = 0; i < stats->count; i++)
        batcher_add(&stats->batcher, &stats->each[i].item);
    batcher_start(&stats->batcher, timeout_ms);
}

void client_stats_cancel(struct client_stats *stats)
{
    batcher_cancel(&stats->batcher);
}

void client_stats_done(struct client_stats *stats)
{
    ASSERT(!stats->batcher.is_running);
    arena_done(&stats->arena);
    memory_free(stats->each);
    stats->each = NULL;
    stats->count = 0;
}

bool client_stat_is_read_up(const struct client_stat *stat)
{
    const partition_answer *answer = stat->answer;
    return answer != NULL && answer->places_count > 0 &&
           answer->places[0].position >= answer->text_end;
}
