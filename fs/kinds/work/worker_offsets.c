/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's offsets at the coordinator: fetched after an assignment, committed afterwards. One
 * request runs at a time, and the next commit carries all that was confirmed meanwhile. */
#include "client/groups.h"
#include "fs/kinds/work/worker_state.h"
#include "handle/broker.h"
#include "wire/api_offset_commit.h"

#include <stdio.h>

enum { OFFSET_COMMIT_VERSION = 9 };

static struct worker *worker_of(struct client_request *request)
{
    return container_of(request, struct worker, request);
}

static uint32_t dirty_count(const struct worker *worker)
{
    uint32_t count = 0;
    list_each(struct assigned, assigned, &worker->partitions, link)
        count += assigned_is_dirty(assigned);
    return count;
}

/* ---- waiting for a commit ---- */

void worker_waits_check(struct worker *worker, const struct assigned *lost)
{
    list_each_safe(struct commit_wait, wait, &worker->commit_waits, link) {
        if (wait->delivery != NULL) /* It ends when the delivery is settled. */
            continue;
        enum error error = lost != NULL && wait->partition == lost ? ERROR_STALE : worker->error;
        bool is_committed = wait->partition == NULL ? dirty_count(worker) == 0
                                                    : wait->partition->committed >= wait->offset;
        if (!is_committed && error == ERROR_NONE)
            continue;
        list_remove(&wait->link);
        wait->done(wait, error);
    }
}

/* The worker goes on trying to store the outcome. */
static void waits_expire(struct timer *timer)
{
    struct worker *worker = container_of(timer, struct worker, waits_timer);
    struct executor *executor = tree_executor(worker->tree);
    int64_t now_ms = executor_monotonic_ms(executor);
    while (!list_empty(&worker->commit_waits)) {
        struct commit_wait *wait =
            container_of(worker->commit_waits.next, struct commit_wait, link);
        if (wait->until_ms > now_ms) {
            executor_timer_start(executor, timer, wait->until_ms - now_ms);
            return;
        }
        list_remove(&wait->link);
        wait->done(wait, ERROR_REQUEST_TIMED_OUT);
    }
}

void worker_await_commit(struct worker *worker, struct commit_wait *wait)
{
    struct tree *tree = worker->tree;
    wait->until_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    if (!timer_running(&worker->waits_timer)) {
        worker->waits_timer.fire = waits_expire;
        executor_timer_start(tree_executor(tree), &worker->waits_timer,
                             tree->options.write_timeout_ms);
    }
    list_push(&worker->commit_waits, &wait->link);
    if (wait->delivery == NULL) /* One write can add a wait for a delivery with each line. */
        worker_waits_check(worker, NULL);
}

const char *worker_commit_explain(struct tree *tree, const struct commit_wait *wait,
                                  enum error error, char out[REASON_BYTES])
{
    char found[REASON_BYTES];
    if (error == ERROR_REQUEST_TIMED_OUT) {
        const char *cause = tree->explain(tree, tree->root, error, found);
        (void)snprintf(out, REASON_BYTES,
                       "the acknowledgement is not confirmed within timeo, but may be stored while "
                       "the reader keeps its file open: %.800s",
                       cause != NULL ? cause : "see .health");
        return out;
    }
    if (wait->delivery != NULL)
        return worker_queue_explain(error);
    if (error == ERROR_STALE)
        return "the reader lost the partition before the group's offset was stored: the record "
               "may be given again";
    return NULL;
}

/* ---- both requests ---- */

/* A closed file makes one attempt only, so that it leaves the group soon. */
static bool should_retry(struct client_request *request, enum error error)
{
    struct worker *worker = worker_of(request);
    if (worker->is_closing)
        return false;
    if (!client_member_is_outdated(error))
        return client_retry_patiently(request, error);
    client_member_doubt(&worker->member);
    return client_member_is_settled(&worker->member) && !worker->must_seek;
}

/* A commit of an outdated member is sent again after the next assignment. */
static void offsets_answered(struct worker *worker)
{
    enum error error = worker->request.error;
    client_request_done(&worker->request);
    if (worker->is_closing && error != ERROR_NONE) {
        worker_leave(worker);
        return;
    }
    if (worker->error == ERROR_NONE && !client_member_is_outdated(error))
        worker->error = error;
    worker_waits_check(worker, NULL);
    worker_serve(worker);
    worker_offsets_go_on(worker);
}

/* ---- OffsetCommit ---- */

static enum error commit_error(struct client_request *request)
{
    const struct offset_commit_response *response = request->response;
    if (response->topics_count != 1)
        return ERROR_NETWORK;
    for (uint32_t i = 0; i < response->topics[0].partitions_count; i++) {
        if (response->topics[0].partitions[i].error_code != 0)
            return error_from_kafka(response->topics[0].partitions[i].error_code);
    }
    return ERROR_NONE;
}

static void committed(struct client_request *request)
{
    const struct offset_commit_request *body = request->body;
    for (uint32_t i = 0; request->error == ERROR_NONE && i < body->topics->partitions_count; i++) {
        const struct offset_commit_request_partition *sent = &body->topics->partitions[i];
        struct assigned *partition =
            worker_partition_find(worker_of(request), sent->partition_index);
        /* After a cut the partition may have gone back behind this commit. */
        if (partition != NULL && partition->committed < sent->committed_offset &&
            partition->confirmed >= sent->committed_offset)
            partition->committed = sent->committed_offset;
    }
    offsets_answered(worker_of(request));
}

static bool commit_make(struct worker *worker)
{
    struct client_request *request = &worker->request;
    const struct client_member *member = &worker->member;
    client_request_init(request, member->broker, member->user, API_OFFSET_COMMIT,
                        OFFSET_COMMIT_VERSION);
    struct offset_commit_request *body = request->body;
    struct offset_commit_request_topic *topic = arena_new(&request->arena, sizeof *topic);
    struct offset_commit_request_partition *each =
        arena_allocate_array(&request->arena, dirty_count(worker), sizeof *each);
    body->member_id = arena_copy(&request->arena, member->member_id);
    if (each == NULL || slice_is_null(body->member_id))
        return false;
    offset_commit_request_topic_init(topic);
    topic->name = member->topic;
    topic->partitions = each;
    list_each(const struct assigned, partition, &worker->partitions, link) {
        if (!assigned_is_dirty(partition))
            continue;
        struct offset_commit_request_partition *one = &each[topic->partitions_count++];
        offset_commit_request_partition_init(one);
        one->partition_index = partition->consumer.partition;
        one->committed_offset = partition->confirmed;
        one->committed_leader_epoch = assigned_epoch(partition);
        one->committed_metadata = SLICE_EMPTY;
    }
    body->group_id = member->group;
    body->generation_id_or_member_epoch = member->generation;
    body->topics = topic;
    body->topics_count = 1;
    request->error_of = commit_error;
    request->done = committed;
    return true;
}

/* ---- OffsetFetch ---- */

static enum error seek_error(struct client_request *request)
{
    const group_offsets *offsets = client_group_offsets(request);
    if (offsets == NULL)
        return ERROR_NETWORK;
    if (offsets->error_code != 0)
        return error_from_kafka(offsets->error_code);
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        for (uint32_t k = 0; k < offsets->topics[i].partitions_count; k++) {
            if (offsets->topics[i].partitions[k].error_code != 0)
                return error_from_kafka(offsets->topics[i].partitions[k].error_code);
        }
    }
    return ERROR_NONE;
}

/* After a restart the reader may be ahead of the group's offset. */
void worker_position_set(struct assigned *partition, int64_t committed_offset, int32_t epoch)
{
    if (partition == NULL || partition->has_position)
        return;
    partition->has_position = true;
    partition->committed = committed_offset;
    partition->consumer.next =
        partition->given_to > committed_offset ? partition->given_to : committed_offset;
    if (partition->consumer.place.offset > 0 && partition->given_to > committed_offset)
        return; /* The previous program has left the place. */
    const struct worker *worker = partition->consumer.owner;
    epoch = tree_can(worker->tree)
                ->committed_epoch(worker->tree->broker, &worker->topic_id,
                                  partition->consumer.partition, epoch);
    if (committed_offset > 0 && epoch >= 0)
        partition->consumer.place = (struct client_place){committed_offset, epoch, -1};
}

static void sought(struct client_request *request)
{
    struct worker *worker = worker_of(request);
    /* After another assignment the response may be out of date. */
    const group_offsets *offsets =
        request->error == ERROR_NONE && !worker->must_seek ? client_group_offsets(request) : NULL;
    for (uint32_t i = 0; offsets != NULL && i < offsets->topics_count; i++) {
        for (uint32_t k = 0; k < offsets->topics[i].partitions_count; k++) {
            const struct offset_fetch_response_partitions *one = &offsets->topics[i].partitions[k];
            worker_position_set(worker_partition_find(worker, one->partition_index),
                                one->committed_offset, one->committed_leader_epoch);
        }
    }
    offsets_answered(worker);
}

/* Names the partitions: a first offset that a transaction has not committed yet is missing from the
 * list of all. */
static bool seek_make(struct worker *worker)
{
    struct client_request *request = &worker->request;
    const struct client_member *member = &worker->member;
    uint32_t count = (uint32_t)list_length(&worker->partitions);
    client_request_init(request, member->broker, member->user, API_OFFSET_FETCH,
                        OFFSET_FETCH_VERSION);
    if (!client_group_offsets_fill(request, member->group, member->topic, 0))
        return false;
    struct offset_fetch_request *body = request->body;
    struct offset_fetch_request_topics *topic = body->groups->topics;
    topic->partition_indexes = arena_allocate_array(&request->arena, count, sizeof(int32_t));
    topic->partition_indexes_count = 0;
    if (topic->partition_indexes == NULL)
        return false;
    list_each(const struct assigned, partition, &worker->partitions, link)
        if (!partition->has_position)
            topic->partition_indexes[topic->partition_indexes_count++] =
                partition->consumer.partition;
    body->require_stable = true;
    request->error_of = seek_error;
    request->done = sought;
    return true;
}

/* ---- the next request ---- */

static void memory_awaited(struct timer *timer)
{
    worker_offsets_go_on(container_of(timer, struct worker, timer));
}

void worker_offsets_go_on(struct worker *worker)
{
    struct client_request *request = &worker->request;
    if (request->is_running)
        return;
    bool commits = worker->mode != WORKER_TX && client_member_is_settled(&worker->member) &&
                   dirty_count(worker) > 0;
    bool seeks = worker->must_seek && (commits || !worker->is_closing);
    bool is_due = (seeks || commits) && (worker->error == ERROR_NONE || worker->is_closing);
    if (is_due && (seeks ? seek_make(worker) : commit_make(worker))) {
        worker->must_seek = false;
        request->target = client_to_group(worker->member.group);
        request->attempt_ms = client_backend(request->broker)->answer_wait_ms;
        request->should_retry = should_retry;
        client_request_start(request, CLIENT_NO_DEADLINE);
        return;
    }
    client_request_done(request);
    if (worker->is_closing) {
        worker_leave(worker);
    } else if (is_due) {
        worker->timer.fire = memory_awaited;
        executor_timer_start(tree_executor(worker->tree), &worker->timer, CLIENT_MEMORY_WAIT_MS);
    }
}
