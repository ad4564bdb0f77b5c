/* SPDX-License-Identifier: Apache-2.0 */
/* The node's parts kept in step: what the catalog says about this node becomes partitions. */
#include "handle/broker.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/ids.h"
#include "base/memory.h"
#include "catalog/agreement.h"
#include "catalog/mirroring.h"
#include "catalog/restoring.h"
#include "catalog/roles.h"
#include "catalog/setback.h"
#include "group/expiry.h"
#include "group/group.h"
#include "handle/cluster/noted_rewinds.h"
#include "handle/config_layers.h"
#include "handle/groups/group_catalog.h"
#include "handle/proposal.h"
#include "handle/records/producer_ids.h"
#include "handle/records/write_checks.h"
#include "handle/security/access.h"
#include "handle/security/login.h"
#include "handle/security/quotas.h"
#include "handle/security/rehearsal.h"
#include "handle/share/share_state.h"
#include "handle/topics/internal_topics.h"
#include "handle/topics/tier_keys.h"
#include "partition/mirrored.h"
#include "partition/repair/repairing.h"
#include "partition/restoring.h"
#include "partition/unsettled.h"
#include "record/codec.h"
#include "transaction/transaction.h"

static bool list_contains(const char *list, const char *word)
{
    struct slice element;
    while (config_list_next(&list, &element)) {
        if (slice_equals_text(element, word))
            return true;
    }
    return false;
}

static int8_t compression_codec(const char *type)
{
    enum codec codec;
    if (strcmp(type, "producer") == 0)
        return -1;
    if (strcmp(type, "uncompressed") == 0)
        return CODEC_NONE;
    return codec_from_name(type, &codec) ? (int8_t)codec : -1;
}

static int32_t compression_level(const struct broker *broker, const struct config_set *topic,
                                 int8_t codec)
{
    switch (codec) {
    case CODEC_GZIP:
        return (int32_t)config_topic_number(broker->config, topic, "compression.gzip.level");
    case CODEC_LZ4:
        return (int32_t)config_topic_number(broker->config, topic, "compression.lz4.level");
    case CODEC_ZSTD:
        return (int32_t)config_topic_number(broker->config, topic, "compression.zstd.level");
    default:
        return 0;
    }
}

/* internal.segment.bytes, for tests, is not bounded below as segment.bytes is. */
static int64_t segment_bytes(const struct config_set *node, const struct config_set *topic)
{
    if (config_topic_value(node, topic, "internal.segment.bytes", NULL) != NULL)
        return config_topic_number(node, topic, "internal.segment.bytes");
    return config_topic_number(node, topic, "segment.bytes");
}

/* Never fewer than the cluster goes by when it elects: a node's own value below that would let the
 * high watermark move while eligible leader replicas are kept (KIP-966). */
int32_t broker_min_insync_replicas(const struct broker *broker, const struct config_set *topic)
{
    const struct config_set *cluster = catalog_node_config(broker->catalog, -1);
    int64_t own = config_topic_number(broker->config, topic, "min.insync.replicas");
    int64_t agreed =
        cluster == NULL ? 1 : config_topic_number(cluster, topic, "min.insync.replicas");
    return (int32_t)(own > agreed ? own : agreed);
}

/* A log that must be compacted within some time is rolled by then (KIP-354; Kafka:
 * LogConfig.maxSegmentMs): the active segment never is. */
static int64_t segment_ms(const struct config_set *node, const struct config_set *topic,
                          bool compacted)
{
    int64_t segment = config_topic_number(node, topic, "segment.ms");
    int64_t lag = config_topic_number(node, topic, "max.compaction.lag.ms");
    return compacted && lag < segment ? lag : segment;
}

struct partition_config broker_partition_config(const struct broker *broker,
                                                const struct config_set *topic)
{
    const struct config_set *node = broker->config;
    const char *policy = config_topic_value(node, topic, "cleanup.policy", NULL);
    const char *durability = config_topic_value(node, topic, "topicfs.durability", NULL);
    const char *timestamp = config_topic_value(node, topic, "message.timestamp.type", NULL);
    int8_t codec = compression_codec(config_topic_value(node, topic, "compression.type", NULL));
    struct partition_config config = {
        .log =
            {
                .segment_bytes = segment_bytes(node, topic),
                .segment_ms = segment_ms(node, topic, list_contains(policy, "compact")),
                .segment_jitter_ms = config_topic_number(node, topic, "segment.jitter.ms"),
                .segment_index_bytes = config_topic_number(node, topic, "segment.index.bytes"),
                .index_interval_bytes = config_topic_number(node, topic, "index.interval.bytes"),
                .retention_ms = config_topic_number(node, topic, "retention.ms"),
                .retention_bytes = config_topic_number(node, topic, "retention.bytes"),
                .file_delete_delay_ms = config_topic_number(node, topic, "file.delete.delay.ms"),
                .producer_id_expiration_ms = config_node_number(node, "producer.id.expiration.ms"),
                .delete_enabled = list_contains(policy, "delete"),
                .compact_enabled = list_contains(policy, "compact"),
                .min_compaction_lag_ms = config_topic_number(node, topic, "min.compaction.lag.ms"),
                .max_compaction_lag_ms = config_topic_number(node, topic, "max.compaction.lag.ms"),
                .delete_retention_ms = config_topic_number(node, topic, "delete.retention.ms"),
                .min_cleanable_ratio = config_topic_ratio(node, topic, "min.cleanable.dirty.ratio"),
            },
        .durability = strcmp(durability, "fsync") == 0 ? PARTITION_FSYNC : PARTITION_REPLICATED,
        .max_message_bytes = (int32_t)config_topic_number(node, topic, "max.message.bytes"),
        .max_decompressed_message_bytes =
            (int32_t)config_topic_number(node, topic, "max.decompressed.message.bytes"),
        .min_insync_replicas = broker_min_insync_replicas(broker, topic),
        .compacted = list_contains(policy, "compact"),
        .log_append_time = strcmp(timestamp, "LogAppendTime") == 0,
        .timestamp_before_max_ms =
            config_topic_number(node, topic, "message.timestamp.before.max.ms"),
        .timestamp_after_max_ms =
            config_topic_number(node, topic, "message.timestamp.after.max.ms"),
        .compression_codec = codec,
        .compression_level = compression_level(broker, topic, codec),
        .schemas = schema_rules_of(node, topic),
    };
    tier_keys_apply(node, topic, &config);
    return config;
}

bool broker_replica_arrives(const struct broker *broker, const char *name, int32_t index)
{
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, slice_of(name));
    struct catalog_partition known;
    if (topic == NULL)
        topic = catalog_trash_find(broker->catalog, slice_of(name));
    return topic != NULL && catalog_partition_find(broker->catalog, topic, index, &known) &&
           !known.placed && ids_contain(known.adding, known.adding_count, broker->node_id) &&
           !ids_contain(known.isr, known.isr_count, broker->node_id);
}

bool broker_replica_throttled(const struct broker *broker, const char *topic, int32_t index,
                              const char *key)
{
    const struct catalog_topic *known = catalog_topic_find(broker->catalog, slice_of(topic));
    if (known == NULL)
        return false;
    const char *list = config_topic_value(broker->config, known->config, key, NULL);
    char own[32];
    (void)snprintf(own, sizeof own, "%d:%d", (int)index, (int)broker->node_id);
    return list_contains(list, "*") || list_contains(list, own);
}

int32_t broker_controller_id(const struct broker *broker)
{
    return broker->controller_id != NULL ? broker->controller_id(broker) : broker->node_id;
}

int32_t broker_controller_for_clients(const struct broker *broker)
{
    int32_t id = broker_controller_id(broker);
    return id < 0 || roles_is_broker(broker->catalog, id) ? id : broker->node_id;
}

struct cluster_name broker_cluster_id(const struct broker *broker)
{
    struct uuid id = catalog_cluster_id(broker->catalog);
    return cluster_name_shown(&broker->cluster_name, &id);
}

struct broker_follower {
    struct broker *broker;
    struct config_set *config; /* broker->config. */
    struct catalog_watcher watcher;
    bool is_all_closed;       /* By a restore. */
    struct timer retry_timer; /* Something was left out for want of memory. */
};

enum { RETRY_MS = 100 };

static bool hosts(const struct catalog_partition *partition, int32_t node_id)
{
    return ids_contain(partition->replicas, partition->replica_count, node_id);
}

static void elect_coordinator(struct broker *broker, const struct catalog_topic *topic,
                              int32_t index, bool was_leader, bool leads)
{
    if (leads == was_leader)
        return;
    if (broker->groups != NULL && strcmp(topic->name, "__consumer_offsets") == 0)
        (leads ? group_coordinator_elected : group_coordinator_resigned)(broker->groups, index);
    if (broker->transactions != NULL && strcmp(topic->name, "__transaction_state") == 0)
        (leads ? transaction_coordinator_elected
               : transaction_coordinator_resigned)(broker->transactions, index);
    if (broker->share_state != NULL && strcmp(topic->name, SHARE_STATE_TOPIC) == 0)
        (leads ? state_coordinator_elected
               : state_coordinator_resigned)(broker->share_state->coordinator, index);
}

static struct partition_assignment assignment_of(const struct catalog_topic *topic,
                                                 const struct catalog_partition *known,
                                                 int32_t node_id)
{
    struct partition_assignment assignment = {
        .directory = topic->directory,
        .in_trash = topic->deleted_ms != 0,
        .leader = known->leader,
        .leader_epoch = known->leader_epoch,
        .partition_epoch = known->partition_epoch,
        .recovering = known->recovering,
        .comparing = known->comparing,
        .doubted_epoch = known->doubted_epoch,
        .is_eligible = ids_contain(known->elr, known->elr_count, node_id),
        .replica_count = known->replica_count,
        .isr_count = known->isr_count,
        .arriving_count = catalog_partition_arriving(known),
    };
    memcpy(assignment.replicas, known->replicas, sizeof assignment.replicas);
    memcpy(assignment.isr, known->isr, sizeof assignment.isr);
    return assignment;
}

_Static_assert((int)PARTITION_REPLICAS_MAX == (int)CATALOG_REPLICAS_MAX, "the same replicas");

static bool leads(const struct broker *broker, const struct catalog_topic *topic, int32_t index)
{
    const struct partition *local = partition_table_find_id(broker->partitions, &topic->id, index);
    return local != NULL && (partition_leads(local) || partition_leads_offline(local));
}

static bool is_closed(const struct broker *broker, const struct catalog_topic *topic, int32_t index)
{
    return catalog_is_restoring(broker->catalog, &topic->id, index) ||
           catalog_awaits_refill(broker->catalog) ||
           (!topic->internal && catalog_restore_closes_all(broker->catalog));
}

static void follow_mirroring(const struct broker *broker, struct partition *local)
{
    struct uuid id = partition_topic_id(local);
    int32_t index = partition_index(local);
    struct mirrored_partition noted = mirrored_partition_of(broker->catalog, &id, index);
    bool is_sealed = noted.state == MIRRORED_SEALED;
    const char *rewinds =
        catalog_note_find(broker->catalog, (struct catalog_note){NOTE_REWINDS, id, index});
    partition_set_mirroring(local, (struct partition_mirroring){
                                       .is_closed = mirrored_is_closed(broker->catalog, &id, index),
                                       .is_rewinding = noted.state == MIRRORED_REWINDING,
                                       .sealed_epoch = is_sealed ? noted.leader_epoch : 0,
                                       .sealed_offset = is_sealed ? noted.offset : 0,
                                       .rewinds = rewinds_read(rewinds)});
}

/* OUT_OF_MEMORY: it is not yet what the catalog says. */
static enum error follow_partition(struct broker *broker, const struct catalog_topic *topic,
                                   const struct partition_config *config, int32_t index)
{
    struct catalog_partition known;
    bool found = catalog_partition_find(broker->catalog, topic, index, &known);
    ASSERT(found);
    bool led = leads(broker, topic, index);
    struct partition *local = partition_table_find_id(broker->partitions, &topic->id, index);
    enum error error = ERROR_NONE;
    if (hosts(&known, broker->node_id)) {
        struct partition_assignment assignment = assignment_of(topic, &known, broker->node_id);
        error = partition_table_assign(broker->partitions, topic->name, &topic->id, index, config,
                                       &assignment, &local, NULL);
        if (error == ERROR_NONE) {
            partition_set_restoring(local, is_closed(broker, topic, index));
            follow_mirroring(broker, local);
            partition_set_setback(local, catalog_setback_epoch(broker->catalog, topic, index));
        }
    } else if (local != NULL) {
        partition_retire(local, known.doubted_epoch);
    }
    elect_coordinator(broker, topic, index, led, leads(broker, topic, index));
    return error;
}

/* What lies in the trash stays whole, however old it gets there. */
static struct partition_config config_adjusted(const struct broker *broker,
                                               const struct catalog_topic *topic,
                                               struct partition_config config)
{
    internal_config_apply(topic, &config);
    /* A mirror's log starts where the source's does. */
    struct mirrored_topic mirrored;
    bool is_mirror =
        mirrored_topic_find(broker->catalog, &topic->id, &mirrored) && !mirrored.is_switched;
    if (topic->deleted_ms != 0 || broker->only_reads || is_mirror) {
        config.log.retention_ms = -1;
        config.log.retention_bytes = -1;
    }
    if (broker->only_reads)
        config.log.local_retention_ms = config.log.local_retention_bytes = -1;
    return config;
}

static struct partition_config config_of(const struct broker *broker,
                                         const struct catalog_topic *topic)
{
    return config_adjusted(broker, topic, broker_partition_config(broker, topic->config));
}

static void follow_topic(struct broker_follower *follower, const struct catalog_topic *topic)
{
    struct broker *broker = follower->broker;
    struct partition_config config = config_of(broker, topic);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        if (follow_partition(broker, topic, &config, (int32_t)i) != ERROR_NONE)
            executor_timer_start(broker->executor, &follower->retry_timer, RETRY_MS);
    }
}

static void topic_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    follow_topic(container_of(watcher, struct broker_follower, watcher), topic);
}

/* The others stay as they are: a topic may have thousands. */
static void partitions_changed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                               const int32_t *indexes, uint32_t count)
{
    struct broker_follower *follower = container_of(watcher, struct broker_follower, watcher);
    struct broker *broker = follower->broker;
    /* Reading the settings costs more than the roles of a small topic, and they have not changed.
     */
    const struct partition *local =
        partition_table_find_id(broker->partitions, &topic->id, indexes[0]);
    struct partition_config config =
        local != NULL ? *partition_config(local) : config_of(broker, topic);
    for (uint32_t i = 0; i < count; i++) {
        if (follow_partition(broker, topic, &config, indexes[i]) != ERROR_NONE)
            executor_timer_start(broker->executor, &follower->retry_timer, RETRY_MS);
    }
}

static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct broker *broker = container_of(watcher, struct broker_follower, watcher)->broker;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct partition *local =
            partition_table_find_id(broker->partitions, &topic->id, (int32_t)i);
        elect_coordinator(broker, topic, (int32_t)i, true, false);
        if (local != NULL)
            partition_remove(local);
    }
    if (broker->groups != NULL)
        group_coordinator_topic_deleted(broker->groups, slice_of(topic->directory));
    if (broker->share_state != NULL)
        state_coordinator_topic_deleted(broker->share_state->coordinator);
}

/* Into the trash or out of it: replicas stay. */
static void topic_renamed(struct catalog_watcher *watcher, const struct catalog_topic *topic,
                          struct slice former)
{
    (void)former;
    struct broker_follower *follower = container_of(watcher, struct broker_follower, watcher);
    struct broker *broker = follower->broker;
    struct partition_config config = config_of(broker, topic);
    follow_topic(follower, topic);
    partition_table_configure_id(broker->partitions, &topic->id, &config);
}

static void configure_topic(struct broker *broker, const struct catalog_topic *topic)
{
    struct partition_config config = config_of(broker, topic);
    partition_table_configure_id(broker->partitions, &topic->id, &config);
}

/* Most topics have the same settings as the one before, and reading them is the slow part. */
static void reconfigure(struct broker *broker)
{
    const struct config_set *settings = NULL;
    struct partition_config read = broker_partition_config(broker, NULL);
    catalog_for_held(topic, broker->catalog) {
        if (!config_set_equals(settings, topic->config))
            read = broker_partition_config(broker, topic->config);
        settings = topic->config;
        struct partition_config config = config_adjusted(broker, topic, read);
        partition_table_configure_id(broker->partitions, &topic->id, &config);
    }
}

struct partition_cleaner_options broker_cleaner_options(const struct config_set *config)
{
    return (struct partition_cleaner_options){
        .enabled = config_node_boolean(config, "log.cleaner.enable") &&
                   config_node_number(config, "log.cleaner.threads") > 0,
        .backoff_ms = config_node_number(config, "log.cleaner.backoff.ms"),
        .map_bytes = (uint64_t)config_node_number(config, "log.cleaner.dedupe.buffer.size"),
        .buffer_bytes = (uint32_t)config_node_number(config, "log.cleaner.io.buffer.size"),
        .bytes_per_second = config_node_ratio(config, "log.cleaner.io.max.bytes.per.second"),
    };
}

/* The parts that do not ask broker->config themselves. */
static void configure_parts(const struct broker *broker)
{
    struct partition_cleaner_options cleaner = broker_cleaner_options(broker->config);
    cleaner.enabled = cleaner.enabled && !broker->only_reads;
    partition_table_configure_cleaner(broker->partitions, &cleaner);
    if (broker->groups != NULL)
        group_coordinator_keep_offsets(broker->groups, group_offsets_retention_ms(broker->config));
    if (broker->config_changed != NULL)
        broker->config_changed(broker);
}

/* Without memory the configuration stays as it was until the next change or start. */
static void node_config_changed(struct broker_follower *follower, bool only_if_changed)
{
    struct broker *broker = follower->broker;
    struct config_set *config;
    if (config_layers(broker, &config) != ERROR_NONE)
        return;
    if (only_if_changed && config_set_equals(config, follower->config)) {
        config_set_free(config);
        return;
    }
    broker->config = config;
    config_set_free(follower->config);
    follower->config = config;
    reconfigure(broker);
    configure_parts(broker);
}

/* The held values depend on the nodes and their notes. */
static void agreement_follow(struct catalog_watcher *watcher)
{
    struct broker_follower *follower = container_of(watcher, struct broker_follower, watcher);
    if (agreement_is_used(follower->broker->catalog))
        node_config_changed(follower, true);
}

static void peers_count(const struct broker *broker)
{
    uint32_t peers = 0;
    catalog_for_nodes(node, broker->catalog)
        peers += node->id != broker->node_id && roles_is_broker(broker->catalog, node->id);
    account_set_peers(peers);
}

static void nodes_changed(struct catalog_watcher *watcher)
{
    peers_count(container_of(watcher, struct broker_follower, watcher)->broker);
    agreement_follow(watcher);
}

static bool closes_all(const struct catalog *catalog)
{
    return catalog_restore_closes_all(catalog) || catalog_awaits_refill(catalog);
}

/* A restored partition opens when its note is removed, and a mirrored one when it is sealed. */
static void note_changed(struct catalog_watcher *watcher, struct slice name)
{
    struct broker_follower *follower = container_of(watcher, struct broker_follower, watcher);
    struct broker *broker = follower->broker;
    struct catalog_note note;
    if (follower->is_all_closed != closes_all(broker->catalog)) {
        follower->is_all_closed = !follower->is_all_closed;
        catalog_for_held(topic, broker->catalog)
            follow_topic(follower, topic);
    }
    if (!catalog_note_of_name(name, &note))
        return;
    if (uuid_is_zero(&note.topic_id))
        agreement_follow(watcher);
    const struct catalog_topic *topic = catalog_held_find_id(broker->catalog, &note.topic_id);
    if (topic != NULL && note.partition == -1) {
        follow_topic(follower, topic);
        configure_topic(broker, topic);
        return;
    }
    struct partition *local =
        partition_table_find_id(broker->partitions, &note.topic_id, note.partition);
    if (local != NULL)
        follow_mirroring(broker, local);
    if (topic != NULL && local != NULL && (uint32_t)note.partition < topic->partition_count &&
        partition_is_restoring(local) != is_closed(broker, topic, note.partition))
        partitions_changed(watcher, topic, &note.partition, 1);
}

static void config_changed(struct catalog_watcher *watcher, enum catalog_resource resource,
                           struct slice name)
{
    struct broker_follower *follower = container_of(watcher, struct broker_follower, watcher);
    if (resource == CATALOG_RESOURCE_NODE)
        node_config_changed(follower, false);
    if (resource == CATALOG_RESOURCE_NOTE)
        note_changed(watcher, name);
    if (resource == CATALOG_RESOURCE_USER)
        logins_check(follower->broker, name);
    if (resource != CATALOG_RESOURCE_TOPIC)
        return;
    const struct catalog_topic *topic = catalog_topic_find(follower->broker->catalog, name);
    if (topic != NULL)
        configure_topic(follower->broker, topic);
}

static void retry(struct timer *timer)
{
    struct broker_follower *follower = container_of(timer, struct broker_follower, retry_timer);
    catalog_for_held(topic, follower->broker->catalog)
        follow_topic(follower, topic);
}

static enum error follower_make(struct broker *broker, struct broker_follower *follower)
{
    broker->static_config = broker->config;
    enum error error = config_layers(broker, &follower->config);
    if (error != ERROR_NONE)
        return error;
    broker->access = access_new(broker);
    rehearsal_start(broker);
    broker->quotas = quotas_new(broker);
    broker->producer_ids = producer_ids_new(broker);
    broker->config = follower->config;
    return ERROR_NONE;
}

enum error broker_follow_catalog(struct broker *broker, struct broker_follower **ret_follower)
{
    struct broker_follower *follower = memory_new(sizeof *follower);
    follower->broker = broker;
    enum error error = follower_make(broker, follower);
    if (error != ERROR_NONE) {
        quotas_free(broker->quotas);
        broker->quotas = NULL;
        rehearsal_stop(broker);
        access_free(broker->access);
        broker->access = NULL;
        config_set_free(follower->config);
        memory_free(follower);
        return error;
    }
    follower->watcher = (struct catalog_watcher){.topic_changed = topic_changed,
                                                 .partitions_changed = partitions_changed,
                                                 .topic_deleted = topic_deleted,
                                                 .follows_trash = true,
                                                 .topic_renamed = topic_renamed,
                                                 .config_changed = config_changed,
                                                 .nodes_changed = nodes_changed};
    follower->retry_timer.fire = retry;
    peers_count(broker);
    follower->is_all_closed = closes_all(broker->catalog);
    catalog_for_held(topic, broker->catalog)
        follow_topic(follower, topic);
    catalog_watch(broker->catalog, &follower->watcher);
    configure_parts(broker);
    *ret_follower = follower;
    return ERROR_NONE;
}

void broker_follow_stop(struct broker_follower *follower)
{
    if (follower == NULL)
        return;
    struct broker *broker = follower->broker;
    catalog_unwatch(broker->catalog, &follower->watcher);
    executor_timer_stop(broker->executor, &follower->retry_timer);
    proposals_drop(broker);
    quotas_free(broker->quotas);
    broker->quotas = NULL;
    rehearsal_stop(broker);
    access_free(broker->access);
    broker->access = NULL;
    producer_ids_free(broker->producer_ids);
    broker->producer_ids = NULL;
    broker->config = broker->static_config;
    config_set_free(follower->config);
    memory_free(follower);
}
