/* SPDX-License-Identifier: Apache-2.0 */
/* How many replicas topics have in a cluster that grows to three nodes:
 *
 *   a small cluster gets another broker --> mark, if topics have fewer replicas than the default
 *       --> three brokers serve --> defaults that nobody has set: 3 replicas, 2 in sync
 *       --> the topics get their replicas (balance.c) --> no mark
 *
 * The mark is a feature in the catalog, so another controller goes on where this one ended. While
 * it is there a topic with fewer replicas is one from before: afterwards each keeps what it is
 * given. The defaults end when the operator shrinks the cluster below three nodes.
 *
 * Releases up to 0.4.0 did none of this if either default was set. Such a cluster gets the default
 * for new topics but no mark, because an upgrade must not start to copy data. */
#include "base/assertion.h"
#include "base/report.h"
#include "catalog/agreement.h"
#include "catalog/growth.h"
#include "catalog/roles.h"
#include "handle/cluster/reassignment.h"
#include "replicate/core/controller_state.h"

enum { DEFAULT_REPLICAS = 3 };

/* Fewer replicas than wanted, and it can still get them: one whose nodes are all gone for good
 * cannot. */
static bool is_short(const struct catalog *catalog, uint32_t wanted,
                     const struct catalog_partition *partition)
{
    if (partition->placed || reassignment_target_count(partition) >= wanted)
        return false;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (catalog_node_find(catalog, partition->replicas[i]) != NULL)
            return true;
    }
    return false;
}

static bool any_short(const struct catalog *catalog, int16_t replication_factor)
{
    uint32_t nodes = roles_broker_count(catalog);
    uint32_t wanted = (uint32_t)replication_factor;
    if (wanted > nodes)
        wanted = nodes;
    catalog_for_held(topic, catalog) {
        struct catalog_partition partition;
        for (uint32_t i = 0; !topic->internal && i < topic->partition_count; i++) {
            bool found = catalog_partition_find(catalog, topic, (int32_t)i, &partition);
            ASSERT(found);
            if (is_short(catalog, wanted, &partition))
                return true;
        }
    }
    return false;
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
    controller->defaulting = true;
    controller_decide(controller, command, -1, decided);
}

static void set_mark(struct controller *controller, int16_t level)
{
    struct catalog_command command = {
        .kind = CATALOG_FEATURE_SET, .feature = slice_of(GROWTH_MARK), .feature_level = level};
    decide(controller, &command);
}

struct brokers {
    uint32_t serving;
    bool have_own_factor, have_own_minimum;
};

static struct brokers brokers_of(const struct controller *controller)
{
    const struct catalog *catalog = controller->options.catalog;
    struct brokers brokers = {0};
    catalog_for_nodes(node, catalog) {
        int16_t roles = roles_of(catalog, node->id);
        brokers.serving += !node->fenced && roles_is_broker(catalog, node->id);
        if ((roles & ROLES_ONLY_MINIMUM) != 0)
            brokers.have_own_minimum = true;
        else if ((roles & ROLES_OWN_DEFAULTS) != 0)
            brokers.have_own_factor = true;
    }
    return brokers;
}

/* The cluster's value, or else that of this node's configuration, or else the brokers' agreed one:
 * a default for the cluster would override their files for good. 0: nobody has set it. */
static int64_t chosen(const struct controller *controller, const char *key)
{
    const struct config_set *config = catalog_node_config(controller->options.catalog, -1);
    if (config_set_get(config, key) == NULL)
        config = controller->options.static_config;
    if (config_set_get(config, key) != NULL)
        return config_node_number(config, key);
    struct config_set *agreed;
    if (agreement_note_read(controller->options.catalog, catalog_cluster_note(AGREEMENT_NOTE),
                            &agreed) != ERROR_NONE)
        return 1; /* Nothing is decided before the next look. */
    int64_t value = config_set_get(agreed, key) == NULL ? 0 : config_node_number(agreed, key);
    config_set_free(agreed);
    return value;
}

/* The eligible leader replicas go by the cluster-wide min.insync.replicas (KIP-966), so it has to
 * be agreed rather than each node's own default. */
static void set_defaults(struct controller *controller, bool sets_factor, bool sets_minimum)
{
    struct catalog_pair pairs[2];
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs};
    if (sets_factor)
        pairs[command.pair_count++] =
            (struct catalog_pair){slice_of(GROWTH_FACTOR_KEY), slice_of("3")};
    if (sets_minimum)
        pairs[command.pair_count++] =
            (struct catalog_pair){slice_of(GROWTH_MINIMUM_KEY), slice_of("2")};
    decide(controller, &command);
}

/* A node was removed, and every topic fits the few that are left. A cluster that waits for a
 * founder or for a replacement has not shrunk. */
static bool has_shrunk(struct controller *controller)
{
    const struct catalog *catalog = controller->options.catalog;
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    const struct session *removed = controller->sessions;
    while (removed != NULL && session_away_ms(controller, removed->node_id) != INT64_MAX)
        removed = removed->hh.next;
    return removed != NULL &&
           quorum_members(controller->options.quorum, members, QUORUM_MEMBERS_MAX) <=
               catalog_node_count(catalog) &&
           growth_fits_few_brokers(catalog);
}

static bool cluster_has(const struct controller *controller, const char *key, const char *value)
{
    const char *set = config_set_get(catalog_node_config(controller->options.catalog, -1), key);
    return set != NULL && strcmp(set, value) == 0;
}

/* With the default of three replicas no topic could be made. An operator's own minimum stays. */
static void unset_defaults(struct controller *controller)
{
    struct catalog_pair pairs[] = {{.key = slice_of(GROWTH_FACTOR_KEY), .value = SLICE_NULL},
                                   {.key = slice_of(GROWTH_MINIMUM_KEY), .value = SLICE_NULL}};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_NODE,
                                      .resource_name = SLICE_EMPTY,
                                      .pairs = pairs,
                                      .pair_count =
                                          cluster_has(controller, GROWTH_MINIMUM_KEY, "2") ? 2 : 1};
    decide(controller, &command);
}

void defaults_begin(struct controller *controller)
{
    controller->was_small = growth_is_ahead(controller->options.catalog) &&
                            roles_broker_count(controller->options.catalog) > 0;
}

void defaults_keep(struct controller *controller)
{
    const struct catalog *catalog = controller->options.catalog;
    if (!controller->defaulting && cluster_has(controller, GROWTH_FACTOR_KEY, "3") &&
        has_shrunk(controller))
        unset_defaults(controller);
    if (roles_broker_count(catalog) < GROWTH_BROKERS)
        defaults_begin(controller);
    struct brokers brokers = brokers_of(controller);
    if (controller->defaulting || brokers.have_own_factor)
        return;
    int16_t factor = (int16_t)chosen(controller, GROWTH_FACTOR_KEY);
    bool lacks_factor = factor == 0, is_complete = brokers.serving >= GROWTH_BROKERS;
    bool lacks_minimum = chosen(controller, GROWTH_MINIMUM_KEY) == 0 && !brokers.have_own_minimum;
    if (lacks_factor)
        factor = DEFAULT_REPLICAS;
    /* In every release three brokers have one of the defaults, so this cluster has just grown. */
    controller->was_small |= is_complete && lacks_factor && lacks_minimum;
    if (controller->was_small && !growth_is_marked(catalog) && any_short(catalog, factor)) {
        set_mark(controller, 1);
        return;
    }
    if (!is_complete)
        return;
    if (lacks_factor || (lacks_minimum && factor >= DEFAULT_REPLICAS && growth_is_marked(catalog)))
        set_defaults(controller, lacks_factor, lacks_minimum);
    else /* Not earlier: a topic may have been made while the defaults were on their way. */
        controller->was_small = false;
}

int16_t defaults_factor_for_all(const struct controller *controller)
{
    if (!growth_is_marked(controller->options.catalog) ||
        brokers_of(controller).serving < GROWTH_BROKERS)
        return 0;
    return (int16_t)chosen(controller, GROWTH_FACTOR_KEY);
}

void defaults_look_for_end(struct controller *controller, int16_t factor)
{
    if (controller->defaulting || any_short(controller->options.catalog, factor))
        return;
    catalog_for_topics(topic, controller->options.catalog) {
        const char *minimum = growth_minimum_of(topic, *controller->options.config);
        if (minimum == NULL)
            continue;
        struct catalog_pair pair = {slice_of(GROWTH_MINIMUM_KEY), slice_of(minimum)};
        struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                          .resource = CATALOG_RESOURCE_TOPIC,
                                          .resource_name = slice_of(topic->name),
                                          .pairs = &pair,
                                          .pair_count = 1};
        decide(controller, &command);
        break;
    }
    if (controller->defaulting)
        return;
    report(REPORT_NOTICE, "topics_replicated", "", "replicas=%d", factor);
    if (controller->options.view != NULL)
        cluster_view_note(controller->options.view,
                          "the cluster has grown to %d nodes: its topics have %d replicas now",
                          GROWTH_BROKERS, factor);
    set_mark(controller, 0);
}
