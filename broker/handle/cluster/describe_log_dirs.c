/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeLogDirs: the data directory, its space, and what each partition takes of it. */
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "partition/tiering.h"
#include "wire/api_describe_log_dirs.h"

/* An error when this node does not have the partition, or not a usable log of it. */
static enum error
fill_partition(struct request *request, struct slice topic, int32_t index,
               struct describe_log_dirs_response_describe_log_dirs_partition *answer)
{
    struct partition *partition = partition_table_find(request->broker->partitions, topic, index);
    struct log *log;
    if (partition == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    answer->partition_index = index;
    if (!partition_has_log(partition))
        return ERROR_NONE; /* Nothing was ever stored: no files need to be made to say so. */
    enum error error = partition_need_log(partition, &request->lookup);
    if (error == ERROR_NONE)
        error = partition_log(partition, &log);
    if (error == ERROR_NONE)
        answer->partition_size = log_local_bytes(log);
    return error;
}

/* The context is the names of all topics, or NULL. A topic's step may come again. */
static bool topic_step(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct describe_log_dirs_request *body = request->body;
    struct describe_log_dirs_response *response = request->response;
    const struct slice *names = walk->context;
    struct describe_log_dirs_response_describe_log_dirs_topic *topic =
        &response->results->topics[index];
    topic->name = names != NULL ? names[index] : body->topics[index].topic;
    topic->partitions_count = 0;
    const struct catalog_topic *known = catalog_topic_find(request->broker->catalog, topic->name);
    if (known == NULL && names != NULL)
        return true;
    uint32_t count = names != NULL ? known->partition_count : body->topics[index].partitions_count;
    topic->partitions = arena_allocate_array(&request->arena, count, sizeof *topic->partitions);
    walk->spent += count;
    for (uint32_t i = 0; i < count && topic->partitions != NULL; i++) {
        enum error error = fill_partition(
            request, topic->name, names != NULL ? (int32_t)i : body->topics[index].partitions[i],
            &topic->partitions[topic->partitions_count]);
        if (error == ERROR_OUT_OF_MEMORY)
            return false;
        topic->partitions_count += error == ERROR_NONE;
    }
    return topic->partitions != NULL;
}

static void drop_empty_topics(struct request_walk *walk)
{
    struct describe_log_dirs_response *response = walk->request->response;
    struct describe_log_dirs_response_describe_log_dirs_result *directory = response->results;
    for (uint32_t i = 0; i < walk->count && !walk->has_failed; i++) {
        if (directory->topics[i].partitions_count > 0)
            directory->topics[directory->topics_count++] = directory->topics[i];
    }
}

void handle_describe_log_dirs(struct request *request)
{
    const struct describe_log_dirs_request *body = request->body;
    struct broker *broker = request->broker;
    struct describe_log_dirs_response *response = request_response(request);
    struct describe_log_dirs_response_describe_log_dirs_result *directory =
        arena_new(&request->arena, sizeof *directory);
    uint32_t count = body->topics_count;
    struct slice *names = body->topics == NULL ? request_topic_names(request, &count) : NULL;
    if (body->topics == NULL && names == NULL) {
        request_fail(request);
        return;
    }
    describe_log_dirs_response_describe_log_dirs_result_init(directory);
    directory->log_dir = slice_of(broker->data_directory);
    directory->topics = arena_allocate_array(&request->arena, count, sizeof *directory->topics);
    struct storage_space free_space;
    if (storage_space(broker->storage, &free_space) == ERROR_NONE) { /* Else -1: not known. */
        directory->total_bytes = (int64_t)free_space.total_bytes;
        directory->usable_bytes = (int64_t)free_space.free_bytes;
    }
    response->results = directory;
    response->results_count = 1;
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = topic_step,
                                             .context = names,
                                             .end = drop_empty_topics,
                                             .has_failed = directory->topics == NULL});
}
