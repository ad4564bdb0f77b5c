/* SPDX-License-Identifier: Apache-2.0 */
/* Planning and proposing a topic: names, counts, collisions, placement. */
#include "handle/topics/topic_creation.h"

#include "base/arena.h"
#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/growth.h"
#include "catalog/placement.h"
#include "handle/cluster/memory_room.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/security/audit.h"

static const char offsets_topic[] = "__consumer_offsets";
static const char transactions_topic[] = "__transaction_state";
static const char share_topic[] = "__share_group_state";

/* Where Kafka keeps its metadata log: no topic here, nor may one be taken for it. */
static const char metadata_topic[] = "__cluster_metadata";

bool topic_is_internal(struct slice name)
{
    return topic_name_internal(name);
}

/* Operators may make an internal topic by hand, with as many partitions and replicas as they like.
 * No name may collide with one, or the node could not make its own. */
bool topic_is_reserved(struct slice name)
{
    static const char *const reserved[] = {offsets_topic, transactions_topic, share_topic,
                                           metadata_topic, AUDIT_TOPIC};
    for (size_t i = 0; i < sizeof reserved / sizeof reserved[0]; i++) {
        if (!topic_is_internal(name) && topic_name_collides(name, slice_of(reserved[i])))
            return true;
    }
    return false;
}

static enum error check_name(struct broker *broker, struct arena *arena,
                             const struct topic_creation *creation, struct slice *ret_reason)
{
    struct slice name = creation->name;
    if (!topic_name_valid(name)) {
        *ret_reason = slice_of("a topic name is 1 to 249 of [a-zA-Z0-9._-], not \".\" or \"..\"");
        return ERROR_INVALID_TOPIC;
    }
    if (catalog_topic_find(broker->catalog, name) != NULL) {
        *ret_reason = arena_format(arena, "topic '%.*s' already exists", SLICE_PRINT(name));
        return ERROR_TOPIC_ALREADY_EXISTS;
    }
    if (topic_is_reserved(name)) { /* ControllerApis.createTopics */
        *ret_reason = arena_format(arena, "Creation of internal topic %.*s is prohibited.",
                                   SLICE_PRINT(name));
        return ERROR_INVALID_REQUEST;
    }
    const struct catalog_topic *other = catalog_topic_colliding(broker->catalog, name);
    if (other == NULL)
        return ERROR_NONE;
    *ret_reason = arena_format(arena, "collides with topic '%s': '.' and '_' are one in metrics",
                               other->name);
    return ERROR_INVALID_TOPIC;
}

enum error topic_quota_check(struct broker *broker, struct arena *arena, uint32_t count,
                             struct slice *ret_reason)
{
    int64_t most = config_node_number(broker->config, "topicfs.partitions.max");
    int64_t present =
        (int64_t)catalog_partition_count(broker->catalog) + broker->partitions_pending;
    if (most < 0 || present + count <= most)
        return ERROR_NONE;
    *ret_reason = arena_format(arena,
                               "the cluster has %lld partitions, and %u more would exceed "
                               "topicfs.partitions.max=%lld: delete topics or raise it",
                               (long long)present, count, (long long)most);
    return ERROR_QUOTA_EXCEEDED;
}

enum error topic_place_partitions(struct broker *broker, struct arena *arena,
                                  const struct catalog_topic *grown, uint32_t count,
                                  uint32_t factor,
                                  const struct catalog_assignment **ret_assignments,
                                  struct slice *ret_reason)
{
    struct catalog_assignment *assignments =
        arena_allocate_array(arena, count, sizeof *assignments);
    if (assignments == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t start = (uint32_t)executor_random(broker->executor);
    enum error error = catalog_place(broker->catalog, grown, count, factor, start, assignments);
    if (error == ERROR_NONE)
        *ret_assignments = assignments;
    if (error == ERROR_INVALID_REPLICATION_FACTOR)
        *ret_reason =
            arena_format(arena,
                         "Unable to replicate the partition %u time(s): only %u broker(s) can take "
                         "a replica, or none of them is up.",
                         factor, catalog_placeable_count(broker->catalog));
    return error;
}

/* Internal topics can be made whatever the nodes: their factor grows with the cluster. */
static int64_t default_factor(struct broker *broker, bool internal)
{
    if (!internal)
        return growth_default_factor(broker->catalog, broker->config);
    int64_t wanted = config_node_number(broker->config, "offsets.topic.replication.factor");
    int64_t most = catalog_placeable_count(broker->catalog);
    return wanted <= most ? wanted : (most == 0 ? 1 : most);
}

static enum error check_and_place(struct broker *broker, struct arena *arena,
                                  struct topic_creation *creation, struct slice *ret_reason)
{
    *ret_reason = SLICE_NULL;
    enum error error = check_name(broker, arena, creation, ret_reason);
    if (error != ERROR_NONE)
        return error;
    if (creation->assignments != NULL)
        return topic_quota_check(broker, arena, creation->assignment_count, ret_reason);
    int64_t partitions = creation->partition_count;
    if (partitions == -1)
        partitions = config_node_number(broker->config, "num.partitions");
    if (partitions < 1 || partitions > TOPIC_PARTITIONS_MAX) {
        *ret_reason = arena_format(arena, "the number of partitions is 1 to %d, not %lld",
                                   TOPIC_PARTITIONS_MAX, (long long)partitions);
        return ERROR_INVALID_PARTITIONS;
    }
    if (!topic_is_internal(creation->name))
        error = topic_quota_check(broker, arena, (uint32_t)partitions, ret_reason);
    if (error != ERROR_NONE)
        return error;
    int64_t factor = creation->replication_factor;
    if (factor == -1)
        factor = default_factor(broker, topic_is_internal(creation->name));
    if (factor < 1) {
        *ret_reason = slice_of("The replication factor must be larger than 0, or -1.");
        return ERROR_INVALID_REPLICATION_FACTOR;
    }
    creation->assignment_count = (uint32_t)partitions;
    return topic_place_partitions(broker, arena, NULL, (uint32_t)partitions, (uint32_t)factor,
                                  &creation->assignments, ret_reason);
}

enum error topic_creation_plan(struct broker *broker, struct arena *arena,
                               struct topic_creation *creation, struct slice *ret_reason)
{
    enum error error = check_and_place(broker, arena, creation, ret_reason);
    if (error != ERROR_NONE)
        return error;
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = creation->name,
                                      .assignments = creation->assignments,
                                      .assignment_count = creation->assignment_count};
    return room_check(broker, &command, arena, ret_reason);
}

void topic_creation_settle(struct topic_creation *creation)
{
    ASSERT(creation->broker->partitions_pending >= creation->pending_count);
    creation->broker->partitions_pending -= creation->pending_count;
    creation->pending_count = 0;
}

static void creation_done(struct proposal *proposal)
{
    struct topic_creation *creation = container_of(proposal, struct topic_creation, proposal);
    topic_creation_settle(creation);
    creation->error = proposal->outcome.error;
    creation->done(creation);
}

void topic_creation_start(struct broker *broker, struct topic_creation *creation)
{
    ASSERT(creation->assignments != NULL);
    creation->broker = broker;
    creation->pending_count = creation->assignment_count;
    broker->partitions_pending += creation->assignment_count;
    creation->topic_id = uuid_random(broker->executor);
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_CREATE,
        .id = uuid_random(broker->executor),
        .topic_name = creation->name,
        .topic_id = creation->topic_id,
        .wall_clock_ms = executor_wall_clock_ms(broker->executor),
        .assignments = creation->assignments,
        .assignment_count = creation->assignment_count,
        .placed = creation->placed,
        .pairs = creation->pairs,
        .pair_count = creation->pair_count,
    };
    creation->proposal.done = creation_done;
    proposal_start(broker, &command, creation->timeout_ms, &creation->proposal);
}

/* ---- where coordinators keep their state ---- */

/* Its keys say how it is made. */
struct state_topic {
    const char *name, *partitions_key, *factor_key, *segment_bytes_key;
    const char *min_isr_key; /* NULL: as other topics. */
    bool is_pruned;          /* By its coordinator; the others are compacted. */
};

static const struct state_topic groups_state = {
    .name = offsets_topic,
    .partitions_key = "offsets.topic.num.partitions",
    .factor_key = "offsets.topic.replication.factor",
    .segment_bytes_key = "offsets.topic.segment.bytes",
};
static const struct state_topic transactions_state = {
    .name = transactions_topic,
    .partitions_key = "transaction.state.log.num.partitions",
    .factor_key = "transaction.state.log.replication.factor",
    .segment_bytes_key = "transaction.state.log.segment.bytes",
    .min_isr_key = "transaction.state.log.min.isr",
};
static const struct state_topic share_groups_state = {
    .name = share_topic,
    .partitions_key = "share.coordinator.state.topic.num.partitions",
    .factor_key = "share.coordinator.state.topic.replication.factor",
    .segment_bytes_key = "share.coordinator.state.topic.segment.bytes",
    .min_isr_key = "share.coordinator.state.topic.min.isr",
    .is_pruned = true,
};

struct state_topic_creation {
    struct topic_creation creation;
    bool *pending;
    struct arena arena;
};

static void state_topic_done(struct topic_creation *creation)
{
    struct state_topic_creation *made =
        container_of(creation, struct state_topic_creation, creation);
    /* Whoever asked asks again: clients retry COORDINATOR_NOT_AVAILABLE. */
    *made->pending = false;
    arena_done(&made->arena);
    memory_free(made);
}

/* Such topics can be made whatever the nodes: their factor grows with the cluster. */
static int64_t factor_of(struct broker *broker, const struct state_topic *topic)
{
    int64_t wanted = config_node_number(broker->config, topic->factor_key);
    int64_t most = catalog_placeable_count(broker->catalog);
    return wanted <= most ? wanted : (most == 0 ? 1 : most);
}

static void state_topic_create(struct broker *broker, const struct state_topic *topic,
                               bool *pending)
{
    struct state_topic_creation *made = memory_new(sizeof *made);
    made->pending = pending;
    arena_init(&made->arena, 1 << 20);
    int64_t factor = factor_of(broker, topic);
    const char *segment_bytes = config_node_value(broker->config, topic->segment_bytes_key, NULL);
    struct catalog_pair pairs[5] = {
        {slice_of("cleanup.policy"), slice_of(topic->is_pruned ? "delete" : "compact")},
        {slice_of("compression.type"), slice_of("producer")},
        {slice_of("segment.bytes"), slice_of(segment_bytes)},
    };
    uint32_t pair_count = 3;
    if (topic->is_pruned)
        pairs[pair_count++] = (struct catalog_pair){slice_of("retention.ms"), slice_of("-1")};
    char min_isr[24];
    if (topic->min_isr_key != NULL) {
        int64_t wanted = config_node_number(broker->config, topic->min_isr_key);
        (void)snprintf(min_isr, sizeof min_isr, "%lld",
                       (long long)(wanted < factor ? wanted : factor));
        pairs[pair_count++] =
            (struct catalog_pair){slice_of("min.insync.replicas"), slice_of(min_isr)};
    }
    made->creation = (struct topic_creation){
        .name = slice_of(topic->name),
        .partition_count = (int32_t)config_node_number(broker->config, topic->partitions_key),
        .replication_factor = (int16_t)factor,
        .pairs = pairs,
        .pair_count = pair_count,
        .timeout_ms = PROPOSAL_WITHOUT_DEADLINE,
        .done = state_topic_done,
    };
    struct slice reason;
    if (topic_creation_plan(broker, &made->arena, &made->creation, &reason) != ERROR_NONE) {
        arena_done(&made->arena);
        memory_free(made);
        return;
    }
    *pending = true;
    topic_creation_start(broker, &made->creation);
}

static uint32_t state_topic_partitions(struct broker *broker, const struct state_topic *topic,
                                       bool create, bool *pending)
{
    const struct catalog_topic *found = catalog_topic_find(broker->catalog, slice_of(topic->name));
    if (found != NULL)
        return found->partition_count;
    if (create && !*pending && !broker->stopping)
        state_topic_create(broker, topic, pending);
    return 0;
}

uint32_t offsets_topic_partitions(struct broker *broker, bool create)
{
    return state_topic_partitions(broker, &groups_state, create, &broker->offsets_topic_pending);
}

uint32_t transactions_topic_partitions(struct broker *broker, bool create)
{
    return state_topic_partitions(broker, &transactions_state, create,
                                  &broker->transactions_topic_pending);
}

uint32_t share_topic_partitions(struct broker *broker, bool create)
{
    uint32_t count = state_topic_partitions(broker, &share_groups_state, false, NULL);
    if (count > 0 || !create)
        return count;
    return state_topic_partitions(broker, &share_groups_state, true, &broker->share_topic_pending);
}
