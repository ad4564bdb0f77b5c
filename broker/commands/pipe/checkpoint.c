/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata reads "pipe dead=2 ruled_out=6 state=1 partitions=3 program=5e1f03ab". Release 0.5.0
 * writes no program. Any other metadata counts as zeros. */
#include "commands/pipe/checkpoint.h"

#include "base/topic_name.h"
#include "client/await.h"
#include "client/groups.h"
#include "commands/pipe/messages.h"

#include <stdio.h>

struct slice checkpoint_metadata(const struct pipe_checkpoint *checkpoint,
                                 char room[CHECKPOINT_TEXT_BYTES])
{
    (void)snprintf(room, CHECKPOINT_TEXT_BYTES,
                   "pipe dead=%u ruled_out=%u state=%d partitions=%u program=%x",
                   checkpoint->dead_in_row, checkpoint->ruled_out, checkpoint->has_state,
                   checkpoint->first_partitions, checkpoint->program);
    return slice_of(room);
}

static struct pipe_checkpoint checkpoint_of(const struct offset_fetch_response_partitions *answer)
{
    char text[CHECKPOINT_TEXT_BYTES];
    unsigned dead, ruled_out, state, count, program = 0;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(answer->metadata));
    if (sscanf(text, "pipe dead=%9u ruled_out=%1u state=%1u partitions=%9u program=%8x", &dead,
               &ruled_out, &state, &count, &program) < 4)
        return (struct pipe_checkpoint){.offset = answer->committed_offset,
                                        .was_reset = answer->committed_offset >= 0};
    return (struct pipe_checkpoint){
        answer->committed_offset, dead, ruled_out, state != 0, count, program, false};
}

/* A negative partition asks for all. Call client_request_done in any case. */
static enum error group_ask_await(struct procedure *self, struct pipe_worker *worker,
                                  const char *group, int32_t partition,
                                  struct client_request *request)
{
    struct slice topic = partition < 0 ? SLICE_NULL : slice_of(worker->input.name);
    enum error error = client_request_init(request, worker->broker, SLICE_NULL, API_OFFSET_FETCH,
                                           OFFSET_FETCH_VERSION);
    if (error == ERROR_NONE &&
        !client_group_offsets_fill(request, slice_of(group), topic, partition))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE) {
        ((struct offset_fetch_request *)request->body)->require_stable = partition >= 0;
        request->attempt_ms = client_backend(worker->broker)->answer_wait_ms;
        error = client_request_await(self, request, PIPE_REQUEST_MS);
    }
    return error;
}

static enum error ask_await(struct procedure *self, struct pipe_worker *worker, int32_t partition,
                            struct client_request *request)
{
    enum error error = group_ask_await(self, worker, worker->options->group, partition, request);
    return pipe_judge(worker, error, "read the group's offsets of", worker->input.name, "READ");
}

enum error checkpoint_fetch_await(struct procedure *self, struct pipe_worker *worker,
                                  int32_t partition, struct pipe_checkpoint *ret_checkpoint)
{
    struct client_request request;
    enum error error = ask_await(self, worker, partition, &request);
    if (error == ERROR_NONE)
        *ret_checkpoint = checkpoint_of(client_group_offsets(&request)->topics->partitions);
    client_request_done(&request);
    return error;
}

static void topic_sum(const struct pipe_worker *worker,
                      const struct offset_fetch_response_topics *topic, struct checkpoint_sum *sum)
{
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        const struct pipe_checkpoint checkpoint = checkpoint_of(&topic->partitions[i]);
        uint32_t index = (uint32_t)topic->partitions[i].partition_index;
        sum->dead_in_row += checkpoint.dead_in_row;
        sum->ruled_out |= checkpoint.ruled_out;
        sum->has_offset |= checkpoint.offset >= 0;
        sum->has_advanced |= checkpoint.offset > 0 && !checkpoint.was_reset;
        if (checkpoint.first_partitions > 0)
            sum->first_partitions = checkpoint.first_partitions;
        sum->at_end += index < worker->end_count && checkpoint.offset >= worker->ends[index];
    }
}

static const struct offset_fetch_response_topics *input_find(const struct pipe_worker *worker,
                                                             const struct client_request *request)
{
    const group_offsets *offsets = client_group_offsets(request);
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        if (slice_equals_text(offsets->topics[i].name, worker->input.name))
            return &offsets->topics[i];
    }
    return NULL;
}

enum error checkpoint_sum_await(struct procedure *self, struct pipe_worker *worker,
                                struct checkpoint_sum *ret_sum)
{
    struct client_request request;
    enum error error = ask_await(self, worker, -1, &request);
    const struct offset_fetch_response_topics *topic =
        error == ERROR_NONE ? input_find(worker, &request) : NULL;
    *ret_sum = (struct checkpoint_sum){0};
    if (topic != NULL)
        topic_sum(worker, topic, ret_sum);
    client_request_done(&request);
    return error;
}

enum error checkpoint_list_await(struct procedure *self, struct pipe_worker *worker,
                                 struct text *list)
{
    struct client_request request;
    enum error error = ask_await(self, worker, -1, &request);
    const struct offset_fetch_response_topics *topic =
        error == ERROR_NONE ? input_find(worker, &request) : NULL;
    for (uint32_t i = 0; topic != NULL && i < topic->partitions_count; i++) {
        if (topic->partitions[i].committed_offset >= 0)
            text_add(list, " %s,%d,%lld", worker->input.name, topic->partitions[i].partition_index,
                     (long long)topic->partitions[i].committed_offset);
    }
    client_request_done(&request);
    return list->failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error checkpoint_route_check_await(struct procedure *self, struct pipe_worker *worker,
                                        const char *output)
{
    struct client_request request;
    char group[2 * TOPIC_NAME_BYTES_MAX + sizeof ":"];
    (void)snprintf(group, sizeof group, "%s:%s", worker->input.name, output);
    enum error error = group_ask_await(self, worker, group, -1, &request);
    bool has_run = error == ERROR_NONE && input_find(worker, &request) != NULL;
    client_request_done(&request);
    if (has_run)
        return pipe_fail(
            worker,
            "a pipe from %s to %s has run before, but the first output names the "
            "group. To go on where it has stopped, add --group %s. To begin again, add --group %s",
            worker->input.name, output, group, worker->options->group);
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED) /* So that group is not this user's. */
        return ERROR_NONE;
    return pipe_judge(worker, error, "read the group's offsets of", worker->input.name, "READ");
}
