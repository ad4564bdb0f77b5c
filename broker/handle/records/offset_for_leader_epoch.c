/* SPDX-License-Identifier: Apache-2.0 */
/* OffsetForLeaderEpoch (KIP-101, KIP-320): where a leader epoch ended, so that a consumer or
 * follower can tell whether its log was cut. */
#include "handle/handlers.h"
#include "handle/records/leader_hint.h"
#include "handle/security/access.h"
#include "wire/api_offset_for_leader_epoch.h"

/* A replica that has copied a compacted log counts missing offsets to the epoch behind them. A
 * reader whose place is among them has lost nothing, so that epoch begins with its first batch. */
static enum error gap_skip(struct request *request, struct partition *partition,
                           int64_t *end_offset)
{
    struct log *log;
    struct log_slice slice;
    if (!partition_config(partition)->compacted || !partition_has_log(partition) ||
        partition_log(partition, &log) != ERROR_NONE || *end_offset < log_start_offset(log) ||
        *end_offset >= log_end_offset(log))
        return ERROR_NONE;
    enum error error = log_read(log, *end_offset, 1, true, LOG_READ_END, &request->lookup, &slice);
    if (error != ERROR_NONE) /* The lower end skips no record. A Fetch reports the damage. */
        return error == ERROR_PENDING ? error : ERROR_NONE;
    if (slice.size > 0 && slice.base_offset > *end_offset)
        *end_offset = slice.base_offset;
    log_slice_release(&slice);
    return ERROR_NONE;
}

static enum error
answer_partition(struct request *request, struct slice topic,
                 const struct offset_for_leader_epoch_request_offset_for_leader_partition *asked,
                 struct offset_for_leader_epoch_response_epoch_end_offset *answer)
{
    if (!access_allows(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, SLICE_NULL) &&
        !access_allowed(request, ACL_TOPIC, topic))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    struct partition *partition =
        partition_table_find(request->broker->partitions, topic, asked->partition);
    if (partition == NULL)
        return leader_hint_absent(
            request->broker, catalog_topic_find(request->broker->catalog, topic), asked->partition);
    enum error error = partition_check_leader(partition, asked->current_leader_epoch);
    if (error == ERROR_NONE)
        error = partition_await_stored(partition, &request->lookup);
    if (error == ERROR_NONE)
        error = partition_epoch_end(partition, asked->leader_epoch, &answer->leader_epoch,
                                    &answer->end_offset);
    return error == ERROR_NONE ? gap_skip(request, partition, &answer->end_offset) : error;
}

void handle_offset_for_leader_epoch(struct request *request)
{
    const struct offset_for_leader_epoch_request *body = request->body;
    struct arena *arena = &request->arena;
    struct offset_for_leader_epoch_response *response = request_response(request);
    response->topics = arena_allocate_array(arena, body->topics_count, sizeof *response->topics);
    if (response->topics == NULL) {
        request_fail(request);
        return;
    }
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct offset_for_leader_epoch_request_offset_for_leader_topic *topic =
            &body->topics[i];
        struct offset_for_leader_epoch_response_offset_for_leader_topic_result *answer =
            &response->topics[i];
        offset_for_leader_epoch_response_offset_for_leader_topic_result_init(answer);
        answer->topic = topic->topic;
        answer->partitions_count = topic->partitions_count;
        answer->partitions =
            arena_allocate_array(arena, topic->partitions_count, sizeof *answer->partitions);
        if (answer->partitions == NULL) {
            request_fail(request);
            return;
        }
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            offset_for_leader_epoch_response_epoch_end_offset_init(&answer->partitions[j]);
            answer->partitions[j].partition = topic->partitions[j].partition;
            answer->partitions[j].error_code = error_to_kafka(answer_partition(
                request, topic->topic, &topic->partitions[j], &answer->partitions[j]));
        }
    }
    request_end_attempt(request, true, handle_offset_for_leader_epoch);
}
