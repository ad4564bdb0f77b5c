/* SPDX-License-Identifier: Apache-2.0 */
/* Fetch: collect what is asked (request or session), answer at once or wait for enough bytes.
 *
 *   handle_fetch -> is a due partition ready? -> fetch_answer
 *                      ^        no -> parked until its time is over
 *                      '-- a partition is woken --'
 *
 * The request waits for the disk, but not for the bucket: a partition whose piece is being
 * downloaded counts as one without records. */
#include "handle/handlers.h"
#include "handle/records/fetch_response.h"
#include "handle/records/fetch_session.h"
#include "handle/records/read_replica.h"
#include "log/check/damage.h"

#include <sys/param.h>

enum { FETCH_WAIT_MS_MAX = 600000, EMPTY_BATCH_WAIT_MS = 500 };

static bool collect_from_request(struct fetch *fetch)
{
    const struct fetch_request *body = fetch->request->body;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &body->topics[i];
        struct fetch_part *parts =
            arena_allocate_array(&fetch->request->arena, topic->partitions_count, sizeof *parts);
        if (parts == NULL)
            return false;
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            parts[j].topic = topic->topic;
            parts[j].topic_id = topic->topic_id;
            fetch_set_add(&fetch->own, &parts[j]);
            fetch_part_ask(&parts[j], &topic->partitions[j]);
        }
    }
    return true;
}

static void fetch_release(struct fetch *fetch)
{
    list_each_safe(struct fetch_part, part, &fetch->own.parts, link)
        fetch_part_remove(part);
    fetch_set_end_request(fetch->set);
    fetch_session_unref(fetch->session);
}

/* How much of a partition the answer would hold, at most `wanted` or its own limit. Where the
 * answer holds nothing yet (`first`), a batch beyond that limit counts whole, as it is sent whole.
 */
static int64_t part_readable(const struct fetch_part *part, struct log *log, bool first,
                             int64_t wanted)
{
    enum log_read_limit last =
        fetch_part_isolation(part) == PARTITION_READ_COMMITTED ? LOG_READ_STABLE : LOG_READ_VISIBLE;
    int64_t available =
        log_visible_bytes_after(log, part->fetch_offset, last, &part->set->request->lookup);
    int64_t limit = part->max_bytes > 0 ? part->max_bytes : 0;
    if (available <= limit || (limit > 0 && limit >= wanted) || !first)
        return available < limit ? available : limit;
    struct log_slice slice;
    enum error error = log_slice_find(log, part->fetch_offset, (size_t)limit, true, last,
                                      &part->set->request->lookup, &slice);
    if (error != ERROR_NONE)
        return error == ERROR_PENDING ? 0 : wanted; /* The answer tells why. */
    int64_t readable = (int64_t)slice.size;
    log_slice_release(&slice);
    return readable;
}

/* Records in the bucket count only once their piece is here. */
static int64_t part_available(struct fetch_part *part, struct log *log, bool first, int64_t wanted)
{
    struct piece_watch watch =
        piece_watch_begin(part->set->request->broker->partitions, &part->set->request->lookup);
    enum error error = ERROR_NONE;
    if (part->fetch_offset < log_local_start(log)) {
        struct log_slice slice;
        error = log_slice_find(log, part->fetch_offset, 1, true, LOG_READ_VISIBLE, watch.lookup,
                               &slice);
        if (error == ERROR_NONE)
            log_slice_release(&slice);
    }
    int64_t bytes = error == ERROR_NONE ? part_readable(part, log, first, wanted) : wanted;
    return piece_watch_leave(&watch, &part->download) || error == ERROR_PENDING ? 0 : bytes;
}

/* Whether the part is to be answered at once whatever min_bytes says; counts readable bytes. */
static bool part_ready(const struct fetch *fetch, struct fetch_part *part, int64_t wanted,
                       int64_t *bytes)
{
    if (fetch_part_look_up(part) != ERROR_NONE ||
        read_replica_check(part->set->request, part->partition, part->current_leader_epoch) !=
            ERROR_NONE)
        return true;
    struct partition_offsets offsets;
    struct log *log;
    enum error error = partition_need_log(part->partition, &part->set->request->lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(part->partition, &offsets);
    if (error != ERROR_NONE)
        return error != ERROR_PENDING;

    if (part->fetch_offset < offsets.log_start_offset ||
        part->fetch_offset > offsets.log_end_offset)
        return true;
    struct fetch_response_epoch_end_offset diverging = {.epoch = -1};
    if (fetch_check_last_epoch(part, &diverging) != ERROR_NONE || diverging.epoch >= 0 ||
        read_replica_choose(part->set->request, part->partition, part->fetch_offset) >= 0)
        return true;
    if (part->fetch_offset < offsets.high_watermark &&
        partition_log(part->partition, &log) == ERROR_NONE)
        *bytes += part_available(part, log, *bytes == 0, wanted);
    /* A follower's read can still fail, so its part rests only after an answer. */
    if (fetch->is_full || (fetch_part_knows(part, &offsets) && partition_leads(part->partition)))
        fetch_part_rest_at_end(part, &offsets);
    return false;
}

static bool fetch_ready(struct fetch *fetch)
{
    const struct fetch_request *body = fetch->request->body;
    /* More than fits the answer is not waited for. */
    int64_t max_bytes = fetch_max_bytes(fetch);
    int64_t min_bytes = body->min_bytes < max_bytes ? body->min_bytes : max_bytes;
    if (body->max_wait_ms <= 0 || min_bytes <= 0 || list_empty(&fetch->set->parts) ||
        fetch->request->broker->stopping)
        return true;
    int64_t bytes = 0, guessed = 0;
    fetch_set_check_basis(fetch->set);
    list_each_safe(struct fetch_part, part, &fetch->set->due, due_link) {
        int64_t before = bytes;
        if (part_ready(fetch, part, min_bytes, &bytes) || bytes >= min_bytes)
            return true;
        guessed += bytes == before ? fetch_part_guess(part) : 0;
        if (bytes + guessed >= max_bytes)
            break; /* The answer will be full. The lookup is pending, so another attempt follows. */
    }
    return false;
}

static void fetch_stop_waiting(struct fetch *fetch)
{
    if (!fetch->waiting)
        return;
    fetch->waiting = false;
    fetch->request->cancel = NULL;
    executor_timer_stop(fetch->request->broker->executor, &fetch->timer);
}

static void fetch_park(struct fetch *fetch);

/* Answers without a record are held, or the client would ask again and again: with a short wait
 * while a piece is downloaded, and as sarama or kafkajs at an empty batch that ends the log. */
static bool is_held(struct fetch *fetch)
{
    const struct broker *broker = fetch->request->broker;
    const struct fetch_request *body = fetch->request->body;
    int64_t wait_ms = 0;
    if (fetch->request->is_cancelled || broker->stopping)
        return false;
    for (uint32_t i = 0; i < fetch->set->due_count; i++) {
        const struct fetch_response_partition_data *answer = &fetch->answers[i];
        size_t size = answer->records.parts_count > 0 ? answer->records.parts[0].size : 0;
        if (answer->error_code != 0 || size > BATCH_HEADER_BYTES ||
            answer->preferred_read_replica >= 0 || answer->diverging_epoch.epoch >= 0)
            return false;
        if (size > 0 && body->min_bytes > 0)
            wait_ms = MIN(body->max_wait_ms, EMPTY_BATCH_WAIT_MS);
    }
    if (fetch->lacks_piece)
        wait_ms = config_node_number(broker->config, "remote.fetch.max.wait.ms");
    fetch->until_ms = fetch->begun_ms + wait_ms;
    return executor_monotonic_ms(broker->executor) < fetch->until_ms;
}

static void fetch_answer(struct request *request)
{
    struct fetch *fetch = request->handler_state;
    fetch_stop_waiting(fetch);
    bool filled = fetch_answers_read(fetch);
    if (filled && request_wait_for_disk(request, fetch_answer)) {
        fetch_answers_drop(fetch, fetch->set->due_count);
        return;
    }
    if (filled && is_held(fetch)) {
        fetch_answers_drop(fetch, fetch->set->due_count);
        fetch_park(fetch);
        return;
    }
    filled = filled && fetch_fill(fetch);
    fetch_release(fetch);
    request_end(request, filled);
}

/* Answers, or waits: for the disk if it has to, otherwise for records. */
static void fetch_consider(struct request *request)
{
    struct fetch *fetch = request->handler_state;
    if (request->is_cancelled || fetch_ready(fetch)) {
        fetch_answer(request);
        return;
    }
    if (log_lookup_is_pending(&request->lookup))
        fetch_stop_waiting(fetch);
    if (!request_wait_for_disk(request, fetch_consider) && !fetch->waiting)
        fetch_park(fetch);
}

/* A fetch that waits for the disk looks at its due parts again anyway. */
static void fetch_woken(struct task *task)
{
    struct fetch *fetch = container_of(task, struct fetch_set, changed)->request->handler_state;
    list_init(&task->link);
    if (fetch->waiting)
        fetch_consider(fetch->request);
}

static void fetch_timed_out(struct timer *timer)
{
    fetch_answer(container_of(timer, struct fetch, timer)->request);
}

static void fetch_park(struct fetch *fetch)
{
    struct executor *executor = fetch->request->broker->executor;
    fetch->waiting = true;
    fetch->request->cancel = fetch_answer;
    fetch->timer.fire = fetch_timed_out;
    executor_timer_start(executor, &fetch->timer,
                         fetch->until_ms - executor_monotonic_ms(executor));
}

static void answer_error(struct request *request, enum error error)
{
    struct fetch_response *response = request_response(request);
    response->error_code = error_to_kafka(error);
    request_complete(request);
}

void handle_fetch(struct request *request)
{
    const struct fetch_request *body = request->body;
    struct fetch *fetch = arena_new(&request->arena, sizeof *fetch);
    /* Only nodes of the cluster fetch as replicas, and never on this door (CVE-2018-1288). */
    if (body->replica_id >= 0 || body->replica_state.replica_id >= 0) {
        answer_error(request, ERROR_CLUSTER_AUTHORIZATION_FAILED);
        return;
    }
    int64_t allowed = config_node_number(request->broker->config, "fetch.max.bytes");
    fetch->max_bytes = body->max_bytes < allowed ? body->max_bytes : allowed;
    fetch->request = request;
    request->handler_state = fetch;
    request->drop_response = fetch_drop;
    enum error error =
        fetch_session_enter(request->broker->fetch_sessions, body, request->version >= 13,
                            &fetch->session, &fetch->is_full);
    if (error != ERROR_NONE) {
        answer_error(request, error);
        return;
    }
    fetch_set_init(&fetch->own);
    fetch->is_full = fetch->is_full || fetch->session == NULL;
    fetch->set = fetch->session != NULL ? fetch_session_set(fetch->session) : &fetch->own;
    fetch->set->request = request;
    fetch->set->changed.run = fetch_woken;
    if (fetch->session == NULL && !collect_from_request(fetch)) {
        fetch_release(fetch);
        request_fail(request);
        return;
    }
    fetch->begun_ms = executor_monotonic_ms(request->broker->executor);
    fetch->until_ms = fetch->begun_ms + (body->max_wait_ms < FETCH_WAIT_MS_MAX ? body->max_wait_ms
                                                                               : FETCH_WAIT_MS_MAX);
    fetch_set_prefetch(fetch->set);
    fetch_consider(request);
}
