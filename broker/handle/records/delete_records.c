/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteRecords (KIP-107): moves the start of logs, and answers once every live replica has moved
 * (Kafka: ReplicaManager.deleteRecords, DelayedDeleteRecords).
 *
 *   handle_delete_records -> own log starts -> replicas behind? -> answer
 *                                               yes -> waits, woken as they report -> answer */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/records/accept_loss.h"
#include "handle/records/leader_hint.h"
#include "handle/records/scrub_orders.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "partition/deletion.h"
#include "wire/api_delete_records.h"

#include <stdio.h>

enum { LOW_WATERMARK_UNKNOWN = -1, RECHECK_MS = 200 };

/* One partition of the request. */
struct deletion {
    struct deletions *deletions;
    struct delete_records_response_delete_records_partition_result *answer;
    struct partition *partition; /* Counted while its replicas are waited for; else NULL. */
    struct partition_wait wait;
    struct partition_deletion own; /* Its offset is where every replica is to begin. */
    bool is_stored;                /* That has ended. */
};

struct deletions {
    struct request *request;
    struct deletion *parts;
    uint32_t count;
    uint32_t capacity;
    uint32_t pending;
    bool is_late; /* Other replicas are not waited for any more. */
    int64_t until_ms;
    struct timer timer;
};

static enum error deletion_check(struct request *request, struct slice topic, int32_t index,
                                 int64_t offset, struct partition **ret_partition)
{
    struct broker *broker = request->broker;
    struct partition *partition = partition_table_find(broker->partitions, topic, index);
    enum error error =
        leader_hint_absent(broker, catalog_topic_find(broker->catalog, topic), index);
    if (partition == NULL && error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        return error;
    if (topic_is_internal(topic) || slice_equals_text(topic, "_schemas"))
        return ERROR_INVALID_TOPIC; /* Kafka: ReplicaManager.deleteRecordsOnLocalLog. */
    if (partition == NULL)
        return error;
    error = partition_check_leader(partition, -1);
    if (error != ERROR_NONE)
        return error;
    /* A topic that only compacts keeps its records (PolicyViolationException in Kafka). */
    if (!partition_config(partition)->log.delete_enabled)
        return ERROR_POLICY_VIOLATION;
    if (offset < -1)
        return ERROR_OFFSET_OUT_OF_RANGE;
    *ret_partition = partition;
    return ERROR_NONE;
}

/* True when nothing more is to be waited for. */
static bool deletion_settled(struct deletion *deletion)
{
    enum error error = deletion->own.error;
    if (error == ERROR_NONE)
        error = partition_check_leader(deletion->partition, -1);
    int64_t low_watermark = partition_low_watermark(deletion->partition);
    bool reached = error == ERROR_NONE && low_watermark >= deletion->own.offset;
    if (error == ERROR_NONE && !reached && deletion->deletions->is_late)
        error = ERROR_REQUEST_TIMED_OUT;
    if (!reached && error == ERROR_NONE)
        return false;
    deletion->answer->error_code = error_to_kafka(error);
    deletion->answer->low_watermark = reached ? low_watermark : LOW_WATERMARK_UNKNOWN;
    partition_wait_remove(&deletion->wait);
    partition_unref(deletion->partition);
    deletion->partition = NULL;
    deletion->deletions->pending--;
    return true;
}

/* One event a topic: Kafka Streams deletes what it has read all the time. */
static void tell_audit(const struct request *request)
{
    const struct delete_records_response *response = request->response;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        uint32_t changed = 0;
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            enum error error = error_from_kafka(response->topics[i].partitions[k].error_code);
            /* In time or not, the leader's log has a new start. */
            changed += error == ERROR_NONE || error == ERROR_REQUEST_TIMED_OUT;
        }
        char change[32];
        (void)snprintf(change, sizeof change, "partitions=%u", changed);
        if (changed > 0)
            audit_done(request, "TOPIC", response->topics[i].name, slice_of(change));
    }
}

static void deletions_end(struct deletions *deletions)
{
    struct request *request = deletions->request;
    ASSERT(deletions->pending == 0);
    request->cancel = NULL;
    executor_timer_stop(request->broker->executor, &deletions->timer);
    tell_audit(request);
    request_complete(request);
}

static void deletion_woken(struct task *task)
{
    struct partition_wait *wait = container_of(task, struct partition_wait, task);
    struct deletion *deletion = container_of(wait, struct deletion, wait);
    wait->posted = false;
    if (!deletion_settled(deletion))
        partition_wait_add(deletion->partition, wait);
    else if (deletion->deletions->pending == 0)
        deletions_end(deletion->deletions);
}

static void deletion_stored(struct partition_deletion *own)
{
    struct deletion *deletion = container_of(own, struct deletion, own);
    deletion->is_stored = true;
    deletion_woken(&deletion->wait.task);
}

/* No wait is woken when a replica reports for the first time, or when its node is fenced. So a
 * timer repeats the check. This node's own disk is waited for even after the timeout. */
static void deletions_check(struct timer *timer)
{
    struct deletions *deletions = container_of(timer, struct deletions, timer);
    struct executor *executor = deletions->request->broker->executor;
    int64_t left_ms = deletions->until_ms - executor_monotonic_ms(executor);
    deletions->is_late = deletions->is_late || left_ms <= 0;
    for (uint32_t i = 0; i < deletions->count; i++) {
        if (deletions->parts[i].partition != NULL && deletions->parts[i].is_stored)
            (void)deletion_settled(&deletions->parts[i]);
    }
    if (deletions->pending == 0)
        deletions_end(deletions);
    else if (!deletions->is_late)
        executor_timer_start(executor, timer, left_ms < RECHECK_MS ? left_ms : RECHECK_MS);
}

static void deletions_cancelled(struct request *request)
{
    struct deletions *deletions = request->handler_state;
    deletions->is_late = true;
    deletions_check(&deletions->timer);
}

static void deletion_begin(struct deletions *deletions, struct slice topic,
                           const struct delete_records_request_delete_records_partition *asked,
                           struct delete_records_response_delete_records_partition_result *answer)
{
    ASSERT(deletions->count < deletions->capacity);
    struct deletion *deletion = &deletions->parts[deletions->count++];
    struct partition *partition = NULL;

    answer->partition_index = asked->partition_index;
    answer->low_watermark = LOW_WATERMARK_UNKNOWN;
    enum error error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (access_allowed(deletions->request, ACL_TOPIC, topic))
        error = deletion_check(deletions->request, topic, asked->partition_index, asked->offset,
                               &partition);
    answer->error_code = error_to_kafka(error);
    if (error != ERROR_NONE)
        return;
    deletion->deletions = deletions;
    deletion->answer = answer;
    deletion->own = (struct partition_deletion){.offset = asked->offset, .done = deletion_stored};
    deletion->partition = partition_ref(partition);
    deletion->wait.task.run = deletion_woken;
    list_init(&deletion->wait.link);
    list_init(&deletion->wait.task.link);
    deletions->pending++;
    partition_delete_records(partition, &deletion->own);
}

static bool deletions_make(struct request *request, struct deletions **ret_deletions)
{
    const struct delete_records_request *body = request->body;
    struct delete_records_response *response = request_response(request);
    struct deletions *deletions = arena_new(&request->arena, sizeof *deletions);
    deletions->request = request;
    for (uint32_t i = 0; i < body->topics_count; i++)
        deletions->capacity += body->topics[i].partitions_count;
    deletions->parts =
        arena_allocate_array(&request->arena, deletions->capacity, sizeof *deletions->parts);
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    if (deletions->parts == NULL || response->topics == NULL)
        return false;
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct delete_records_response_delete_records_topic_result *answer = &response->topics[i];
        answer->name = body->topics[i].name;
        answer->partitions = arena_allocate_array(&request->arena, body->topics[i].partitions_count,
                                                  sizeof *answer->partitions);
        if (answer->partitions == NULL)
            return false;
        answer->partitions_count = body->topics[i].partitions_count;
    }
    *ret_deletions = deletions;
    return true;
}

void handle_delete_records(struct request *request)
{
    const struct delete_records_request *body = request->body;
    struct deletions *deletions;
    if (body->loss_topic.size > 0) {
        accept_loss_handle(request);
        return;
    }
    if (body->scrubs || body->copied_topic.size > 0) {
        scrub_order_handle(request);
        return;
    }
    if (!deletions_make(request, &deletions)) {
        request_end(request, false);
        return;
    }
    const struct delete_records_response *response = request->response;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        for (uint32_t k = 0; k < body->topics[i].partitions_count; k++)
            deletion_begin(deletions, body->topics[i].name, &body->topics[i].partitions[k],
                           &response->topics[i].partitions[k]);
    }
    request->handler_state = deletions;
    request->cancel = deletions_cancelled;
    deletions->until_ms = executor_monotonic_ms(request->broker->executor) + body->timeout_ms;
    deletions->timer.fire = deletions_check;
    deletions_check(&deletions->timer);
}
