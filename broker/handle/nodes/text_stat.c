/* SPDX-License-Identifier: Apache-2.0 */
/* TextStat: what a mount that has no replica of a partition must know of its file, from the leader;
 * and, for its fsync(2), that everything there is committed and on stable storage. */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/nodes/text_partition.h"
#include "handle/records/admission.h"
#include "handle/security/rehearsal.h"
#include "log/text_era.h"
#include "partition/check/found.h"
#include "partition/cleaner.h"
#include "partition/handover.h"
#include "partition/repair/repairing.h"
#include "partition/tiering.h"
#include "wire/api_text_stat.h"

enum { PLACE_OFFSET, PLACE_BEFORE_END, PLACE_TIME, PLACE_COMMITTED };

enum {
    SYNC_WAIT_MS_MAX = 600000,
    CLIENT_PLACES_MAX = 3,        /* A mount sends its anchor, and the two ends of a range. */
    CLIENT_PARTITIONS_MAX = 1024, /* A mount sends 512. Each place costs memory and a search. */
};

/* Waits for the partition of a request with Sync. */
struct text_sync {
    struct request *request;
    struct partition *partition; /* Counted. */
    int64_t offset;              /* Everything below it is waited for. */
    struct partition_wait wait;
    struct timer timer;
};

/* Other calls of the same node wait behind this one. The caller asks again. */
enum { BUCKET_WAIT_MS = 250 };

/* The text as the reader wants it, and the offset where it ends. */
struct text_end {
    enum log_view view;
    int64_t offset;
    int64_t counted_from; /* Where it ended in the first attempt: a count must not begin anew. */
};

/* Sets answer->offset, which may lie outside the log. */
static enum error place_offset(struct log *log, const struct text_stat_request_place *place,
                               struct text_end end, struct log_lookup *lookup,
                               struct text_stat_response_place_answer *answer)
{
    struct log_found found = {0};
    struct log_last last = {0};
    enum error error;
    switch (place->kind) {
    case PLACE_OFFSET:
    case PLACE_COMMITTED:
        answer->offset = place->value;
        return ERROR_NONE;
    case PLACE_BEFORE_END:
        error = log_view_last(log, end.view, end.counted_from, place->value, lookup, &last);
        answer->offset = last.offset;
        answer->records = last.count;
        return error;
    case PLACE_TIME:
        error = log_find_timestamp(log, place->value, lookup, &found);
        answer->offset = found.offset >= 0 ? found.offset : end.offset;
        return error;
    default:
        return ERROR_INVALID_REQUEST;
    }
}

static enum error place_find(struct log *log, const struct text_stat_request_place *place,
                             const struct partition_offsets *offsets, struct text_end end,
                             struct log_lookup *lookup,
                             struct text_stat_response_place_answer *answer)
{
    uint64_t position = log_view_end(log, end.view);
    enum error error = place_offset(log, place, end, lookup, answer);
    if (error != ERROR_NONE)
        return error;
    int64_t offset = answer->offset;
    if (place->kind == PLACE_COMMITTED && offset > end.offset && offset <= offsets->log_end_offset)
        return ERROR_OFFSET_NOT_AVAILABLE;
    if (offset < offsets->log_start_offset)
        offset = offsets->log_start_offset;
    if (offset >= end.offset)
        offset = end.offset;
    else
        error = log_view_of_offset(log, end.view, offset, lookup, &position);
    answer->offset = offset;
    answer->position = (int64_t)position;
    return error;
}

/* What is there; `partition` leads. Nothing is made for one that nothing was ever stored in. */
static enum error stat_fill(struct partition *partition, enum log_view view,
                            const struct text_stat_request_partition *asked,
                            struct log_lookup *lookup, int64_t *first_end,
                            struct text_stat_response_partition_answer *answer)
{
    struct partition_offsets offsets;

    struct log *log;
    answer->leader_epoch = partition_leader_epoch(partition);
    answer->max_timestamp = -1;
    if (!partition_has_log(partition))
        return ERROR_NONE;
    enum error error = partition_need_log(partition, lookup);
    if (error == ERROR_NONE)
        error = partition_log(partition, &log);
    if (error == ERROR_NONE)
        error = log_text_start_error(log);
    if (error == ERROR_NONE)
        error = partition_offsets(partition, &offsets);
    if (error != ERROR_NONE)
        return error;
    /* A file's size needs the start's piece. If that cannot be had, the read will tell. */
    if (asked->places_count > 0 && log_start_find(log, lookup) == ERROR_PENDING)
        return ERROR_PENDING;
    answer->max_timestamp = log_largest_timestamp(log);
    answer->text_start = (int64_t)log_view_start(log, view);
    answer->text_end = (int64_t)partition_text_end(partition, view);
    answer->log_start_offset = offsets.log_start_offset;
    if (log_local_start(log) > offsets.log_start_offset)
        answer->local_start_offset = log_local_start(log);
    answer->text_era = log_text_era(log);
    answer->compacted_to = partition_compacted_to(partition);
    answer->high_watermark = offsets.high_watermark;
    answer->last_stable_offset = offsets.last_stable_offset;
    answer->log_end_offset = offsets.log_end_offset;
    answer->log_size_bytes = (int64_t)log_local_bytes(log);
    int64_t end_offset = view == LOG_VIEW_ALL ? offsets.high_watermark : offsets.last_stable_offset;
    if (*first_end > end_offset)
        *first_end = end_offset;
    struct text_end end = {view, end_offset, *first_end};
    for (uint32_t i = 0; i < asked->places_count && error == ERROR_NONE; i++)
        error = place_find(log, &asked->places[i], &offsets, end, lookup, &answer->places[i]);
    return error;
}

struct replica_list {
    uint32_t count;
    struct text_stat_response_replica_answer each[PARTITION_REPLICAS_MAX];
};

static void add_replica(void *context, const struct partition_replica_view *view)
{
    struct replica_list *list = context;
    if (list->count == PARTITION_REPLICAS_MAX)
        return;
    text_stat_response_replica_answer_init(&list->each[list->count]);
    list->each[list->count].node_id = view->node_id;
    list->each[list->count++].end_offset = view->end_offset;
}

static bool fill_replicas(struct request *request, struct partition *partition,
                          struct text_stat_response_partition_answer *answer)
{
    struct replica_list list = {.count = 0};
    partition_replica_each(partition, add_replica, &list);
    answer->replicas = arena_allocate_array(&request->arena, list.count, sizeof *answer->replicas);
    if (answer->replicas == NULL)
        return false;
    memcpy(answer->replicas, list.each, list.count * sizeof *answer->replicas);
    answer->replicas_count = list.count;
    return true;
}

/* After a start, or after an election (KIP-207), committed records lie above the high watermark.
 * After a hand-over they may be on the successor. */
static bool is_unsettled(const struct broker *broker, struct partition *partition,
                         const struct text_stat_response_partition_answer *answer)
{
    return !partition_is_settled(partition) || partition_may_be_succeeded(partition) ||
           (catalog_node_count(broker->catalog) > 1 &&
            partition_epoch_start(partition) > answer->high_watermark);
}

/* A count of records reads them. */
static enum acl_operation right_needed(const struct request *request,
                                       const struct text_stat_request_partition *asked)
{
    for (uint32_t i = 0; text_is_for_client(request) && i < asked->places_count; i++)
        if (asked->places[i].kind == PLACE_BEFORE_END)
            return ACL_READ;
    return ACL_DESCRIBE;
}

/* The distance of two places is the length of a record. A client that may not read learns only
 * whether a place is at the end, which the lag needs. */
static void positions_hide(const struct request *request, const struct uuid *topic_id,
                           struct text_stat_response_partition_answer *answer)
{
    if (answer->places_count == 0 || !text_is_for_client(request) ||
        request->broker->access == NULL || access_allows_id(request, ACL_READ, topic_id))
        return;
    for (uint32_t i = 0; i < answer->places_count; i++)
        if (answer->places[i].position != answer->text_end)
            answer->places[i].position = answer->text_start;
}

/* A leader that has met damage hands over to a replica in sync, so the client should ask again. */
static bool is_about_to_yield(const struct broker *broker, const struct partition *partition)
{
    struct uuid topic_id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &topic_id);
    struct catalog_partition known;
    return partition_client_error(partition, ERROR_CORRUPT_MESSAGE) == ERROR_STORAGE &&
           topic != NULL &&
           catalog_partition_find(broker->catalog, topic, partition_index(partition), &known) &&
           known.isr_count > 1;
}

static bool answer_partition(struct request *request, const struct uuid *topic_id,
                             const struct text_stat_request_partition *asked, int64_t *first_end,
                             struct text_stat_response_partition_answer *answer)
{
    text_stat_response_partition_answer_init(answer);
    answer->partition_index = asked->partition_index;
    answer->places =
        arena_allocate_array(&request->arena, asked->places_count, sizeof *answer->places);
    if (answer->places == NULL)
        return false;
    answer->places_count = asked->places_count;
    for (uint32_t i = 0; i < answer->places_count; i++)
        text_stat_response_place_answer_init(&answer->places[i]);
    const struct text_stat_request *body = request->body;
    struct partition *partition = NULL;
    enum error error = text_partition_find(request, right_needed(request, asked), topic_id,
                                           asked->partition_index, &partition);
    if (error == ERROR_NONE && text_is_for_client(request) &&
        asked->places_count > CLIENT_PLACES_MAX)
        error = ERROR_INVALID_REQUEST;
    if (error == ERROR_NONE && body->write_acks != 0) {
        answer->error_code =
            error_to_kafka(broker_admission(request->broker, partition, body->write_acks));
        return true;
    }
    if (error == ERROR_NONE)
        error = partition_check_leader(partition, -1);
    if (error == ERROR_NONE) {
        struct piece_watch watch = piece_watch_begin(request->broker->partitions, &request->lookup);
        error = stat_fill(partition, body->read_uncommitted ? LOG_VIEW_ALL : LOG_VIEW_COMMITTED,
                          asked, &request->lookup, first_end, answer);
        if (piece_watch_miss(&watch) != NULL && request_bucket_wait_ms(request) >= BUCKET_WAIT_MS &&
            piece_watch_leave(&watch, NULL))
            error = ERROR_REQUEST_TIMED_OUT;
        positions_hide(request, topic_id, answer);
    }
    if (error == ERROR_CORRUPT_MESSAGE && is_about_to_yield(request->broker, partition))
        error = ERROR_LEADER_NOT_AVAILABLE;
    answer->unsettled = error == ERROR_NONE && is_unsettled(request->broker, partition, answer);
    answer->error_code = error_to_kafka(error);
    return error != ERROR_NONE || !body->with_replicas || fill_replicas(request, partition, answer);
}

static size_t partitions_count(const struct text_stat_request *body)
{
    size_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++)
        count += body->topics[i].partitions_count;
    return count;
}

/* For each partition of the request, in its order: text_end.counted_from. NULL: out of memory. */
static int64_t *first_ends(struct request *request)
{
    if (request->handler_state != NULL)
        return request->handler_state;
    size_t count = partitions_count(request->body);
    int64_t *ends = arena_allocate_array(&request->arena, count, sizeof *ends);
    for (size_t i = 0; ends != NULL && i < count; i++)
        ends[i] = INT64_MAX;
    request->handler_state = ends;
    return ends;
}

static bool answer_all(struct request *request)
{
    const struct text_stat_request *body = request->body;
    struct text_stat_response *response = request->response;
    response->topics_count = 0;
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    int64_t *first_end = first_ends(request);
    if (response->topics == NULL || first_end == NULL)
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct text_stat_request_topic *topic = &body->topics[i];
        struct text_stat_response_topic_answer *answer = &response->topics[i];
        text_stat_response_topic_answer_init(answer);
        response->topics_count++;
        answer->topic_id = topic->topic_id;
        answer->partitions = arena_allocate_array(&request->arena, topic->partitions_count,
                                                  sizeof *answer->partitions);
        if (answer->partitions == NULL)
            return false;
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            answer->partitions_count++;
            if (!answer_partition(request, &topic->topic_id, &topic->partitions[k], first_end++,
                                  &answer->partitions[k]))
                return false;
        }
    }
    return true;
}

static void stat_answer(struct request *request)
{
    bool answered = answer_all(request);
    if (!answered || !request_wait_for_disk(request, stat_answer))
        request_end(request, answered);
}

/* ---- fsync(2) of a file elsewhere ---- */

static void sync_end(struct text_sync *sync, enum error error)
{
    struct request *request = sync->request;
    struct text_stat_response *response = request->response;
    partition_wait_remove(&sync->wait);
    executor_timer_stop(request->broker->executor, &sync->timer);
    partition_unref(sync->partition);
    request->cancel = NULL;
    request->handler_state = NULL;
    response->error_code = error_to_kafka(error);
    stat_answer(request);
}

static void sync_step(struct text_sync *sync)
{
    bool durable = false;
    enum error error = partition_check_leader(sync->partition, -1);
    if (error == ERROR_NONE)
        error = partition_is_durable(sync->partition, sync->offset, &durable);
    if (durable) {
        sync_end(sync, ERROR_NONE);
        return;
    }
    if (error == ERROR_NONE)
        error = partition_sync(sync->partition);
    if (error == ERROR_NONE)
        partition_wait_add(sync->partition, &sync->wait);
    else
        sync_end(sync, error);
}

static void sync_woken(struct task *task)
{
    struct partition_wait *wait = container_of(task, struct partition_wait, task);
    wait->posted = false;
    sync_step(container_of(wait, struct text_sync, wait));
}

static void sync_timed_out(struct timer *timer)
{
    sync_end(container_of(timer, struct text_sync, timer), ERROR_REQUEST_TIMED_OUT);
}

static void sync_cancel(struct request *request)
{
    sync_end(request->handler_state, ERROR_INTERRUPTED);
}

/* A request with Sync names one partition. */
static enum error sync_partition_find(struct request *request, struct partition **ret_partition)
{
    const struct text_stat_request *body = request->body;
    if (body->topics_count != 1 || body->topics[0].partitions_count != 1)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    return text_partition_find(request, text_is_for_client(request) ? ACL_WRITE : ACL_DESCRIBE,
                               &body->topics[0].topic_id,
                               body->topics[0].partitions[0].partition_index, ret_partition);
}

static void sync_start(struct request *request)
{
    const struct text_stat_request *body = request->body;
    struct text_stat_response *response = request->response;
    struct text_sync *sync = arena_new(&request->arena, sizeof *sync);
    struct partition *partition = NULL;
    struct log *log;
    enum error error = sync_partition_find(request, &partition);
    if (error == ERROR_NONE)
        error = partition_check_leader(partition, -1);
    if (error == ERROR_NONE)
        error = partition_await_stored(partition, &request->lookup);
    if (request_wait_for_disk(request, sync_start))
        return;
    if (error == ERROR_NONE && partition_has_log(partition))
        error = partition_log(partition, &log);
    if (error != ERROR_NONE || !partition_has_log(partition)) {
        response->error_code = error_to_kafka(error);
        stat_answer(request);
        return;
    }
    *sync = (struct text_sync){.request = request,
                               .partition = partition_ref(partition),
                               .offset = log_end_offset(log),
                               .timer = {.fire = sync_timed_out}};
    list_init(&sync->wait.link);
    list_init(&sync->wait.task.link);
    sync->wait.task.run = sync_woken;
    request->handler_state = sync;
    request->cancel = sync_cancel;
    int64_t wait_ms = body->max_wait_ms < SYNC_WAIT_MS_MAX ? body->max_wait_ms : SYNC_WAIT_MS_MAX;
    executor_timer_start(request->broker->executor, &sync->timer, wait_ms);
    sync_step(sync);
}

/* False: out of memory. */
static bool history_answer(struct request *request)
{
    const struct text_stat_request *body = request->body;
    struct text_stat_response *response = request->response;
    const struct broker *broker = request->broker;
    if (body->history_keys_count == 0 || broker->history == NULL || text_is_for_client(request))
        return true;
    response->history = broker->history_copy(broker->history, body->history_keys,
                                             body->history_keys_count, &request->arena);
    return !slice_is_null(response->history);
}

/* False: out of memory. */
static bool clients_answer(struct request *request)
{
    const struct text_stat_request *body = request->body;
    return !body->with_clients || request->requester.peer_node_id < 0 ||
           rehearsal_describe(request->broker, &request->arena, request->response);
}

void handle_text_stat(struct request *request)
{
    const struct text_stat_request *body = request->body;
    struct text_stat_response *response = request_response(request);
    if (!history_answer(request) || !clients_answer(request)) {
        request_fail(request);
    } else if (text_is_for_client(request) && partitions_count(body) > CLIENT_PARTITIONS_MAX) {
        response->error_code = error_to_kafka(ERROR_INVALID_REQUEST);
        request_complete(request);
    } else if (body->sync) {
        sync_start(request);
    } else {
        stat_answer(request);
    }
}
