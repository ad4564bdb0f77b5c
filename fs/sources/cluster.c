/* SPDX-License-Identifier: Apache-2.0 */
/* The three kinds of cluster that a mount can have, and the choice among them. */
#include "fs/sources/source.h"

#include "fs/sources/appending.h"
#include "fs/sources/failures.h"
#include "handle/broker.h"

#define TOPICFS_BROKERS                                                                            \
    .has_text_positions = true, .syncs = true, .makes_empty_queues = true,                         \
    .has_partition_quota = true, .has_mirrors = true

#define AS_CLIENT                                                                                  \
    .has_watches = true, .server_word = "broker",                                                  \
    .damage_advice = " (CORRUPT_MESSAGE): see its log",                                            \
    .deletion_advice = "mount with -o rmdir=any to delete them",                                   \
    .append_settings = topic_settings_as_client, .explain = failure_explain_as_client,             \
    .request_fail = request_fail_as_client, .failure_report = failure_report_as_client

static const struct abilities own_cluster = {
    TOPICFS_BROKERS,
    .has_replicas = true,
    .has_exact_sizes = true,
    .tells_setbacks = true,
    .stores_batches = true,
    .has_fast_link = true,
    .checks_rights = true,
    .has_all_names = true,
    .knows_health = true,
    .moves_replicas = true,
    .knows_coordinators = true,
    .keeps_empty_groups = true,
    .server_word = "node",
    .damage_advice = ", or missing in the bucket: see its .health",
    .deletion_advice = "kafka-topics --delete deletes them",
    .append_settings = topic_settings_as_node,
    .explain = failure_explain_as_node,
    .request_fail = request_fail_as_node,
};
static const struct abilities other_topicfs = {TOPICFS_BROKERS, AS_CLIENT};
static const struct abilities any_kafka = {AS_CLIENT};

const struct abilities *cluster_abilities(const struct broker *broker)
{
    if (broker->foreign == NULL)
        return &own_cluster;
    return client_backend(broker)->is_topicfs ? &other_topicfs : &any_kafka;
}
