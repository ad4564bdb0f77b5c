/* SPDX-License-Identifier: Apache-2.0 */
/* Joins a topic's settings, partitions and ongoing moves. */
#include "tools/topic_description.h"

#include "wire/api_describe_topic_partitions.h"
#include "wire/api_list_partition_reassignments.h"

struct description {
    const struct tool *tool;
    const struct metadata_response_topic *topic;
    const struct describe_configs_response_describe_configs_result *configs;
    const struct list_partition_reassignments_response *moves;
    int64_t min_in_sync;
    bool has_filter;
};

static const struct list_partition_reassignments_response_ongoing_partition_reassignment *
move_find(const struct description *description, int32_t partition)
{
    for (uint32_t i = 0; i < description->moves->topics_count; i++) {
        const struct list_partition_reassignments_response_ongoing_topic_reassignment *topic =
            &description->moves->topics[i];
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            if (topic->partitions[j].partition_index == partition &&
                slice_equals(topic->name, description->topic->name))
                return &topic->partitions[j];
        }
    }
    return NULL;
}

/* Replicas that a move is adding do not count. */
static int64_t factor_of(const struct description *description, int32_t partition, uint32_t count)
{
    const struct list_partition_reassignments_response_ongoing_partition_reassignment *move =
        move_find(description, partition);
    return move == NULL ? count : (int64_t)move->replicas_count - move->adding_replicas_count;
}

static void ids_print(const char *label, const int32_t *ids, uint32_t count)
{
    tool_print("\t%s: ", label);
    for (uint32_t i = 0; i < count; i++)
        tool_print("%s%d", i > 0 ? "," : "", ids[i]);
}

static void partition_print(const struct description *description,
                            const struct describe_topic_partitions_response_partition *partition)
{
    const struct tool *tool = description->tool;
    int32_t index = partition->partition_index;
    int64_t in_sync = partition->isr_nodes_count;
    bool has_leader = partition->leader_id >= 0;
    if (description->has_filter && !(tool_has(tool, "unavailable-partitions") && !has_leader) &&
        !(tool_has(tool, "under-replicated-partitions") &&
          in_sync < factor_of(description, index, partition->replica_nodes_count)) &&
        !(tool_has(tool, "under-min-isr-partitions") &&
          (!has_leader || in_sync < description->min_in_sync)) &&
        !(tool_has(tool, "at-min-isr-partitions") && in_sync == description->min_in_sync))
        return;
    tool_print("\tTopic: %.*s\tPartition: %d", SLICE_PRINT(description->topic->name), index);
    if (has_leader)
        tool_print("\tLeader: %d", partition->leader_id);
    else
        tool_print("\tLeader: none");
    ids_print("Replicas", partition->replica_nodes, partition->replica_nodes_count);
    ids_print("Isr", partition->isr_nodes, partition->isr_nodes_count);
    const struct list_partition_reassignments_response_ongoing_partition_reassignment *move =
        move_find(description, index);
    if (move != NULL) {
        ids_print("Adding Replicas", move->adding_replicas, move->adding_replicas_count);
        ids_print("Removing Replicas", move->removing_replicas, move->removing_replicas_count);
    }
    ids_print("Elr", partition->eligible_leader_replicas,
              partition->eligible_leader_replicas_count);
    ids_print("LastKnownElr", partition->last_known_elr, partition->last_known_elr_count);
    tool_print("\n");
}

static void heading_print(struct tool *tool, const struct description *description)
{
    const struct metadata_response_topic *topic = description->topic;
    const char *settings = "";
    char id[UUID_TEXT_BYTES];
    for (uint32_t i = 0; i < description->configs->configs_count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *config =
            &description->configs->configs[i];
        if (config->config_source != SOURCE_DEFAULT)
            settings = tool_format(tool, "%s%s%.*s=%.*s", settings, settings[0] != '\0' ? "," : "",
                                   SLICE_PRINT(config->name), SLICE_PRINT(config->value));
    }
    if (topic->partitions_count == 0 ||
        (settings[0] == '\0' && tool_has(tool, "topics-with-overrides")))
        return;
    uuid_to_text(&topic->topic_id, id);
    tool_print("Topic: %.*s\tTopicId: %s\tPartitionCount: %u\tReplicationFactor: %d\tConfigs: %s\n",
               SLICE_PRINT(topic->name), id, topic->partitions_count,
               (int)factor_of(description, topic->partitions[0].partition_index,
                              topic->partitions[0].replica_nodes_count),
               settings);
}

/* The broker answers in pages. */
static void partitions_print(struct admin *admin, const struct description *description)
{
    struct describe_topic_partitions_request_topic_request asked = {description->topic->name};
    struct describe_topic_partitions_request_cursor cursor = {.topic_name = asked.name};
    const struct describe_topic_partitions_request request = {
        .topics = &asked, .topics_count = 1, .response_partition_limit = 2000, .cursor = &cursor};
    for (;;) {
        const struct describe_topic_partitions_response *response =
            admin_call(admin, NULL, API_DESCRIBE_TOPIC_PARTITIONS, &request);
        const struct describe_topic_partitions_response_topic *page =
            ADMIN_ONLY(admin, response->topics);
        tool_check(admin->tool, page->error_code, SLICE_NULL);
        for (uint32_t i = 0; i < page->partitions_count; i++)
            partition_print(description, &page->partitions[i]);
        if (response->next_cursor == NULL ||
            response->next_cursor->partition_index <= cursor.partition_index)
            return;
        cursor.partition_index = response->next_cursor->partition_index;
    }
}

void topic_describe(struct admin *admin, const struct metadata_response_topic *topic)
{
    struct tool *tool = admin->tool;
    const struct list_partition_reassignments_request all_moves = {
        .timeout_ms = (int32_t)admin->request_timeout_ms};
    struct description description = {
        .tool = tool,
        .topic = topic,
        .configs = admin_configs(admin, NULL, RESOURCE_TOPIC, topic->name),
        /* As in Kafka's tool, a user who may not list moves gets the rest. */
        .moves = admin_call(admin, NULL, API_LIST_PARTITION_REASSIGNMENTS, &all_moves),
        .has_filter = tool_has(tool, "unavailable-partitions") ||
                      tool_has(tool, "under-replicated-partitions") ||
                      tool_has(tool, "under-min-isr-partitions") ||
                      tool_has(tool, "at-min-isr-partitions")};
    tool_check(tool, description.configs->error_code, description.configs->error_message);
    for (uint32_t i = 0; i < description.configs->configs_count; i++) {
        const struct describe_configs_response_describe_configs_resource_result *config =
            &description.configs->configs[i];
        if (slice_equals_text(config->name, "min.insync.replicas"))
            description.min_in_sync =
                tool_parse_number(tool, "min.insync.replicas",
                                  tool_format(tool, "%.*s", SLICE_PRINT(config->value)), INT32_MAX);
    }
    if (!description.has_filter)
        heading_print(tool, &description);
    if (!tool_has(tool, "topics-with-overrides"))
        partitions_print(admin, &description);
}
