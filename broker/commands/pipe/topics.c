/* SPDX-License-Identifier: Apache-2.0 */
/* A missing topic gets as many partitions as the input has. */
#include "commands/pipe/topics.h"

#include "client/await.h"
#include "commands/pipe/messages.h"
#include "handle/broker.h"
#include "wire/api_create_topics.h"

enum { CREATE_TOPICS_VERSION = 7, INPUT_LOOKS = 25, LOOK_MS = 200 };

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

static enum error creation_error(struct client_request *request)
{
    const struct create_topics_response *response = request->response;
    return response->topics_count == 1 ? error_from_kafka(response->topics->error_code)
                                       : ERROR_NETWORK;
}

static enum error create_await(struct procedure *self, struct pipe_worker *worker,
                               const struct pipe_topic *topic)
{
    struct client_request request;
    struct create_topics_request_creatable_topic_config compact = {
        .name = slice_of("cleanup.policy"), .value = slice_of("compact")};
    struct create_topics_request_creatable_topic wanted = {
        .name = slice_of(topic->name),
        .num_partitions = (int32_t)worker->input.partition_count,
        .replication_factor = -1,
        .assignments = WIRE_EMPTY,
        .configs = &compact,
        .configs_count = topic == &worker->state};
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

static enum error provide_await(struct procedure *self, struct pipe_worker *worker,
                                struct pipe_topic *topic, const char *name)
{
    *topic = (struct pipe_topic){.name = name, .partition_count = worker->input.partition_count};
    if (name == NULL || worker->options->dry_run > 0)
        return ERROR_NONE;
    enum error error = find_await(self, worker, topic, "WRITE");
    if (error != ERROR_NOT_FOUND)
        return error;
    error = create_await(self, worker, topic);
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

enum error pipe_topics_open_await(struct procedure *self, struct pipe_worker *worker)
{
    const struct pipe_options *options = worker->options;
    worker->input.name = options->input;
    enum error error = find_await(self, worker, &worker->input, "READ");
    /* A broker learns of a new topic late, or the pipe before this one is just creating it. */
    for (int looks = 0; error == ERROR_NOT_FOUND && looks < INPUT_LOOKS; looks++) {
        (void)pause_await(self, LOOK_MS);
        error = find_await(self, worker, &worker->input, "READ");
    }
    if (error == ERROR_NOT_FOUND)
        return pipe_fail(worker, "there is no topic %s", options->input);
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
