/* SPDX-License-Identifier: Apache-2.0 */
/* How many replicas topics have in a cluster that grows to three nodes:
 *
 *   nobody set a default, three nodes serve --> mark, where topics have fewer
 *       --> defaults: 3 replicas, 2 in sync --> those topics get as many (balance.c) --> no mark
 *
 * The mark is a feature in the catalog, so another controller goes on where this one ended. While
 * it is there a topic with fewer replicas is one from before: afterwards each keeps what it is
 * given. The defaults end when the operator shrinks the cluster below three nodes. */
#include "base/assertion.h"
#include "base/report.h"
#include "catalog/roles.h"
#include "catalog/survivors.h"
#include "handle/cluster/reassignment.h"
#include "replicate/core/controller_state.h"

enum { DEFAULT_NODES = 3, DEFAULT_REPLICAS = 3 };

static const char mark[] = "topicfs.replicas";
static const char factor_key[] = "default.replication.factor";
static const char insync_key[] = "min.insync.replicas";

struct shortage {
    const struct catalog *catalog;
    uint32_t wanted;
    bool found;
};

/* Fewer replicas than wanted, and it can still get them: one whose nodes are all gone for good
 * cannot. */
static bool is_short(const struct shortage *shortage, const struct catalog_partition *partition)
{
    if (partition->placed || reassignment_target_count(partition) >= shortage->wanted)
        return false;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (catalog_node_find(shortage->catalog, partition->replicas[i]) != NULL)
            return true;
    }
    return false;
}

static bool look_for_short(void *context, const struct catalog_topic *topic)
{
    struct shortage *shortage = context;
    struct catalog_partition partition;
    for (uint32_t i = 0; !topic->internal && !shortage->found && i < topic->partition_count; i++) {
        bool found = catalog_partition_find(shortage->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        shortage->found = is_short(shortage, &partition);
    }
    return !shortage->found;
}

static bool any_short(const struct catalog *catalog, int16_t replication_factor)
{
    uint32_t nodes = roles_broker_count(catalog);
    struct shortage shortage = {.catalog = catalog, .wanted = (uint32_t)replication_factor};
    if (shortage.wanted > nodes)
        shortage.wanted = nodes;
    catalog_held_each(catalog, look_for_short, &shortage);
    return shortage.found;
}

static void decided(struct controller *controller, int32_t node_id,
                    const struct catalog_outcome *outcome)
{
    (void)node_id;
    controller->defaulting = false;
    controller->plan_again = true;
    if (outcome->error == ERROR_NONE) /* Else it is proposed again with the next upkeep. */
        defaults_keep(controller);
}

static void decide(struct controller *controller, const struct catalog_command *command)
{
    controller->defaulting = controller_decide(controller, command, -1, decided) == ERROR_NONE;
}

static bool is_marked(const struct controller *controller)
{
    return catalog_feature_level(controller->options.catalog, slice_of(mark)) != 0;
}

static void set_mark(struct controller *controller, int16_t level)
{
    struct catalog_command command = {
        .kind = CATALOG_FEATURE_SET, .feature = slice_of(mark), .feature_level = level};
    decide(controller, &command);
}

struct brokers {
    const struct catalog *catalog;
    uint32_t serving;
    bool have_own_defaults;
};

static void count_broker(void *context, const struct catalog_node *node)
{
    struct brokers *brokers = context;
    brokers->serving += !node->fenced && roles_is_broker(brokers->catalog, node->id);
    if ((roles_of(brokers->catalog, node->id) & ROLES_OWN_DEFAULTS) != 0)
        brokers->have_own_defaults = true;
}

static bool anyone_set(const struct controller *controller, const char *key)
{
    const struct config_set *dynamic = catalog_node_config(controller->options.catalog, -1);
    return config_set_get(controller->options.static_config, key) != NULL ||
           config_set_get(dynamic, key) != NULL;
}

/* A topic was being made meanwhile, with the defaults from before. */
static void defaults_set(struct controller *controller, int32_t node_id,
                         const struct catalog_outcome *outcome)
{
    decided(controller, node_id, outcome);
    if (outcome->error == ERROR_NONE && !is_marked(controller) &&
        any_short(controller->options.catalog, DEFAULT_REPLICAS))
        set_mark(controller, 1);
}

/* The eligible leader replicas go by the cluster-wide min.insync.replicas (KIP-966), so it has to
 * be agreed rather than each node's own default. */
static void set_defaults(struct controller *controller)
{
    struct catalog_pair pairs[] = {
        {.key = slice_of(factor_key), .value = slice_of("3")},
        {.key = slice_of(insync_key), .value = slice_of("2")},
    };
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs,
                                      .pair_count = 2};
    controller->defaulting =
        controller_decide(controller, &command, -1, defaults_set) == ERROR_NONE;
}

static bool look_for_more(void *context, const struct catalog_topic *topic)
{
    struct shortage *more = context;
    struct catalog_partition partition;
    more->found = survivors_replicas_owed(more->catalog, topic) > more->wanted;
    for (int32_t i = 0; !more->found && catalog_partition_find(more->catalog, topic, i, &partition);
         i++)
        more->found = partition.replica_count > more->wanted;
    return !more->found;
}

/* A node was removed, and every topic fits the few that are left. A cluster that waits for a
 * founder or for a replacement has not shrunk. */
static bool has_shrunk(struct controller *controller)
{
    const struct catalog *catalog = controller->options.catalog;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    struct shortage more = {.catalog = catalog, .wanted = roles_broker_count(catalog)};
    const struct session *removed = controller->sessions;
    while (removed != NULL && session_away_ms(controller, removed->node_id) != INT64_MAX)
        removed = removed->hh.next;
    if (removed == NULL || more.wanted >= DEFAULT_NODES ||
        quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX) >
            catalog_node_count(catalog))
        return false;
    catalog_held_each(catalog, look_for_more, &more);
    return !more.found;
}

static bool cluster_has(const struct controller *controller, const char *key, const char *value)
{
    const char *set = config_set_get(catalog_node_config(controller->options.catalog, -1), key);
    return set != NULL && strcmp(set, value) == 0;
}

/* With the default of three replicas no topic could be made. An operator's own minimum stays. */
static void unset_defaults(struct controller *controller)
{
    struct catalog_pair pairs[] = {{.key = slice_of(factor_key), .value = SLICE_NULL},
                                   {.key = slice_of(insync_key), .value = SLICE_NULL}};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs,
                                      .pair_count =
                                          cluster_has(controller, insync_key, "2") ? 2 : 1};
    decide(controller, &command);
}

void defaults_keep(struct controller *controller)
{
    if (!controller->defaulting && cluster_has(controller, factor_key, "3") &&
        has_shrunk(controller))
        unset_defaults(controller);
    struct brokers brokers = {.catalog = controller->options.catalog};
    catalog_node_each(brokers.catalog, count_broker, &brokers);
    if (controller->defaulting || brokers.serving < DEFAULT_NODES || brokers.have_own_defaults ||
        anyone_set(controller, factor_key) || anyone_set(controller, insync_key))
        return;
    if (!is_marked(controller) && any_short(controller->options.catalog, DEFAULT_REPLICAS))
        set_mark(controller, 1);
    else
        set_defaults(controller);
}

int16_t defaults_factor_for_all(const struct controller *controller)
{
    if (!is_marked(controller))
        return 0;
    return (int16_t)config_node_number(catalog_node_config(controller->options.catalog, -1),
                                       factor_key);
}

void defaults_look_for_end(struct controller *controller, int16_t factor)
{
    if (controller->defaulting || !anyone_set(controller, factor_key) ||
        any_short(controller->options.catalog, factor))
        return;
    report(REPORT_NOTICE, "topics_replicated", "", "replicas=%d", factor);
    if (controller->options.view != NULL)
        cluster_view_note(controller->options.view,
                          "the cluster has grown to %d nodes: its topics have %d replicas now",
                          DEFAULT_NODES, factor);
    set_mark(controller, 0);
}
