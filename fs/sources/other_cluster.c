/* SPDX-License-Identifier: Apache-2.0 */
/* The abilities of a cluster whose client the mount is, and the choice among the rows. */
#include "client/member.h"
#include "fs/sources/appending.h"
#include "fs/sources/failures.h"
#include "fs/sources/rows.h"

static int64_t answer_wait_ms(const struct tree *tree, int64_t fast_link_ms)
{
    (void)fast_link_ms;
    return tree->options.answer_timeout_ms;
}

/* `ls -l` would make requests for every topic. */
static bool asks_for_time(const struct broker *broker, const struct uuid *topic_id, int32_t index)
{
    (void)broker, (void)topic_id, (void)index;
    return false;
}

static void place_extend(struct client_place *place, int64_t offset, int32_t leader_epoch)
{
    client_place_note(place, offset, -1, leader_epoch);
}

static int32_t committed_epoch(const struct broker *broker, const struct uuid *topic_id,
                               int32_t index, int32_t stored)
{
    (void)broker, (void)topic_id, (void)index;
    return stored;
}

static void writes_prepare(struct tree *tree)
{
    if (tree->kept != NULL || !tree->options.read_only)
        client_producer_prepare(tree->appending->producer);
}

/* The cluster tells all keys that it has, with their values in force. The catalog holds these in
 * place of the topic's own values. */
static bool has_topic_key(const struct catalog_topic *topic, const char *key)
{
    return topic != NULL && config_set_get(topic->config, key) != NULL;
}

static void topic_keys_each(const struct catalog_topic *topic,
                            void (*each)(void *context, const char *key, const char *value),
                            void *context)
{
    config_set_each(topic->config, each, context);
}

static const char *group_value(const struct config_set *node, const struct config_set *own,
                               const char *key)
{
    (void)node;
    return config_set_get(own, key);
}

/* A client does not know which brokers may take replicas. */
static void replicas_change(struct node_op *op, struct slice topic, uint32_t before, uint32_t count)
{
    (void)topic;
    if (count == before)
        node_op_done(op, ERROR_NONE);
    else
        node_op_fail(
            op, ERROR_NOT_PERMITTED,
            "this mount moves no replicas: use kafka-reassign-partitions, or a node's mount");
}

static bool is_cut_off(const struct broker *broker)
{
    (void)broker;
    return false;
}

static const char *group_explain(enum error error, bool is_queue)
{
    _Static_assert(MEMBERS_AFAR_MAX == 100, "the reason names it");
    if (error == ERROR_INCONSISTENT_GROUP_PROTOCOL)
        return "the group's members do not offer the assignor range, or it is no group of "
               "consumers";
    if (error == ERROR_UNSUPPORTED_VERSION && is_queue)
        return "reading a queue needs topicfs, or Kafka 4.2 or newer";
    if (error == ERROR_TOO_MANY_OPEN_FILES)
        return "one mount has at most 100 readers in a consumer group: a queue takes any number";
    return NULL;
}

#define AS_CLIENT                                                                                  \
    .has_watches = true, .names = client_names, .server_word = "broker",                           \
    .damage_advice = " (CORRUPT_MESSAGE): see its log",                                            \
    .deletion_advice = "mount with -o rmdir=any to delete them", .answer_wait_ms = answer_wait_ms, \
    .asks_for_time = asks_for_time, .place_extend = place_extend,                                  \
    .committed_epoch = committed_epoch, .writes_prepare = writes_prepare,                          \
    .raw_refusal = "only the mount of a node writes .raw: a client cannot choose offsets",         \
    .append_settings = topic_settings_as_client, .tx_settings = topic_settings_as_client,          \
    .may_compact = topic_settings_may_compact, .has_topic_key = has_topic_key,                     \
    .topic_keys_each = topic_keys_each, .group_value = group_value,                                \
    .replicas_change_await = replicas_change, .is_cut_off = is_cut_off,                            \
    .refusal_explain = guard_explain_refusal, .group_explain = group_explain,                      \
    .tx_explain = tx_explain_as_client, .explain = failure_explain_as_client,                      \
    .request_fail = request_fail_as_client, .failure_report = failure_report_as_client

static const struct abilities other_topicfs = {
    AS_CLIENT,     .has_text_positions = true,           .has_conditions = true,
    .syncs = true, .policy_error = ERROR_QUOTA_EXCEEDED, .help = &other_topicfs_help,
};

static const struct abilities any_kafka = {
    AS_CLIENT,
    .queue_topics_min = 1,
    .policy_error = ERROR_POLICY_VIOLATION,
    .help = &any_kafka_help,
};

const struct abilities *cluster_abilities(const struct broker *broker)
{
    if (broker->foreign == NULL)
        return &own_cluster_abilities;
    return client_backend(broker)->is_topicfs ? &other_topicfs : &any_kafka;
}
