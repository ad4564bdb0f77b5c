/* SPDX-License-Identifier: Apache-2.0 */
/* Fetch: collect what is asked (request or session), answer at once or wait for enough bytes.
 *
 *   handle_fetch -> fetch_collect -> ready? -> fetch_answer
 *                                     no -> waits on every partition + timer -> woken -> ready? ...
 *
 * The request waits for the disk, but not for the bucket: a partition whose piece is being
 * downloaded counts as one without records. */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/records/fetch_response.h"
#include "handle/records/fetch_session.h"
#include "handle/records/leader_hint.h"
#include "handle/records/read_replica.h"
#include "handle/security/access.h"

enum { FETCH_WAIT_MS_MAX = 600000 };

static void part_look_up(struct fetch_part *part)
{
    struct request *request = part->fetch->request;
    struct broker *broker = request->broker;
    struct slice name = part->topic;
    if (request->version >= 13) {
        const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &part->topic_id);
        if (topic == NULL) {
            part->error = ERROR_UNKNOWN_TOPIC_ID;
            return;
        }
        name = slice_of(topic->name);
    }
    if (!access_allowed(request, ACL_TOPIC, name)) {
        part->error = ERROR_TOPIC_AUTHORIZATION_FAILED;
        return;
    }
    part->partition =
        request->version >= 13
            ? partition_table_find_id(broker->partitions, &part->topic_id, part->index)
            : partition_table_find(broker->partitions, part->topic, part->index);
    if (part->partition == NULL)
        part->error = leader_hint_absent(broker, fetch_part_topic(part), part->index);
    else
        (void)partition_ref(part->partition);
}

static void piece_arrived(struct task *task);

static struct fetch_part *part_add(struct fetch *fetch)
{
    ASSERT(fetch->parts_count < fetch->parts_capacity);
    struct fetch_part *part = &fetch->parts[fetch->parts_count++];
    part->fetch = fetch;
    list_init(&part->wait.link);
    list_init(&part->wait.task.link);
    list_init(&part->download.link);
    part->download.run = piece_arrived;
    return part;
}

static bool collect_from_request(struct fetch *fetch)
{
    const struct fetch_request *body = fetch->request->body;
    for (uint32_t i = 0; i < body->topics_count; i++)
        fetch->parts_capacity += body->topics[i].partitions_count;
    fetch->parts =
        arena_allocate_array(&fetch->request->arena, fetch->parts_capacity, sizeof *fetch->parts);
    if (fetch->parts == NULL)
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &body->topics[i];
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            const struct fetch_request_fetch_partition *asked = &topic->partitions[j];
            struct fetch_part *part = part_add(fetch);
            part->topic = topic->topic;
            part->topic_id = topic->topic_id;
            part->index = asked->partition;
            part->current_leader_epoch = asked->current_leader_epoch;
            part->last_fetched_epoch = asked->last_fetched_epoch;
            part->max_bytes = asked->partition_max_bytes;
            part->fetch_offset = asked->fetch_offset;
            part_look_up(part);
        }
    }
    return true;
}

static bool collect_from_session(struct fetch *fetch)
{
    struct arena *arena = &fetch->request->arena;
    fetch->parts_capacity = fetch_session_count(fetch->session);
    fetch->parts = arena_allocate_array(arena, fetch->parts_capacity, sizeof *fetch->parts);
    if (fetch->parts == NULL)
        return false;
    list_for_each(link, fetch_session_entries(fetch->session))
    {
        const struct fetch_session_entry *entry =
            container_of(link, struct fetch_session_entry, link);
        struct fetch_part *part = part_add(fetch);
        part->topic = arena_copy(arena, slice_from(entry->topic, entry->topic_size));
        if (part->topic.data == NULL)
            return false;
        part->topic_id = entry->topic_id;
        part->index = entry->partition;
        part->current_leader_epoch = entry->current_leader_epoch;
        part->last_fetched_epoch = entry->last_fetched_epoch;
        part->max_bytes = entry->max_bytes;
        part->fetch_offset = entry->fetch_offset;
        part_look_up(part);
    }
    return true;
}

static void fetch_release(struct fetch *fetch)
{
    for (uint32_t i = 0; i < fetch->parts_count; i++) {
        list_remove(&fetch->parts[i].download.link);
        partition_unref(fetch->parts[i].partition);
        fetch->parts[i].partition = NULL;
    }
    fetch_session_unref(fetch->session);
    fetch->session = NULL;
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
        log_visible_bytes_after(log, part->fetch_offset, last, &part->fetch->request->lookup);
    int64_t limit = part->max_bytes > 0 ? part->max_bytes : 0;
    if (available <= limit || (limit > 0 && limit >= wanted) || !first)
        return available < limit ? available : limit;
    struct log_slice slice;
    enum error error = log_read(log, part->fetch_offset, (size_t)limit, true, last,
                                &part->fetch->request->lookup, &slice);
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
        piece_watch_begin(part->fetch->request->broker->partitions, &part->fetch->request->lookup);
    enum error error = ERROR_NONE;
    if (part->fetch_offset < log_local_start(log)) {
        struct log_slice slice;
        error = log_read(log, part->fetch_offset, 1, true, LOG_READ_VISIBLE, watch.lookup, &slice);
        if (error == ERROR_NONE)
            log_slice_release(&slice);
    }
    int64_t bytes = error == ERROR_NONE ? part_readable(part, log, first, wanted) : wanted;
    return piece_watch_leave(&watch, &part->download) || error == ERROR_PENDING ? 0 : bytes;
}

/* Whether the part is to be answered at once whatever min_bytes says; counts readable bytes. */
static bool part_ready(struct fetch_part *part, int64_t wanted, int64_t *bytes)
{
    if (part->error != ERROR_NONE || read_replica_check(part->fetch->request, part->partition,
                                                        part->current_leader_epoch) != ERROR_NONE)
        return true;
    struct partition_offsets offsets;
    struct log *log;
    enum error error = partition_await(part->partition, &part->fetch->request->lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(part->partition, &offsets);
    if (error != ERROR_NONE)
        return error != ERROR_PENDING;

    if (part->fetch_offset < offsets.log_start_offset ||
        part->fetch_offset > offsets.log_end_offset)
        return true;
    struct fetch_response_epoch_end_offset diverging = {.epoch = -1};
    if (fetch_check_last_epoch(part, &diverging) != ERROR_NONE || diverging.epoch >= 0 ||
        read_replica_choose(part->fetch->request, part->partition, part->fetch_offset) >= 0)
        return true;
    if (part->fetch_offset < offsets.high_watermark &&
        partition_log(part->partition, &log) == ERROR_NONE)
        *bytes += part_available(part, log, *bytes == 0, wanted);
    return false;
}

static bool fetch_ready(struct fetch *fetch)
{
    const struct fetch_request *body = fetch->request->body;
    /* More than fits the answer is not waited for. */
    int64_t max_bytes = fetch_max_bytes(fetch);
    int64_t min_bytes = body->min_bytes < max_bytes ? body->min_bytes : max_bytes;
    if (body->max_wait_ms <= 0 || min_bytes <= 0 || fetch->parts_count == 0 ||
        fetch->request->broker->stopping)
        return true;
    int64_t bytes = 0;
    for (uint32_t i = 0; i < fetch->parts_count; i++) {
        if (part_ready(&fetch->parts[i], min_bytes, &bytes) || bytes >= min_bytes)
            return true;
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
    for (uint32_t i = 0; i < fetch->parts_count; i++)
        partition_wait_remove(&fetch->parts[i].wait);
}

static void fetch_park(struct fetch *fetch);

/* A client with a short wait would otherwise ask again and again while the piece is downloaded. */
static bool waits_for_bucket(struct fetch *fetch)
{
    const struct broker *broker = fetch->request->broker;
    if (!fetch->lacks_piece || fetch->request->is_cancelled || broker->stopping)
        return false;
    for (uint32_t i = 0; i < fetch->parts_count; i++) {
        const struct fetch_response_partition_data *answer = &fetch->answers[i];
        if (answer->error_code != 0 || answer->records.parts_count > 0 ||
            answer->preferred_read_replica >= 0 || answer->diverging_epoch.epoch >= 0)
            return false;
    }
    fetch->until_ms =
        fetch->begun_ms + config_node_number(broker->config, "remote.fetch.max.wait.ms");
    return executor_monotonic_ms(broker->executor) < fetch->until_ms;
}

static void fetch_answer(struct request *request)
{
    struct fetch *fetch = request->handler_state;
    fetch_stop_waiting(fetch);
    bool filled = fetch_answers_read(fetch);
    if (filled && request_wait_for_disk(request, fetch_answer)) {
        fetch_answers_drop(fetch, fetch->parts_count);
        return;
    }
    if (filled && waits_for_bucket(fetch)) {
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

static void fetch_woken(struct task *task)
{
    struct partition_wait *wait = container_of(task, struct partition_wait, task);
    struct fetch_part *part = container_of(wait, struct fetch_part, wait);
    wait->posted = false;
    fetch_consider(part->fetch->request);
    if (part->fetch->waiting && list_empty(&wait->link))
        partition_wait_add(part->partition, wait);
}

/* A fetch that waits for the disk looks at all its parts again anyway. */
static void piece_arrived(struct task *task)
{
    struct fetch *fetch = container_of(task, struct fetch_part, download)->fetch;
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
    for (uint32_t i = 0; i < fetch->parts_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        part->wait.task.run = fetch_woken;
        partition_wait_add(part->partition, &part->wait);
    }
    fetch->timer.fire = fetch_timed_out;
    executor_timer_start(executor, &fetch->timer,
                         fetch->until_ms - executor_monotonic_ms(executor));
}

static void answer_error(struct request *request, enum error error)
{
    struct fetch_response *response = request_response(request);
    if (response == NULL) {
        request_fail(request);
        return;
    }
    response->error_code = error_to_kafka(error);
    request_complete(request);
}

void handle_fetch(struct request *request)
{
    const struct fetch_request *body = request->body;
    struct fetch *fetch = arena_allocate(&request->arena, sizeof *fetch);
    if (fetch == NULL) {
        request_fail(request);
        return;
    }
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
                            &fetch->session, &fetch->session_new);
    if (error != ERROR_NONE) {
        answer_error(request, error);
        return;
    }
    bool collected =
        fetch->session != NULL ? collect_from_session(fetch) : collect_from_request(fetch);
    if (!collected) {
        fetch_release(fetch);
        request_fail(request);
        return;
    }
    fetch->begun_ms = executor_monotonic_ms(request->broker->executor);
    fetch->until_ms = fetch->begun_ms + (body->max_wait_ms < FETCH_WAIT_MS_MAX ? body->max_wait_ms
                                                                               : FETCH_WAIT_MS_MAX);
    fetch_consider(request);
}
