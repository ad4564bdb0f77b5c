/* SPDX-License-Identifier: Apache-2.0 */
/* The five requests to the share coordinator. Each names one group and partitions by topic id, and
 * each partition is answered on its own. */
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/share/share_state.h"
#include "wire/api_delete_share_group_state.h"
#include "wire/api_initialize_share_group_state.h"
#include "wire/api_read_share_group_state.h"
#include "wire/api_read_share_group_state_summary.h"
#include "wire/api_write_share_group_state.h"

/* One partition of a request. */
struct part {
    struct state_request state;
    struct request *request;
    int16_t *error_code;
    struct slice *error_message;
};

static void part_answer(const struct part *part)
{
    const struct state_request *state = &part->state;
    *part->error_code = error_to_kafka(state->error);
    if (state->error != ERROR_NONE)
        *part->error_message =
            slice_of(state->message != NULL ? state->message : error_text(state->error));
}

static void part_done(struct state_request *state)
{
    struct part *part = container_of(state, struct part, state);
    part_answer(part);
    request_release(part->request);
}

/* Does nothing for a part that was refused before. True: its value is a result. */
static bool part_start(struct part *part, enum state_operation operation)
{
    part->state.operation = operation;
    part->state.done = part_done;
    if (part->state.error == ERROR_NONE &&
        state_request_start(part->request->broker->share_state->coordinator, &part->state))
        request_hold(part->request);
    else
        part_answer(part);
    return part->state.error == ERROR_NONE;
}

/* These five return false when memory is refused. */

static bool initialize_one(struct part *part,
                           const struct initialize_share_group_state_request_partition_data *asked,
                           struct initialize_share_group_state_response_partition_result *answer)
{
    (void)answer;
    const struct catalog *catalog = part->request->broker->catalog;
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &part->state.key.topic_id);
    struct catalog_partition found;
    if (asked->start_offset > 0 && topic != NULL &&
        catalog_partition_find(catalog, topic, asked->partition, &found))
        part->state.value.unseen_epoch = found.leader_epoch + 1;
    part->state.value.state_epoch = asked->state_epoch;
    part->state.value.start_offset = asked->start_offset;
    (void)part_start(part, STATE_INITIALIZE);
    return true;
}

static bool read_one(struct part *part,
                     const struct read_share_group_state_request_partition_data *asked,
                     struct read_share_group_state_response_partition_result *answer)
{
    const struct state_value *value = &part->state.value;
    part->state.value.leader_epoch = asked->leader_epoch;
    struct setback_end ends[STATE_EPOCH_ENDS_MAX];
    uint32_t count = 0;
    for (; count < asked->epoch_ends_count && count < STATE_EPOCH_ENDS_MAX; count++)
        ends[count] = (struct setback_end){asked->epoch_ends[count].epoch,
                                           asked->epoch_ends[count].end_offset};
    part->state.epoch_ends = ends;
    part->state.epoch_end_count = count;
    part->state.setback_epoch = asked->setback_epoch;
    bool has_result = part_start(part, STATE_READ);
    part->state.epoch_ends = NULL;
    if (!has_result)
        return true;
    answer->cut_from = part->state.cut_from;
    answer->cut_to = part->state.cut_to;
    answer->dropped_count = value->dropped_count;
    answer->state_epoch = value->state_epoch;
    answer->start_offset = value->start_offset;
    answer->state_batches = arena_allocate_array(&part->request->arena, value->ranges.count,
                                                 sizeof *answer->state_batches);
    if (answer->state_batches == NULL)
        return false;
    STATE_RANGES_TO_WIRE(answer->state_batches, value->ranges.each, value->ranges.count);
    answer->state_batches_count = (uint32_t)value->ranges.count;
    return true;
}

static bool write_one(struct part *part,
                      const struct write_share_group_state_request_partition_data *asked,
                      struct write_share_group_state_response_partition_result *answer)
{
    (void)answer;
    struct state_range *ranges =
        arena_allocate_array(&part->request->arena, asked->state_batches_count, sizeof *ranges);
    if (ranges == NULL)
        return false;
    STATE_RANGES_FROM_WIRE(ranges, asked->state_batches, asked->state_batches_count);
    part->state.value = (struct state_value){.state_epoch = asked->state_epoch,
                                             .leader_epoch = asked->leader_epoch,
                                             .start_offset = asked->start_offset,
                                             .completed_count = asked->delivery_complete_count,
                                             .dropped_count = asked->dropped_count,
                                             .ranges = {ranges, asked->state_batches_count}};
    (void)part_start(part, STATE_WRITE);
    return true;
}

static bool delete_one(struct part *part,
                       const struct delete_share_group_state_request_partition_data *asked,
                       struct delete_share_group_state_response_partition_result *answer)
{
    (void)asked;
    (void)answer;
    (void)part_start(part, STATE_DELETE);
    return true;
}

static bool summarize_one(struct part *part,
                          const struct read_share_group_state_summary_request_partition_data *asked,
                          struct read_share_group_state_summary_response_partition_result *answer)
{
    (void)asked;
    const struct state_value *value = &part->state.value;
    const struct read_share_group_state_summary_request *body = part->request->body;
    answer->delivery_complete_count = -1;
    answer->waiting_count = answer->dropped_count = -1;
    if (!part_start(part, STATE_SUMMARIZE))
        return true;
    answer->state_epoch = value->state_epoch;
    answer->leader_epoch = value->leader_epoch;
    answer->start_offset = value->start_offset;
    answer->delivery_complete_count = value->completed_count;
    if (body->with_counts) {
        answer->waiting_count = state_ranges_waiting(
            &value->ranges, executor_wall_clock_ms(part->request->broker->executor));
        answer->dropped_count = value->dropped_count;
        answer->commit_timestamp = value->committed_ms;
    }
    return true;
}

static struct part *part_new(struct request *request, enum error refusal, struct state_key key,
                             int16_t *error_code, struct slice *error_message)
{
    struct part *part = arena_allocate(&request->arena, sizeof *part);
    if (part != NULL)
        *part = (struct part){{.key = key, .error = refusal}, request, error_code, error_message};
    return part;
}

static enum error begin(struct request *request)
{
    request_hold(request);
    return access_allowed(request, ACL_CLUSTER, SLICE_NULL) ? ERROR_NONE
                                                            : ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

static void end(struct request *request, bool answered)
{
    if (!answered) { /* As request_fail, once the parts that were started have ended. */
        request->response = NULL;
        request->close_connection = true;
    }
    request_release(request);
}

#define ALLOCATE(array, count)                                                                     \
    (((array) = arena_allocate_array(&request->arena, array##_count = (count),                     \
                                     sizeof *(array))) != NULL)

/* The five have the same shape, but each has structs of its own. */
#define HANDLER(api, one)                                                                          \
    void handle_##api(struct request *request)                                                     \
    {                                                                                              \
        const struct api##_request *body = request->body;                                          \
        struct api##_response *response = request_response(request);                               \
        enum error refusal = begin(request);                                                       \
        bool answered = response != NULL && ALLOCATE(response->results, body->topics_count);       \
        for (uint32_t i = 0; answered && i < body->topics_count; i++) {                            \
            struct state_key key = {body->group_id, body->topics[i].topic_id, 0};                  \
            response->results[i].topic_id = key.topic_id;                                          \
            answered =                                                                             \
                ALLOCATE(response->results[i].partitions, body->topics[i].partitions_count);       \
            for (uint32_t k = 0; answered && k < body->topics[i].partitions_count; k++) {          \
                struct api##_response_partition_result *answer =                                   \
                    &response->results[i].partitions[k];                                           \
                answer->partition = key.partition = body->topics[i].partitions[k].partition;       \
                struct part *part =                                                                \
                    part_new(request, refusal, key, &answer->error_code, &answer->error_message);  \
                answered = part != NULL && one(part, &body->topics[i].partitions[k], answer);      \
            }                                                                                      \
        }                                                                                          \
        end(request, answered);                                                                    \
    }

HANDLER(initialize_share_group_state, initialize_one)
HANDLER(read_share_group_state, read_one)
HANDLER(write_share_group_state, write_one)
HANDLER(delete_share_group_state, delete_one)
HANDLER(read_share_group_state_summary, summarize_one)
