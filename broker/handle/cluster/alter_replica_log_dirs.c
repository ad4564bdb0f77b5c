/* SPDX-License-Identifier: Apache-2.0 */
/* AlterReplicaLogDirs (KIP-113): a node has one data directory, where every replica of its is
 * already. Kafka's ReplicaManager.alterReplicaLogDirs. */
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "wire/api_alter_replica_log_dirs.h"

static enum error check(const struct request *request, struct slice path, struct slice topic,
                        int32_t index)
{
    const struct broker *broker = request->broker;
    if (!slice_equals_text(path, broker->data_directory))
        return ERROR_LOG_DIR_NOT_FOUND;
    const struct catalog_topic *known = catalog_topic_find(broker->catalog, topic);
    if (known == NULL || index < 0 || (uint32_t)index >= known->partition_count)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    return partition_table_find(broker->partitions, topic, index) == NULL
               ? ERROR_NOT_LEADER_OR_FOLLOWER
               : ERROR_NONE;
}

static bool
fill_topic(struct request *request, bool is_allowed, struct slice path,
           const struct alter_replica_log_dirs_request_alter_replica_log_dir_topic *asked,
           struct alter_replica_log_dirs_response_alter_replica_log_dir_topic_result *answer)
{
    alter_replica_log_dirs_response_alter_replica_log_dir_topic_result_init(answer);
    answer->topic_name = asked->name;
    answer->partitions =
        arena_allocate_array(&request->arena, asked->partitions_count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = asked->partitions_count;
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        answer->partitions[i].partition_index = asked->partitions[i];
        answer->partitions[i].error_code =
            error_to_kafka(is_allowed ? check(request, path, asked->name, asked->partitions[i])
                                      : ERROR_CLUSTER_AUTHORIZATION_FAILED);
    }
    return true;
}

void handle_alter_replica_log_dirs(struct request *request)
{
    const struct alter_replica_log_dirs_request *body = request->body;
    struct alter_replica_log_dirs_response *response = request_response(request);
    bool is_allowed = access_allowed(request, ACL_CLUSTER, SLICE_NULL);
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->dirs_count; i++)
        count += body->dirs[i].topics_count;
    response->results = arena_allocate_array(&request->arena, count, sizeof *response->results);
    bool filled = response->results != NULL;
    for (uint32_t i = 0; filled && i < body->dirs_count; i++) {
        for (uint32_t k = 0; filled && k < body->dirs[i].topics_count; k++)
            filled = fill_topic(request, is_allowed, body->dirs[i].path, &body->dirs[i].topics[k],
                                &response->results[response->results_count++]);
    }
    request_end(request, filled);
}
