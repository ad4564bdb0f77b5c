/* SPDX-License-Identifier: Apache-2.0 */
/* Commands about the cluster as a whole, which health checks run. */
#include "tools/commands.h"

#include "base/clock.h"
#include "wire/api_describe_quorum.h"

#include <inttypes.h>

static void subcommand_check(const struct tool *tool, const char *only)
{
    uint32_t position = 0;
    const char *word = tool_next(tool, NULL, &position);
    if (word == NULL || strcmp(word, only) != 0)
        tool_fail(tool, "the command '%s' is not supported; only %s is", word == NULL ? "" : word,
                  only);
}

/* ---- kafka-broker-api-versions ---- */

/* Kafka's tool also lists the requests that a broker lacks. These have no schema in wire. */
static const struct {
    int16_t key;
    const char *name;
} other_apis[] = {
    {38, "CreateDelegationToken"},
    {39, "RenewDelegationToken"},
    {40, "ExpireDelegationToken"},
    {41, "DescribeDelegationToken"},
    {68, "ConsumerGroupHeartbeat"},
    {69, "ConsumerGroupDescribe"},
    {71, "GetTelemetrySubscriptions"},
    {72, "PushTelemetry"},
    {76, "ShareGroupHeartbeat"},
    {77, "ShareGroupDescribe"},
    {78, "ShareFetch"},
    {79, "ShareAcknowledge"},
    {83, "InitializeShareGroupState"},
    {84, "ReadShareGroupState"},
    {85, "WriteShareGroupState"},
    {86, "DeleteShareGroupState"},
    {87, "ReadShareGroupStateSummary"},
    {88, "StreamsGroupHeartbeat"},
    {89, "StreamsGroupDescribe"},
    {90, "DescribeShareGroupOffsets"},
    {91, "AlterShareGroupOffsets"},
    {92, "DeleteShareGroupOffsets"},
};

static const char *api_name(int16_t key)
{
    for (size_t i = 0; i < sizeof other_apis / sizeof other_apis[0]; i++) {
        if (other_apis[i].key == key)
            return other_apis[i].name;
    }
    return api_find(key) == NULL ? NULL : api_find(key)->name;
}

static void versions_print(const struct api_versions_response *versions)
{
    const char *separator = "(";
    for (int key = 0; key < API_KEY_OWN_MIN; key++) {
        const struct api_versions_response_api_version *offer = NULL;
        const char *name = api_name((int16_t)key);
        if (name == NULL)
            continue;
        for (uint32_t i = 0; i < versions->api_keys_count; i++)
            offer = versions->api_keys[i].api_key == key ? &versions->api_keys[i] : offer;
        tool_print("%s\n\t%s(%d): ", separator, name, key);
        separator = ",";
        if (offer == NULL)
            tool_print("UNSUPPORTED");
        else if (offer->min_version == offer->max_version)
            tool_print("%d [usable: %d]", offer->max_version, offer->max_version);
        else
            tool_print("%d to %d [usable: %d]", offer->min_version, offer->max_version,
                       offer->max_version);
    }
    tool_print("\n)\n");
}

/* Like Kafka's tool, it tries each bootstrap broker once and does not wait for a closed port. */
void api_versions_run(struct admin *admin)
{
    const struct metadata_request no_topics = {.topics = WIRE_EMPTY};
    const char *problem = NULL;
    while (admin_try(admin, NULL, API_METADATA, &no_topics, &problem) == NULL) {
        if (admin->attempt >= admin->broker_count)
            tool_fail(admin->tool, "Request METADATA failed on brokers: %s", problem);
    }
    const struct metadata_response *metadata = admin_metadata(admin, false);
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        const struct metadata_response_broker *broker = &metadata->brokers[i];
        const char *address = admin_join_address(admin, broker->host, broker->port);
        struct slice rack = slice_is_null(broker->rack) ? slice_of("null") : broker->rack;
        bool answers = admin_try(admin, address, API_METADATA, &no_topics, &problem) != NULL;
        tool_print("%s (id: %d rack: %.*s isFenced: false) -> ", address, broker->node_id,
                   SLICE_PRINT(rack));
        if (answers)
            versions_print(admin->last->versions);
        else
            tool_print("ERROR: %s\n", problem);
    }
}

/* ---- kafka-cluster and cub ---- */

void cluster_run(struct admin *admin)
{
    subcommand_check(admin->tool, "cluster-id");
    const struct metadata_response *metadata = admin_metadata(admin, false);
    tool_print("Cluster ID: %.*s\n", SLICE_PRINT(metadata->cluster_id));
}

/* cub kafka-ready BROKERS SECONDS */
void cub_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    const char *words[4];
    uint32_t position = 0;
    subcommand_check(tool, "kafka-ready");
    for (int i = 0; i < 4; i++)
        words[i] = tool_next(tool, NULL, &position);
    if (words[1] == NULL || words[2] == NULL || words[3] != NULL)
        tool_fail(tool, "usage: cub kafka-ready -b HOST:PORT EXPECTED_BROKERS TIMEOUT_SECONDS");
    int64_t expected = tool_parse_number(tool, "the count of brokers", words[1], INT32_MAX);
    admin->timeout_ms = tool_parse_number(tool, "the timeout", words[2], INT32_MAX) * 1000;
    int64_t deadline_ms = admin_now_ms(admin) + admin->timeout_ms;
    for (uint32_t count; (count = admin_metadata(admin, false)->brokers_count) < expected;) {
        if (admin_now_ms(admin) >= deadline_ms)
            tool_fail(tool, "Expected %" PRId64 " brokers but found only %u.", expected, count);
        admin_pause();
    }
}

/* ---- kafka-metadata-quorum ---- */

static void endpoints_print(const struct describe_quorum_response *response, int32_t id)
{
    for (uint32_t i = 0; i < response->nodes_count; i++) {
        const struct describe_quorum_response_node *node = &response->nodes[i];
        for (uint32_t j = 0; node->node_id == id && j < node->listeners_count; j++) {
            const struct describe_quorum_response_listener *listener = &node->listeners[j];
            tool_print("%s\"%.*s://%.*s:%u\"%s", j == 0 ? ", \"endpoints\": [" : ", ",
                       SLICE_PRINT(listener->name), SLICE_PRINT(listener->host), listener->port,
                       j + 1 == node->listeners_count ? "]" : "");
        }
    }
}

static void replicas_print(const char *label, const struct describe_quorum_response *response,
                           const struct describe_quorum_response_replica_state *replicas,
                           uint32_t count)
{
    char directory[UUID_TEXT_BYTES];
    tool_print("%-24s[", label);
    for (uint32_t i = 0; i < count; i++) {
        tool_print("%s{\"id\": %d", i > 0 ? ", " : "", replicas[i].replica_id);
        uuid_to_text(&replicas[i].replica_directory_id, directory);
        if (!uuid_is_zero(&replicas[i].replica_directory_id))
            tool_print(", \"directoryId\": \"%s\"", directory);
        endpoints_print(response, replicas[i].replica_id);
        tool_print("}");
    }
    tool_print("]\n");
}

static void lag_print(const struct tool *tool,
                      const struct describe_quorum_response_partition_data *quorum)
{
    const struct describe_quorum_response_replica_state *leader = NULL, *last = NULL;
    for (uint32_t i = 0; i < quorum->current_voters_count; i++) {
        const struct describe_quorum_response_replica_state *voter = &quorum->current_voters[i];
        leader = voter->replica_id == quorum->leader_id ? voter : leader;
        last = last == NULL || voter->log_end_offset < last->log_end_offset ? voter : last;
    }
    if (leader == NULL)
        tool_fail(tool, "the quorum has no leader");
    int64_t lag_ms = last == leader ? 0 : -1;
    if (leader->last_caught_up_timestamp >= 0 && last->last_caught_up_timestamp >= 0)
        lag_ms = leader->last_caught_up_timestamp - last->last_caught_up_timestamp;
    tool_print("MaxFollowerLag:         %" PRId64 "\nMaxFollowerLagTimeMs:   %" PRId64 "\n",
               leader->log_end_offset - last->log_end_offset, lag_ms);
}

void quorum_run(struct admin *admin)
{
    struct describe_quorum_request_partition_data partition = {0};
    struct describe_quorum_request_topic_data topic = {slice_of("__cluster_metadata"), &partition,
                                                       1};
    const struct describe_quorum_request request = {&topic, 1};
    const struct describe_quorum_response *response;
    const struct describe_quorum_response_partition_data *quorum = NULL;
    subcommand_check(admin->tool, "describe");
    (void)tool_action(admin->tool, "status");
    const struct metadata_response *metadata = admin_metadata(admin, false);
    do {
        response = admin_call(admin, NULL, API_DESCRIBE_QUORUM, &request);
        quorum = NULL;
        if (response->error_code == 0) {
            const struct describe_quorum_response_topic_data *answer =
                ADMIN_ONLY(admin, response->topics);
            quorum = ADMIN_ONLY(admin, answer->partitions);
        }
    } while (admin_retries(admin,
                           (int16_t)(quorum == NULL ? response->error_code : quorum->error_code)));
    if (quorum == NULL)
        tool_fail(admin->tool, "%s",
                  tool_exception(admin->tool, response->error_code, response->error_message));
    tool_check(admin->tool, quorum->error_code, quorum->error_message);
    tool_print("ClusterId:              %.*s\nLeaderId:               %d\n"
               "LeaderEpoch:            %d\nHighWatermark:          %" PRId64 "\n",
               SLICE_PRINT(metadata->cluster_id), quorum->leader_id, quorum->leader_epoch,
               quorum->high_watermark);
    lag_print(admin->tool, quorum);
    replicas_print("CurrentVoters:", response, quorum->current_voters,
                   quorum->current_voters_count);
    replicas_print("CurrentObservers:", response, quorum->observers, quorum->observers_count);
}
