/* SPDX-License-Identifier: Apache-2.0 */
/* A missing topic gets as many partitions as the input has, and takes records as large. */
#include "commands/pipe/topics.h"

#include "client/await.h"
#include "commands/pipe/checkpoint.h"
#include "commands/pipe/messages.h"
#include "handle/broker.h"
#include "wire/api_create_topics.h"

#include <stdio.h>
#include <stdlib.h>

enum { CREATE_TOPICS_VERSION = 7, LOOKS = 25, LOOK_MS = 200 };
enum { DEFAULT_MESSAGE_BYTES = 1048588, NUMBER_BYTES = 24 };

/* NOT_FOUND: there is no such topic. */
static enum error find_await(struct procedure *self, struct pipe_worker *worker,
                             struct pipe_topic *topic, const char *right)
{
    struct slice name = slice_of(topic->name);
    enum error error =
        client_refresh_await(self, worker->broker, FOREIGN_TOPIC, name, PIPE_REQUEST_MS);
    if (error != ERROR_NONE)
        return pipe_judge(worker, error, "find", topic->name, right);
    const struct catalog_topic *known = catalog_topic_find(worker->broker->catalog, name);
    if (known == NULL || known->partition_count == 0)
        return ERROR_NOT_FOUND;
    topic->id = known->id;
    topic->partition_count = known->partition_count;
    return ERROR_NONE;
}

/* A broker learns of a new topic late, or another pipe is just creating it. */
static enum error expect_await(struct procedure *self, struct pipe_worker *worker,
                               struct pipe_topic *topic, const char *right)
{
    enum error error = find_await(self, worker, topic, right);
    for (int looks = 0; error == ERROR_NOT_FOUND && looks < LOOKS; looks++) {
        (void)pause_await(self, LOOK_MS);
        error = find_await(self, worker, topic, right);
    }
    return error;
}

/* The input's max.message.bytes. It is empty unless it is raised, and this user may see it. */
static enum error size_limit_await(struct procedure *self, struct pipe_worker *worker,
                                   char ret_limit[NUMBER_BYTES])
{
    struct slice name = slice_of(worker->input.name);
    enum error error =
        client_refresh_await(self, worker->broker, FOREIGN_TOPIC_CONFIG, name, PIPE_REQUEST_MS);
    const struct catalog_topic *known = catalog_topic_find(worker->broker->catalog, name);
    const char *limit = known == NULL || known->config == NULL
                            ? NULL
                            : config_set_get(known->config, "max.message.bytes");
    bool is_raised = limit != NULL && strtoll(limit, NULL, 10) > DEFAULT_MESSAGE_BYTES;
    (void)snprintf(ret_limit, NUMBER_BYTES, "%s", is_raised ? limit : "");
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        return ERROR_NONE;
    return pipe_judge(worker, error, "read the settings of", worker->input.name,
                      "DESCRIBE_CONFIGS");
}

static enum error creation_error(struct client_request *request)
{
    const struct create_topics_response *response = request->response;
    return response->topics_count == 1 ? error_from_kafka(response->topics->error_code)
                                       : ERROR_NETWORK;
}

static enum error create_await(struct procedure *self, struct pipe_worker *worker,
                               const struct pipe_topic *topic, const char *size_limit)
{
    struct client_request request;
    struct create_topics_request_creatable_topic_config configs[] = {
        {.name = slice_of("cleanup.policy"), .value = slice_of("compact")},
        {.name = slice_of("max.message.bytes"), .value = slice_of(size_limit)}};
    bool is_state = topic == &worker->state;
    struct create_topics_request_creatable_topic wanted = {
        .name = slice_of(topic->name),
        .num_partitions = (int32_t)worker->input.partition_count,
        .replication_factor = -1,
        .assignments = WIRE_EMPTY,
        .configs = is_state ? configs : configs + 1,
        .configs_count = (uint32_t)(is_state + (size_limit[0] != '\0'))};
    enum error error = client_request_init(&request, worker->broker, SLICE_NULL, API_CREATE_TOPICS,
                                           CREATE_TOPICS_VERSION);
    if (error == ERROR_NONE) {
        struct create_topics_request *body = request.body;
        body->topics = &wanted;
        body->topics_count = 1;
        body->timeout_ms = PIPE_REQUEST_MS;
        request.error_of = creation_error;
        error = client_request_await(self, &request, PIPE_REQUEST_MS);
    }
    client_request_done(&request);
    if (error == ERROR_NONE)
        pipe_say(worker, "created the topic %s", topic->name);
    if (error == ERROR_TOPIC_ALREADY_EXISTS) /* Another worker was faster. */
        return ERROR_NONE;
    return pipe_judge(worker, error, "create", topic->name, "CREATE");
}

/* NOT_FOUND: a new output would lack nothing. */
static enum error output_loss_check_await(struct procedure *self, struct pipe_worker *worker)
{
    struct checkpoint_sum sum;
    enum error error = checkpoint_sum_await(self, worker, &sum);
    if (error != ERROR_NONE)
        return error;
    if (!sum.has_advanced)
        return ERROR_NOT_FOUND;
    error = expect_await(self, worker, &worker->output, "WRITE");
    if (error != ERROR_NOT_FOUND)
        return error;
    return pipe_fail(worker,
                     "there is no topic %s, but the group %s has offsets, so a new topic would "
                     "lack the earlier records. To begin again, reset the offsets or name a new "
                     "--group. To go on without those records, create the topic yourself",
                     worker->output.name, worker->options->group);
}

static enum error provide_await(struct procedure *self, struct pipe_worker *worker,
                                struct pipe_topic *topic, const char *name)
{
    *topic = (struct pipe_topic){.name = name, .partition_count = worker->input.partition_count};
    if (name == NULL || worker->options->dry_run > 0)
        return ERROR_NONE;
    enum error error = find_await(self, worker, topic, "WRITE");
    if (error == ERROR_NOT_FOUND && topic == &worker->output)
        error = output_loss_check_await(self, worker);
    if (error != ERROR_NOT_FOUND)
        return error;
    char size_limit[NUMBER_BYTES];
    error = size_limit_await(self, worker, size_limit);
    if (error == ERROR_NONE)
        error = create_await(self, worker, topic, size_limit);
    return error == ERROR_NONE ? find_await(self, worker, topic, "WRITE") : error;
}

static enum error compaction_check_await(struct procedure *self, struct pipe_worker *worker)
{
    const char *name = worker->state.name;
    enum error error = client_refresh_await(self, worker->broker, FOREIGN_TOPIC_CONFIG,
                                            slice_of(name), PIPE_REQUEST_MS);
    if (error != ERROR_NONE)
        return pipe_judge(worker, error, "read the settings of", name, "DESCRIBE_CONFIGS");
    const struct catalog_topic *known = catalog_topic_find(worker->broker->catalog, slice_of(name));
    if (known == NULL || known->config == NULL)
        return pipe_judge(worker, ERROR_UNKNOWN_TOPIC_OR_PARTITION, "read the settings of", name,
                          "DESCRIBE_CONFIGS");
    const char *policy = config_set_get(known->config, "cleanup.policy");
    if (policy == NULL || strcmp(policy, "compact") != 0)
        return pipe_fail(worker,
                         "retention would remove values from the state %s: set its cleanup.policy "
                         "to compact, or name a topic that does not exist yet",
                         name);
    return ERROR_NONE;
}

static enum error skips_check(struct pipe_worker *worker)
{
    for (size_t i = 0; i < worker->options->skip_count; i++) {
        const struct pipe_skip *skip = &worker->options->skips[i];
        if ((uint32_t)skip->partition >= worker->input.partition_count)
            return pipe_fail(worker, "--skip %d@%lld: %s has no partition %d", skip->partition,
                             (long long)skip->offset, worker->input.name, skip->partition);
    }
    return ERROR_NONE;
}

enum error pipe_topics_open_await(struct procedure *self, struct pipe_worker *worker)
{
    const struct pipe_options *options = worker->options;
    worker->input.name = options->input;
    enum error error = expect_await(self, worker, &worker->input, "READ");
    if (error == ERROR_NOT_FOUND)
        return pipe_fail(worker, "there is no topic %s", options->input);
    if (error == ERROR_NONE)
        error = skips_check(worker);
    if (error == ERROR_NONE)
        error = provide_await(self, worker, &worker->output, options->output);
    if (error == ERROR_NONE)
        error = provide_await(self, worker, &worker->dead, options->dead);
    if (error == ERROR_NONE)
        error = provide_await(self, worker, &worker->state, options->state);
    if (error == ERROR_NONE && options->state != NULL && options->dry_run == 0)
        error = compaction_check_await(self, worker);
    return error;
}

static void topic_check(struct pipe_worker *worker, struct pipe_topic *topic)
{
    if (uuid_is_zero(&topic->id))
        return;
    const struct catalog_topic *known =
        catalog_topic_find(worker->broker->catalog, slice_of(topic->name));
    if (known == NULL || !uuid_equals(&known->id, &topic->id))
        (void)pipe_fail(worker, "the topic %s was deleted, or this user has lost the right to it",
                        topic->name);
    else if (known->partition_count > topic->partition_count)
        topic->partition_count = known->partition_count;
    client_upkeep(worker->broker, &topic->upkeep_ms, FOREIGN_TOPIC, slice_of(topic->name));
}

void pipe_topics_check(struct pipe_worker *worker)
{
    const struct pipe_topic *input = &worker->input, *state = &worker->state;
    topic_check(worker, &worker->input);
    topic_check(worker, &worker->output);
    topic_check(worker, &worker->dead);
    topic_check(worker, &worker->state);
    if (state->name != NULL && (state->partition_count != input->partition_count ||
                                worker->end_count != input->partition_count))
        (void)pipe_fail(worker,
                        "%s has %u partitions and its state %s has %u, but both must keep the same "
                        "count: name a new state topic and a new group",
                        input->name, input->partition_count, state->name, state->partition_count);
}
