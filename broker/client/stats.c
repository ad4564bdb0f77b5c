/* SPDX-License-Identifier: Apache-2.0 */
/* Groups partitions by leader. A request is retried while its partitions keep that leader. */
#include "client/stats.h"

#include "base/memory.h"
#include "handle/ask/backend.h"

enum { BATCH_PARTITIONS_MAX = 512, ATTEMPT_MS = 3000, SETTLING_WAIT_MS = 2000 };
enum { TURN_PARTITIONS = 3 * BATCH_PARTITIONS_MAX };

typedef struct text_stat_response_partition_answer partition_answer;

/* The partitions of one request that have no final result yet, in the order of its body. */
struct batch {
    struct client_stats *stats;
    int32_t leader;
    uint32_t count;
    struct client_stat **each;
    struct text_stat_request_partition *partitions;
    struct text_stat_request_place (*places)[CLIENT_PLACES_MAX]; /* The handler changes them. */
};

static int64_t elapsed_ms(const struct client_stats *stats)
{
    return executor_monotonic_ms(stats->gather.broker->executor) - stats->started_ms;
}

static struct client_target target_of(const struct client_stat *stat)
{
    struct client_target target = client_to_leader(stat->topic_id, stat->index);
    target.includes_trash = true;
    return target;
}

static enum error leader_find(const struct client_stats *stats, struct client_stat *stat)
{
    struct client_route route;
    struct client_target target = target_of(stat);
    enum error error = client_target_find(stats->gather.broker, &target, &route);
    stat->leader = route.node_id;
    return error;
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
        (stats->must_be_exact || catalog_node_count(stats->gather.broker->catalog) == 1))
        return ERROR_OFFSET_NOT_AVAILABLE;
    error = answer_keep(stats, stat, answer);
    if (error == ERROR_NONE && answer->unsettled && elapsed_ms(stats) < SETTLING_WAIT_MS)
        return ERROR_OFFSET_NOT_AVAILABLE;
    return error;
}

/* Takes the answers, and leaves in the batch those partitions that are worth a retry. */
static enum error batch_error(struct client_request *request)
{
    struct batch *batch = request->context;
    const struct text_stat_request *body = request->body;
    const struct text_stat_response *response = request->response;
    uint32_t at = 0;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    batch->count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        uint32_t count = body->topics[i].partitions_count;
        bool has_topic = response->topics_count == body->topics_count &&
                         response->topics[i].partitions_count == count;
        for (uint32_t k = 0; k < count; k++) {
            struct client_stat *stat = batch->each[at++];
            stat->error = answer_take(batch->stats, stat,
                                      has_topic ? &response->topics[i].partitions[k] : NULL);
            if (error_is_retriable(stat->error))
                batch->each[batch->count++] = stat;
            else
                stat->state = CLIENT_STAT_FINAL;
        }
    }
    return batch->count == 0 ? ERROR_NONE : batch->each[0]->error;
}

/* ---- requests ---- */

static bool batch_has_moved(struct batch *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        if (leader_find(batch->stats, batch->each[i]) == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
            batch->each[i]->leader != batch->leader)
            return true;
    }
    return false;
}

static bool batch_should_retry(struct client_request *request, enum error error)
{
    struct batch *batch = request->context;
    request->target = target_of(batch->each[0]);
    return error_is_retriable(error) && !batch_has_moved(batch);
}

static enum error batch_prepare(struct client_request *request, int32_t wait_ms)
{
    struct batch *batch = request->context;
    struct text_stat_request *body = request->body;
    struct text_stat_request_topic *topic = NULL;
    (void)wait_ms;
    if (request->route.node_id != batch->leader)
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    body->topics_count = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct client_stat *stat = batch->each[i];
        if (topic == NULL || !uuid_equals(&topic->topic_id, &stat->topic_id)) {
            topic = &body->topics[body->topics_count++];
            text_stat_request_topic_init(topic);
            topic->topic_id = stat->topic_id;
            topic->partitions = &batch->partitions[i];
        }
        topic->partitions_count++;
        text_stat_request_partition_init(&batch->partitions[i]);
        batch->partitions[i].partition_index = stat->index;
        memcpy(batch->places[i], stat->places, sizeof stat->places);
        batch->partitions[i].places = batch->places[i];
        batch->partitions[i].places_count = batch->stats->place_count;
    }
    return ERROR_NONE;
}

/* NULL: out of memory. */
static struct client_request *batch_new(struct client_stats *stats, uint32_t room)
{
    struct client_request *request = client_gather_add(&stats->gather, API_TEXT_STAT, 0);
    struct batch *batch = request == NULL ? NULL : arena_allocate(&request->arena, sizeof *batch);
    if (batch == NULL)
        return NULL;
    struct text_stat_request *body = request->body;
    batch->stats = stats;
    batch->each = arena_allocate_array(&request->arena, room, sizeof(struct client_stat *));
    batch->partitions = arena_allocate_array(&request->arena, room, sizeof *batch->partitions);
    batch->places = arena_allocate_array(&request->arena, room, sizeof *batch->places);
    body->topics = arena_allocate_array(&request->arena, room, sizeof *body->topics);
    body->with_replicas = stats->with_replicas;
    body->with_log_end = stats->with_log_end;
    body->read_uncommitted = stats->read_uncommitted;
    request->context = batch;
    request->channel = CALL_READ;
    request->attempt_ms = ATTEMPT_MS;
    client_request_spare(request);
    request->waits_for_handler = !stats->limits_own_disk;
    request->prepare = batch_prepare;
    request->error_of = batch_error;
    request->should_retry = batch_should_retry;
    bool is_whole = batch->each != NULL && batch->partitions != NULL && batch->places != NULL &&
                    body->topics != NULL;
    return is_whole ? request : NULL;
}

/* Sends the open partitions from `first` to `end` that have the same leader. */
static void batch_send(struct client_stats *stats, uint32_t first, uint32_t end)
{
    struct client_stat *head = &stats->each[first];
    uint32_t room = end - first;
    if (room > BATCH_PARTITIONS_MAX)
        room = BATCH_PARTITIONS_MAX;
    struct client_request *request = batch_new(stats, room);
    if (request == NULL) {
        head->error = ERROR_OUT_OF_MEMORY;
        head->state = CLIENT_STAT_FINAL;
        return;
    }
    struct batch *batch = request->context;
    batch->leader = head->leader;
    for (uint32_t i = first; i < end && batch->count < room; i++) {
        if (stats->each[i].state != CLIENT_STAT_OPEN || stats->each[i].leader != batch->leader)
            continue;
        stats->each[i].state = CLIENT_STAT_SENT;
        batch->each[batch->count++] = &stats->each[i];
    }
    request->target = target_of(head);
    client_gather_send(request, stats->timeout_ms - elapsed_ms(stats));
}

/* In turns, because this node answers for its own partitions in the same stay. */
static void open_ones_send(struct client_stats *stats)
{
    struct executor *executor = stats->gather.broker->executor;
    uint32_t first = stats->next;
    for (uint32_t left = executor_turn_size(executor, TURN_PARTITIONS);
         left > 0 && stats->next < stats->count;) {
        struct client_stat *stat = &stats->each[stats->next++];
        if (stat->state != CLIENT_STAT_OPEN)
            continue;
        left--;
        stat->error = leader_find(stats, stat);
        bool waits = stats->must_be_exact || stats->waits_for_leaders;
        if (stat->error != ERROR_NONE && !(waits && error_is_retriable(stat->error)))
            stat->state = CLIENT_STAT_FINAL;
    }
    for (uint32_t i = first; i < stats->next; i++) {
        if (stats->each[i].state == CLIENT_STAT_OPEN)
            batch_send(stats, i, stats->next);
    }
    if (stats->next < stats->count) {
        stats->gather.running++;
        executor_next_turn(executor, &stats->turn_timer);
    }
}

static void turn_due(struct timer *timer)
{
    struct client_stats *stats = container_of(timer, struct client_stats, turn_timer);
    if (!stats->gather.is_cancelled && !stats->gather.broker->stopping)
        open_ones_send(stats);
    if (--stats->gather.running == 0)
        stats->gather.done(&stats->gather);
}

static void batch_ended(struct client_gather *gather, struct client_request *request)
{
    struct client_stats *stats = container_of(gather, struct client_stats, gather);
    struct batch *batch = request->context;
    bool regroups = elapsed_ms(stats) < stats->timeout_ms && batch_has_moved(batch);
    for (uint32_t i = 0; i < batch->count; i++) {
        batch->each[i]->error = request->error;
        batch->each[i]->state = regroups ? CLIENT_STAT_OPEN : CLIENT_STAT_FINAL;
    }
    if (regroups)
        stats->next = 0;
    if (regroups && !timer_running(&stats->turn_timer))
        open_ones_send(stats);
}

static void all_ended(struct client_gather *gather)
{
    struct client_stats *stats = container_of(gather, struct client_stats, gather);
    for (uint32_t i = 0; i < stats->count; i++) {
        struct client_stat *stat = &stats->each[i];
        if (stat->answer != NULL)
            stat->error = ERROR_NONE;
        else if (stat->state != CLIENT_STAT_FINAL)
            stat->error = ERROR_INTERRUPTED;
    }
    client_gather_done(gather);
    stats->done(stats->context);
}

/* ---- the owner's calls ---- */

enum error client_stats_init(struct client_stats *stats, struct broker *broker, struct slice user,
                             uint32_t count)
{
    *stats = (struct client_stats){.each = memory_allocate_array(count, sizeof *stats->each)};
    client_gather_init(&stats->gather, broker, user);
    arena_init(&stats->arena, SIZE_MAX);
    if (stats->each == NULL)
        return ERROR_OUT_OF_MEMORY;
    stats->count = count;
    return ERROR_NONE;
}

void client_stats_start(struct client_stats *stats, int64_t timeout_ms)
{
    stats->started_ms = executor_monotonic_ms(stats->gather.broker->executor);
    stats->timeout_ms = timeout_ms;
    stats->gather.answered = batch_ended;
    stats->next = 0;
    stats->turn_timer.fire = turn_due;
    open_ones_send(stats);
    client_gather_wait(&stats->gather, all_ended);
}

void client_stats_cancel(struct client_stats *stats)
{
    client_gather_cancel(&stats->gather);
}

void client_stats_done(struct client_stats *stats)
{
    client_gather_done(&stats->gather);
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
