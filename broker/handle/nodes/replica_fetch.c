/* SPDX-License-Identifier: Apache-2.0 */
/* ReplicaFetch, the leader's side: takes the follower's votes, and answers with records, or waits
 * for some.
 *
 *   handle_replica_fetch -> session -> votes -> news? -> answer
 *                                                no -> parked -> news, max wait, or superseded by
 *                                                                the session's next request
 *
 * Records go out as ranges of the log's files. */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/links/link_waits.h"
#include "handle/nodes/replica_session.h"
#include "handle/nodes/replica_sums.h"
#include "partition/copy_pace.h"
#include "partition/prefetch.h"
#include "partition/producer_expiry.h"
#include "partition/purge.h"
#include "partition/repair/peer_read.h"

enum {
    REPLICA_WAIT_MS_MAX = 60000,
    /* What one answer gives the follower to do, and this node to read, is done in one go, in which
     * nothing else happens there. */
    ACTS_MAX = 100,
    ANSWERS_MAX = 1000 /* Partitions in one answer, with those that only get a high watermark. */
};

struct replica_fetch {
    struct request *request;
    struct replica_session *session;
    struct timer timer;
    int64_t bytes;    /* Of the records in the answer. */
    bool is_deferred; /* The last attempt had nothing but answers that wait for the disk. */
};

static void release_segment(void *holder)
{
    segment_unref(holder);
}

/* The response was never encoded: its records give back their segments here. */
static void drop(struct request *request)
{
    struct replica_fetch_response *response = request->response;
    for (uint32_t i = 0; response != NULL && i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            const struct records *records = &response->topics[i].partitions[k].records;
            for (uint32_t n = 0; n < records->parts_count; n++)
                records->release(records->parts[n].holder);
        }
    }
}

/* ---- one partition's answer ---- */

/* What the answers of one response share. */
struct filling {
    const struct broker *broker;
    struct arena *arena;
    struct replica_fetch_response *response;
    struct replica_fetch_response_replica_partition *answers;
    uint32_t used;
    int64_t left;           /* Bytes it may still take. */
    int64_t throttled_rate; /* leader.replication.throttled.rate. */
    bool any_records;
    bool deferred; /* An answer waits for the disk. */
    uint32_t acts; /* Partitions that the follower has to do something about. */
};

static void fill_records(struct filling *filling, struct log_slice *slice,
                         struct replica_fetch_response_replica_partition *answer)
{
    if (slice->size == 0) {
        log_slice_release(slice);
        return;
    }
    struct records_part *part = arena_new(filling->arena, sizeof *part);
    *part = (struct records_part){.file = slice->file,
                                  .position = slice->position,
                                  .size = slice->size,
                                  .holder = slice->segment};
    answer->records.parts = part;
    answer->records.parts_count = 1;
    answer->records.release = release_segment;
    filling->any_records = true;
    filling->left -= (int64_t)slice->size;
}

static void fill_purges(const struct replica_entry *entry, const struct log_slice *slice,
                        struct replica_fetch_response_replica_partition *answer)
{
    struct partition *partition = entry->partition;
    if (partition_config(partition)->log.compact_enabled)
        answer->purge_limit = partition_purge_limit(partition);
    if (slice->size == 0)
        return;
    struct purge_source source = partition_purge_source(partition, entry->fetch_offset);
    answer->purged_offset = source.purged_offset;
    answer->cleaned_offset = source.cleaned_offset;
}

/* Returns whether the follower has to do something about it. */
static bool fill(struct filling *filling, struct replica_entry *entry,
                 struct replica_fetch_response_replica_partition *answer)
{
    replica_fetch_response_replica_partition_init(answer);
    answer->partition_index = entry->key.index;
    answer->records.data = SLICE_EMPTY;
    answer->diverging_epoch = -1;
    answer->diverging_end_offset = -1;
    answer->high_watermark = -1;
    answer->log_start_offset = -1;
    answer->leader_epoch = entry->leader_epoch;
    struct log_slice slice = {0};
    struct partition_offsets offsets = {.log_start_offset = -1, .high_watermark = -1};
    struct partition_divergence divergence = {.epoch = -1, .end_offset = -1};
    enum error error = ERROR_UNKNOWN_TOPIC_ID;
    bool there = entry->partition != NULL && !partition_deleted(entry->partition);
    if (there && partition_role(entry->partition) == PARTITION_LEADER &&
        (entry->unproven || !partition_has_follower(entry->partition, entry->session->node_id))) {
        error = ERROR_UNKNOWN_LEADER_EPOCH; /* This node has not heard of it yet: asked again. */
    } else if (there) {
        int64_t limit = entry->max_bytes < filling->left ? entry->max_bytes : filling->left;
        entry->lookup.is_urgent =
            partition_follower_is_urgent(entry->partition, entry->session->node_id);
        /* One batch at least, of which a follower can use no part: the answer may so become larger
         * than asked for by one batch. */
        error = partition_read_replica(
            entry->partition, entry->leader_epoch, entry->last_fetched_epoch, entry->fetch_offset,
            limit < 0 ? 0 : (size_t)limit, true, &entry->lookup, &slice, &offsets, &divergence);
    }
    if (error == ERROR_NONE)
        fill_purges(entry, &slice, answer);
    answer->error_code = error_to_kafka(error);
    answer->high_watermark = offsets.high_watermark;
    answer->log_start_offset = offsets.log_start_offset;
    answer->diverging_epoch = divergence.epoch;
    answer->diverging_end_offset = divergence.end_offset;
    if (divergence.epoch >= 0)
        answer->log_end_offset = offsets.log_end_offset;
    if (error == ERROR_OFFSET_OUT_OF_RANGE)
        answer->diverging_end_offset = offsets.log_end_offset;
    if (slice.size > 0)
        answer->expired_offset = partition_expired_offset(entry->partition);
    bool acts = error != ERROR_NONE || divergence.epoch >= 0 || slice.size > 0;
    fill_records(filling, &slice, answer);
    return acts;
}

static struct replica_fetch_response_replica_topic *
topic_for(struct filling *filling, const struct uuid *topic_id,
          struct replica_fetch_response_replica_partition *at)
{
    struct replica_fetch_response *response = filling->response;
    if (response->topics_count > 0) {
        struct replica_fetch_response_replica_topic *last =
            &response->topics[response->topics_count - 1];
        if (uuid_equals(&last->topic_id, topic_id))
            return last;
    }
    struct replica_fetch_response_replica_topic *topic =
        &response->topics[response->topics_count++];
    replica_fetch_response_replica_topic_init(topic);
    topic->topic_id = *topic_id;
    topic->partitions = at;
    return topic;
}

/* ---- the response ---- */

/* A follower in sync is never held back. Its bytes do not count either, or they would run up a debt
 * that stops every copy. */
static bool is_throttled(const struct filling *filling, const struct replica_entry *entry)
{
    return !rate_is_unlimited(filling->throttled_rate) && entry->partition != NULL &&
           !partition_in_isr(entry->partition, entry->session->node_id) &&
           broker_replica_throttled(filling->broker, partition_topic(entry->partition),
                                    entry->key.index, "leader.replication.throttled.replicas");
}

/* Those of `news` that fit; the others stay. */
static void fill_all(struct filling *filling, struct list *news)
{
    list_each_safe(struct replica_entry, entry, news, link) {
        if ((filling->left <= 0 && filling->any_records) || filling->acts == ACTS_MAX ||
            filling->used == ANSWERS_MAX)
            return;
        bool throttled = is_throttled(filling, entry);
        if (throttled && replica_entry_hold(entry, filling->throttled_rate))
            continue;
        struct replica_fetch_response_replica_partition *answer = &filling->answers[filling->used];
        bool acts = fill(filling, entry, answer);
        if (replica_entry_defer(entry)) {
            filling->deferred = true;
            continue;
        }
        topic_for(filling, &entry->key.topic_id, answer)->partitions_count++;
        filling->used++;

        if (throttled && answer->records.parts_count > 0)
            replica_entry_spend(entry, answer->records.parts[0].size);
        filling->acts += acts;
        replica_entry_answered(entry, acts, answer->records.parts_count > 0);
    }
}

/* Counts the entries for one answer, and prefetches their partitions. */
static uint32_t news_count(const struct replica_session *session)
{
    const struct list *lists[] = {&session->urgent, &session->soft};
    struct partition_prefetch group;
    uint32_t count = 0;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        for (struct list *link = lists[i]->next; link != lists[i] && count < ANSWERS_MAX;
             link = link->next, count++)
            (void)partition_prefetch_add(&group,
                                         container_of(link, struct replica_entry, link)->partition);
    }
    partition_prefetch_finish(&group);
    return count;
}

static bool respond(struct replica_fetch *fetch, struct replica_fetch_response *response)
{
    struct replica_session *session = fetch->session;
    struct request *request = fetch->request;
    const struct replica_fetch_request *body = request->body;
    struct broker *broker = request->broker;
    struct filling filling = {
        .broker = broker,
        .arena = &request->arena,
        .response = response,
        .left = body->max_bytes,
        .throttled_rate = config_node_number(broker->config, "leader.replication.throttled.rate"),
    };
    response->session_id = session->id;
    response->lane_max = body->session_id == 0 ? REPLICA_LANE_MAX : 0;
    fetch->is_deferred = false;
    uint32_t count = news_count(session);
    if (count == 0)
        return true;
    response->topics = arena_allocate_array(&request->arena, count, sizeof *response->topics);
    filling.answers = arena_allocate_array(&request->arena, count, sizeof *filling.answers);
    if (response->topics == NULL || filling.answers == NULL)
        return false;
    fill_all(&filling, &session->urgent);
    fill_all(&filling, &session->soft);
    fetch->bytes = body->max_bytes - filling.left;
    fetch->is_deferred = filling.deferred && filling.used == 0;
    return true;
}

/* A follower that has nothing left to fetch here sends no further request. */
static void request_expect(const struct replica_fetch *fetch, int64_t hold_ms)
{
    const struct replica_session *session = fetch->session;
    if (!list_empty(&session->all) || !list_empty(&session->lanes))
        link_wait_for_request(fetch->request->broker->cluster_view, session->node_id, LINK_FETCHES,
                              hold_ms, fetch->bytes);
}

static void attempt(struct replica_fetch *fetch, bool may_wait)
{
    struct request *request = fetch->request;
    struct replica_session *session = fetch->session;
    struct executor *executor = request->broker->executor;
    struct replica_fetch_response *response = request_response(request);
    bool responded = respond(fetch, response);
    if (may_wait && fetch->is_deferred)
        return;
    request->cancel = NULL;
    executor_timer_stop(executor, &fetch->timer);
    executor_timer_stop(executor, &session->soft_timer);
    list_remove(&session->task.link);
    session->parked = NULL;

    session->soft_soon = !list_empty(&session->soft);
    request_expect(fetch, 0);
    if (responded) {
        request_complete(request);
        return;
    }
    drop(request);
    request->drop_response = NULL;
    request_fail(request);
}

void replica_fetch_answer(struct replica_fetch *fetch)
{
    attempt(fetch, false);
}

void replica_fetch_offer(struct replica_fetch *fetch)
{
    attempt(fetch, true);
}

static void timed_out(struct timer *timer)
{
    replica_fetch_answer(container_of(timer, struct replica_fetch, timer));
}

/* The connection is gone: what would have been sent keeps its place in the session, which the
 * follower will begin anew. */
static void cancelled(struct request *request)
{
    struct replica_fetch *fetch = request->handler_state;
    struct replica_session *session = fetch->session;
    executor_timer_stop(request->broker->executor, &fetch->timer);
    executor_timer_stop(request->broker->executor, &session->soft_timer);
    list_remove(&session->task.link);
    session->parked = NULL;
    request_fail(request);
}

static void park(struct replica_fetch *fetch)
{
    struct request *request = fetch->request;
    const struct replica_fetch_request *body = request->body;
    struct replica_session *session = fetch->session;
    ASSERT(session->parked == NULL);
    session->parked = fetch;
    request->cancel = cancelled;
    fetch->timer.fire = timed_out;
    executor_timer_start(request->broker->executor, &fetch->timer,
                         body->max_wait_ms < REPLICA_WAIT_MS_MAX ? body->max_wait_ms
                                                                 : REPLICA_WAIT_MS_MAX);
    request_expect(fetch, body->max_wait_ms);
    replica_session_soften(session);
}

static void refuse(struct request *request, enum error error)
{
    struct replica_fetch_response *response = request_response(request);
    response->error_code = error_to_kafka(error);
    request_complete(request);
}

/* Another replica reads batches for its repair. It has no session, and casts no vote. */
static void repair_read(struct request *request)
{
    const struct replica_fetch_request *body = request->body;
    const struct peer_question question = {body->repair.offset, body->repair.epoch,
                                           body->repair.fills_hole, body->repair.is_unsound};
    struct partition *partition = partition_table_find_id(
        request->broker->partitions, &body->repair.topic_id, body->repair.partition_index);
    struct peer_answer found;
    struct log_slice slice;
    enum error error = question.offset < 0 ? ERROR_INVALID_REQUEST : ERROR_UNKNOWN_TOPIC_ID;
    if (partition != NULL && question.offset >= 0)
        error = partition_peer_answer(partition, &question, &request->lookup, &found, &slice);
    if (error != ERROR_NONE) {
        if (!request_wait_for_disk(request, repair_read))
            refuse(request, error);
        return;
    }
    struct replica_fetch_response *response = request_response(request);
    struct replica_fetch_response_replica_partition *answer =
        arena_new(&request->arena, sizeof *answer);
    response->topics = arena_new(&request->arena, sizeof *response->topics);
    struct filling filling = {.arena = &request->arena, .response = response};
    replica_fetch_response_replica_partition_init(answer);
    answer->partition_index = body->repair.partition_index;
    answer->records.data = SLICE_EMPTY;
    answer->log_start_offset = found.resume_offset;
    answer->log_end_offset = found.end_offset;
    answer->high_watermark = found.high_watermark;
    answer->diverging_epoch = found.epoch;
    answer->diverging_end_offset = found.epoch_end_offset;
    response->is_hole = found.is_hole;
    response->cleaned_offset = found.reach.cleaned_offset;
    /* 0.7.0 takes this one if the partition's is negative. */
    response->purged_offset = INT64_MAX;
    answer->purged_offset = found.reach.purged_offset;
    topic_for(&filling, &body->repair.topic_id, answer)->partitions_count++;
    request->drop_response = drop;
    fill_records(&filling, &slice, answer);
    request_complete(request);
}

/* No follower says otherwise: its end is neither below zero nor above what it asks for. */
static bool is_sound(const struct replica_fetch_request *body)
{
    if (body->lane < 0 || body->lane > (body->session_id == 0 ? 0 : REPLICA_LANE_MAX))
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        for (uint32_t k = 0; k < body->topics[i].partitions_count; k++) {
            const struct replica_fetch_request_replica_partition *said =
                &body->topics[i].partitions[k];
            if (said->end_offset < 0 || said->end_offset > said->fetch_offset)
                return false;
        }
    }
    return true;
}

void handle_replica_fetch(struct request *request)
{
    struct broker *broker = request->broker;
    const struct replica_fetch_request *body = request->body;
    /* A node speaks for itself only. */
    if (body->node_id != request->requester.peer_node_id) {
        request->close_after = true;
        refuse(request, ERROR_CLUSTER_AUTHORIZATION_FAILED);
        return;
    }
    const struct catalog_node *node = catalog_node_find(broker->catalog, body->node_id);
    if (node != NULL && body->node_epoch < node->epoch) {
        refuse(request, ERROR_STALE_BROKER_EPOCH);
        return;
    }
    if (!is_sound(body)) {
        refuse(request, ERROR_INVALID_REQUEST);
        return;
    }
    if (body->session_id < 0 && body->repair.partition_index >= 0) {
        repair_read(request);
        return;
    }
    if (body->session_id < 0 && body->sums.step != 0) {
        replica_sums_handle(request);
        return;
    }
    link_wait_end_request(broker->cluster_view, body->node_id, LINK_FETCHES);
    struct replica_session *session;
    enum error error = replica_session_enter(broker->replica_sessions, body, &session);
    if (error != ERROR_NONE) {
        refuse(request, error);
        return;
    }
    struct replica_fetch *fetch = arena_new(&request->arena, sizeof *fetch);
    fetch->request = request;
    fetch->session = session;
    request->handler_state = fetch;
    request->drop_response = drop;
    /* The one that waits goes first, with what it waited for: answers keep the requests' order. */
    if (session->parked != NULL)
        replica_fetch_answer(session->parked);
    /* That answer began a wait. */
    link_wait_end_request(broker->cluster_view, body->node_id, LINK_FETCHES);
    if (replica_session_take(session, body) != ERROR_NONE) {
        request_fail(request);
        return;
    }
    /* A new session's id is told at once: without it nothing can follow. */
    if (body->max_wait_ms <= 0 || body->session_id == 0)
        replica_fetch_answer(fetch);
    else if (!list_empty(&session->urgent))
        replica_fetch_offer(fetch);
    if (!request->completed)
        park(fetch);
}
