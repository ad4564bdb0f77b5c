/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-topics and kafka-get-offsets. */
#include "tools/commands.h"

#include "base/typed_text.h"
#include "tools/topic_description.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"

#include <inttypes.h>

/* "1:2,2:3": the brokers of each partition. */
static struct create_topics_request_creatable_replica_assignment *
assignments_read(struct tool *tool, uint32_t *ret_count)
{
    const char *text = tool_value(tool, "replica-assignment");
    char **partitions = tool_split(tool, text == NULL ? "" : text, ',', ret_count);
    struct create_topics_request_creatable_replica_assignment *all =
        tool_allocate(tool, *ret_count, sizeof *all);
    for (uint32_t i = 0; i < *ret_count; i++) {
        char **ids = tool_split(tool, partitions[i], ':', &all[i].broker_ids_count);
        all[i].partition_index = (int32_t)i;
        all[i].broker_ids = tool_allocate(tool, all[i].broker_ids_count, sizeof(int32_t));
        for (uint32_t j = 0; j < all[i].broker_ids_count; j++)
            all[i].broker_ids[j] =
                (int32_t)tool_parse_number(tool, "replica-assignment", ids[j], INT32_MAX);
    }
    return all;
}

static void configs_read(struct tool *tool, struct create_topics_request_creatable_topic *topic)
{
    uint32_t position = 0;
    topic->configs = tool_allocate(tool, tool->argument_count, sizeof *topic->configs);
    for (const char *pair; (pair = tool_next(tool, "config", &position)) != NULL;) {
        const char *sign = strchr(pair, '=');
        if (sign == NULL)
            tool_fail(tool, "requirement failed: Invalid topic config: all configs to be added "
                            "must be in the format \"key=val\".");
        topic->configs[topic->configs_count++] =
            (struct create_topics_request_creatable_topic_config){
                .name = typed_trim(slice_from(pair, (size_t)(sign - pair))),
                .value = typed_trim(slice_of(sign + 1))};
    }
}

static void topic_create(struct admin *admin, const char *name)
{
    struct tool *tool = admin->tool;
    struct create_topics_request_creatable_topic topic = {
        .name = slice_of(name),
        .num_partitions = (int32_t)tool_number(tool, "partitions", -1, INT32_MAX),
        .replication_factor = (int16_t)tool_number(tool, "replication-factor", -1, INT16_MAX)};
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = (int32_t)admin->request_timeout_ms};
    const struct create_topics_response_creatable_topic_result *result;
    topic.assignments = assignments_read(tool, &topic.assignments_count);
    configs_read(tool, &topic);
    if (strpbrk(name, "._") != NULL)
        tool_print("WARNING: Due to limitations in metric names, topics with a period ('.') or "
                   "underscore ('_') could collide. To avoid issues it is best to use either, but "
                   "not both.\n");
    if (topic.num_partitions == 0)
        tool_fail(tool, "The partitions must be greater than 0");
    if (topic.replication_factor == 0)
        tool_fail(tool, "The replication factor must be between 1 and 32767 inclusive");
    (void)admin_metadata(admin, false); /* Waits until a broker is up. */
    do {
        const struct create_topics_response *response =
            admin_call(admin, NULL, API_CREATE_TOPICS, &request);
        result = ADMIN_ONLY(admin, response->topics);
    } while (admin_retries(admin, result->error_code));
    if (error_from_kafka(result->error_code) == ERROR_TOPIC_ALREADY_EXISTS &&
        tool_has(tool, "if-not-exists"))
        return;
    tool_check(tool, result->error_code, result->error_message);
    tool_print("Created topic %s.\n", name);
}

static void topic_alter(struct admin *admin, const struct metadata_response_topic *old)
{
    struct tool *tool = admin->tool;
    struct create_partitions_request_create_partitions_topic topic = {
        .name = old->name, .count = (int32_t)tool_number(tool, "partitions", 0, INT32_MAX)};
    const struct create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = (int32_t)admin->request_timeout_ms};
    const struct create_partitions_response_create_partitions_topic_result *result;
    uint32_t count;
    const struct create_topics_request_creatable_replica_assignment *all =
        assignments_read(tool, &count);
    if (count > 0)
        topic.assignments = tool_allocate(tool, count, sizeof *topic.assignments);
    for (uint32_t i = old->partitions_count; i < count; i++) /* The list has the old ones too. */
        topic.assignments[topic.assignments_count++] =
            (struct create_partitions_request_create_partitions_assignment){
                .broker_ids = all[i].broker_ids, .broker_ids_count = all[i].broker_ids_count};
    do {
        const struct create_partitions_response *response =
            admin_call(admin, NULL, API_CREATE_PARTITIONS, &request);
        result = ADMIN_ONLY(admin, response->results);
    } while (admin_retries(admin, result->error_code));
    tool_check(tool, result->error_code, result->error_message);
}

static void topic_delete(struct admin *admin, struct slice name)
{
    struct delete_topics_request_delete_topic_state topic = {.name = name};
    const struct delete_topics_request request = {.topics = &topic,
                                                  .topics_count = 1,
                                                  .topic_names = &name,
                                                  .topic_names_count = 1,
                                                  .timeout_ms = (int32_t)admin->request_timeout_ms};
    const struct delete_topics_response_deletable_topic_result *result;
    do {
        const struct delete_topics_response *response =
            admin_call(admin, NULL, API_DELETE_TOPICS, &request);
        result = ADMIN_ONLY(admin, response->responses);
    } while (admin_retries(admin, result->error_code));
    tool_check(admin->tool, result->error_code, result->error_message);
}

static bool is_chosen(const struct tool *tool, const struct metadata_response_topic *topic)
{
    const char *pattern = tool_value(tool, "topic");
    if (topic->is_internal &&
        (tool_has(tool, "exclude-internal") || tool_has(tool, "exclude-internal-topics")))
        return false;
    return pattern == NULL || pattern[0] == '\0' || tool_matches(tool, pattern, topic->name);
}

static void options_check(const struct tool *tool, const char *action)
{
    static const char *const filters[] = {"topics-with-overrides", "under-replicated-partitions",
                                          "unavailable-partitions", "under-min-isr-partitions",
                                          "at-min-isr-partitions"};
    for (size_t i = 0; i < sizeof filters / sizeof filters[0]; i++)
        tool_exclude(tool, filters[i], "list create alter delete topics-with-overrides");
    tool_exclude(tool, "config", "list describe alter delete");
    tool_exclude(tool, "partitions", "list describe delete");
    tool_exclude(tool, "replication-factor", "list describe alter delete replica-assignment");
    tool_exclude(tool, "replica-assignment", "list describe delete");
    tool_exclude(tool, "if-exists", "list create");
    tool_exclude(tool, "if-not-exists", "list describe alter delete");
    tool_exclude(tool, "exclude-internal", "create alter delete");
    if (tool_has(tool, "create"))
        tool_exclude(tool, "replica-assignment", "partitions");
    if (tool_has(tool, "alter"))
        (void)tool_required(tool, "partitions");
    /* An empty pattern would choose every topic. */
    if (strcmp(action, "list") != 0 && strcmp(action, "describe") != 0 &&
        tool_required(tool, "topic")[0] == '\0')
        tool_fail(tool, "--topic is empty");
}

void topics_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    const char *action = tool_action(tool, "list describe create alter delete");
    const char *pattern = tool_value(tool, "topic");
    options_check(tool, action);
    tool->error_prefix = "Error while executing topic command : ";
    if (tool_has(tool, "create")) {
        topic_create(admin, tool_required(tool, "topic"));
        return;
    }
    const struct metadata_response *metadata = admin_metadata(admin, true);
    uint32_t count = 0;
    for (uint32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topic *topic = &metadata->topics[i];
        if (!is_chosen(tool, topic))
            continue;
        count++;
        if (tool_has(tool, "list"))
            tool_print("%.*s\n", SLICE_PRINT(topic->name));
        else if (tool_has(tool, "describe"))
            topic_describe(admin, topic);
        else if (tool_has(tool, "alter"))
            topic_alter(admin, topic);
        else
            topic_delete(admin, topic->name);
    }
    if (count == 0 && tool_has(tool, "list"))
        tool_print("\n");
    else if (count == 0 && pattern != NULL && !tool_has(tool, "if-exists"))
        tool_fail(tool, "Topic '%s' does not exist as expected", pattern);
}

/* ---- kafka-get-offsets ---- */

static int64_t time_read(const struct tool *tool)
{
    static const char *const names[][2] = {
        {"latest", "-1"}, {"earliest", "-2"}, {"max-timestamp", "-3"}};
    const char *text = tool_value(tool, "time");
    for (int i = 0; i < 3; i++) {
        if (text == NULL || strcmp(text, names[i][0]) == 0 || strcmp(text, names[i][1]) == 0)
            return -1 - i;
    }
    return tool_number(tool, "time", -1, INT64_MAX);
}

void get_offsets_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    const char *list = tool_value(tool, "partitions");
    uint32_t listed_count, count = 0;
    char **listed = tool_split(tool, list == NULL ? "" : list, ',', &listed_count);
    int64_t time = time_read(tool);
    const struct metadata_response *metadata = admin_metadata(admin, true);
    for (uint32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topic *topic = &metadata->topics[i];
        uint32_t partition_count = is_chosen(tool, topic) ? topic->partitions_count : 0;
        for (uint32_t partition = 0; partition < partition_count; partition++) {
            bool is_listed = listed_count == 0;
            for (uint32_t j = 0; j < listed_count; j++)
                is_listed |=
                    tool_parse_number(tool, "partitions", listed[j], INT32_MAX) == partition;
            if (!is_listed)
                continue;
            count++;
            int64_t offset = admin_offset(admin, metadata, topic->name, (int32_t)partition, time);
            if (offset >= 0)
                tool_print("%.*s:%u:%" PRId64 "\n", SLICE_PRINT(topic->name), partition, offset);
            else if (offset == ADMIN_NO_LEADER || time == -1 || time == -2)
                tool_warn(tool, "%.*s:%u has no leader", SLICE_PRINT(topic->name), partition);
        }
    }
    if (count == 0)
        tool_fail(tool, "Could not match any topic-partitions with the specified filters");
}
