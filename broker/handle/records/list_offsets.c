/* SPDX-License-Identifier: Apache-2.0 */
/* ListOffsets: by timestamp, or by Kafka's special markers. */
#include "handle/handlers.h"
#include "handle/records/leader_hint.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "partition/repair/repairing.h"
#include "partition/tiering.h"
#include "wire/api_list_offsets.h"

enum {
    LIST_LATEST = -1,
    LIST_EARLIEST = -2,
    LIST_MAX_TIMESTAMP = -3,    /* v7+ */
    LIST_EARLIEST_LOCAL = -4,   /* v8+ */
    LIST_LATEST_TIERED = -5,    /* v9+ */
    LIST_EARLIEST_PENDING = -6, /* v11+ */
};

/* Every replica answers this id for its own log, up to its end. */
enum { DEBUGGING_REPLICA_ID = -2 };

static bool marker_known(int64_t timestamp, int16_t version)
{
    switch (timestamp) {
    case LIST_LATEST:
    case LIST_EARLIEST:
        return true;
    case LIST_MAX_TIMESTAMP:
        return version >= 7;
    case LIST_EARLIEST_LOCAL:
        return version >= 8;
    case LIST_LATEST_TIERED:
        return version >= 9;
    case LIST_EARLIEST_PENDING:
        return version >= 11;
    default:
        return timestamp >= 0;
    }
}

/* Every topic has pieces in the backup, but Kafka answers -1 for one that is not tiered. */
static void find_tiered(struct partition *partition, const struct log *log, int64_t marker,
                        struct log_found *found)
{
    struct partition_uploaded uploaded = partition_uploaded(partition);
    bool any = uploaded.end_offset > log_start_offset(log);
    if (!partition_config(partition)->log.remote_enabled)
        return;
    if (marker == LIST_EARLIEST_PENDING) {
        found->offset = any ? uploaded.end_offset : log_start_offset(log);
        found->leader_epoch = log_epoch_at(log, found->offset);
    } else if (any) {
        found->offset = uploaded.end_offset - 1;
        found->leader_epoch = uploaded.last_epoch;
    }
}

static enum error find(struct partition *partition, int64_t timestamp,
                       const struct partition_offsets *offsets, int8_t isolation,
                       struct log_lookup *lookup, struct log_found *ret_found)
{
    struct log *log;
    enum error error = partition_log(partition, &log);
    if (error != ERROR_NONE)
        return error;
    struct log_found found = {.offset = -1, .timestamp = -1, .leader_epoch = -1};
    switch (timestamp) {
    case LIST_LATEST:
        found.offset = isolation == 1 ? offsets->last_stable_offset : offsets->high_watermark;
        found.leader_epoch = offsets->leader_epoch;
        break;
    case LIST_EARLIEST:
    case LIST_EARLIEST_LOCAL:
        found.offset =
            timestamp == LIST_EARLIEST ? offsets->log_start_offset : log_local_start(log);
        found.leader_epoch = log_epoch_at(log, found.offset);
        break;
    case LIST_MAX_TIMESTAMP:
        error = log_find_max_timestamp(log, lookup, &found);
        break;
    case LIST_LATEST_TIERED:
    case LIST_EARLIEST_PENDING:
        find_tiered(partition, log, timestamp, &found);
        break;
    default:
        error = log_find_timestamp(log, timestamp, lookup, &found);
        break;
    }
    /* Kafka: Partition.fetchOffsetForTimestamp. What is not stable yet is not to be found. */
    bool is_searched = timestamp >= 0 || timestamp == LIST_MAX_TIMESTAMP;
    if (isolation == 1 && is_searched && found.offset >= offsets->last_stable_offset)
        found = (struct log_found){.offset = -1, .timestamp = -1, .leader_epoch = -1};
    if (error == ERROR_NONE)
        *ret_found = found;
    return partition_client_error(partition, error);
}

static bool is_overdue(struct request *request)
{
    const struct list_offsets_request *body = request->body;
    const struct broker *broker = request->broker;
    int64_t timeout_ms =
        body->timeout_ms > 0
            ? body->timeout_ms
            : config_node_number(broker->config, "remote.list.offsets.request.timeout.ms");
    return request_bucket_wait_ms(request) >= timeout_ms;
}

static enum error answer_partition(struct request *request, struct slice topic,
                                   const struct list_offsets_request_list_offsets_partition *asked,
                                   struct log_found *ret_found)
{
    const struct list_offsets_request *body = request->body;
    if (!marker_known(asked->timestamp, request->version))
        return ERROR_UNSUPPORTED_VERSION; /* Whether or not there is such a partition, as Kafka. */
    if (!access_allowed(request, ACL_TOPIC, topic))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    struct partition *partition =
        partition_table_find(request->broker->partitions, topic, asked->partition_index);
    if (partition == NULL)
        return leader_hint_absent(request->broker,
                                  catalog_topic_find(request->broker->catalog, topic),
                                  asked->partition_index);
    struct partition_offsets offsets;
    enum error error = partition_check_leader(partition, asked->current_leader_epoch);
    bool is_debugging = body->replica_id == DEBUGGING_REPLICA_ID;
    if (is_debugging && error == ERROR_NOT_LEADER_OR_FOLLOWER &&
        partition_role(partition) == PARTITION_FOLLOWER)
        error = ERROR_NONE;
    if (error == ERROR_NONE)
        error = partition_need_log(partition, &request->lookup);
    if (error == ERROR_NONE)
        error = partition_offsets(partition, &offsets);
    if (error == ERROR_NONE && is_debugging)
        offsets.high_watermark = offsets.last_stable_offset = offsets.log_end_offset;
    struct log_found found = {.offset = -1, .timestamp = -1, .leader_epoch = -1};
    struct piece_watch watch = piece_watch_begin(request->broker->partitions, &request->lookup);
    if (error == ERROR_NONE)
        error = find(partition, asked->timestamp, &offsets, body->isolation_level, &request->lookup,
                     &found);
    if (piece_watch_miss(&watch) != NULL && is_overdue(request) && piece_watch_leave(&watch, NULL))
        error = ERROR_REQUEST_TIMED_OUT;
    /* A new leader does not know yet how much was committed before it: what it does not find may be
     * there (KIP-207). */
    bool above = asked->timestamp == LIST_LATEST || asked->timestamp == LIST_MAX_TIMESTAMP ||
                 (asked->timestamp >= 0 && found.offset < 0);
    if (error == ERROR_NONE && above && partition_epoch_start(partition) > offsets.high_watermark)
        error = request->version >= 5 ? ERROR_OFFSET_NOT_AVAILABLE : ERROR_LEADER_NOT_AVAILABLE;
    if (error == ERROR_NONE)
        *ret_found = found;
    return error;
}

/* A partition asked twice in one request is INVALID_REQUEST for both (Kafka: duplicatePartitions).
 */
static bool is_duplicate(const struct list_offsets_request_list_offsets_topic *topic, uint32_t at)
{
    for (uint32_t i = 0; i < topic->partitions_count && topic->partitions_count <= 1000; i++) {
        if (i != at &&
            topic->partitions[i].partition_index == topic->partitions[at].partition_index)
            return true;
    }
    return false;
}

static bool answer_topic(struct request *request,
                         const struct list_offsets_request_list_offsets_topic *topic,
                         struct list_offsets_response_list_offsets_topic_response *answer)
{
    list_offsets_response_list_offsets_topic_response_init(answer);
    answer->name = topic->name;
    answer->partitions =
        arena_allocate_array(&request->arena, topic->partitions_count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = topic->partitions_count;
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        struct list_offsets_response_list_offsets_partition_response *found =
            &answer->partitions[i];
        list_offsets_response_list_offsets_partition_response_init(found);
        found->partition_index = topic->partitions[i].partition_index;
        struct log_found offset = {.offset = -1, .timestamp = -1, .leader_epoch = -1};
        enum error error =
            is_duplicate(topic, i)
                ? ERROR_INVALID_REQUEST
                : answer_partition(request, topic->name, &topic->partitions[i], &offset);
        found->error_code = error_to_kafka(error);
        found->offset = offset.offset;
        found->timestamp = offset.timestamp;
        found->leader_epoch = offset.leader_epoch;
    }
    return true;
}

static bool topic_step(struct request_walk *walk, uint32_t index)
{
    const struct list_offsets_request *body = walk->request->body;
    struct list_offsets_response *response = walk->request->response;
    response->topics_count = index + 1;
    walk->spent += WALK_LOOKUP_COST * body->topics[index].partitions_count;
    return answer_topic(walk->request, &body->topics[index], &response->topics[index]);
}

void handle_list_offsets(struct request *request)
{
    const struct list_offsets_request *body = request->body;
    struct list_offsets_response *response = request_response(request);
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->topics_count,
                                             .item_cost = 1,
                                             .step = topic_step,
                                             .has_failed = response->topics == NULL});
}
