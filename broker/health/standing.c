/* SPDX-License-Identifier: Apache-2.0 */
/* Names the first cause that keeps this node from leading. */
#include "health/standing.h"

#include "handle/broker.h"
#include "handle/cluster/quorum_describe.h"

static void add_lease(struct health_lines *lines, const struct broker *broker)
{
    const struct catalog_node *self = catalog_node_find(broker->catalog, broker->node_id);
    struct cluster_standing standing = cluster_standing_of(broker);
    int64_t applied_index = catalog_applied_index(broker->catalog);
    char since[TIME_TEXT_BYTES];
    (void)text_time(executor_wall_clock_ms(broker->executor) - standing.unleased_ms, since);
    if (standing.lease_is_lost && applied_index < standing.controller_index) {
        text_add(health_add(lines, HEALTH_STALE_METADATA),
                 "this node has applied the metadata log up to %lld of %lld, and takes no writes "
                 "since %s",
                 (long long)applied_index, (long long)standing.controller_index, since);
        text_add(health_remedy(lines, "; "), "check its disk and its network if this lasts");
    } else if (standing.fenced || (self != NULL && self->fenced)) {
        text_add(health_add(lines, HEALTH_FENCED),
                 "the controller gets no heartbeats from this node, so it leads no partition");
        text_add(health_remedy(lines, "; "), "check its network and its disk");
    } else if (standing.lease_is_lost) {
        text_add(health_add(lines, HEALTH_NO_LEASE),
                 "this node takes no writes since %s, because no controller with a majority of the "
                 "voters answers it",
                 since);
        text_add(health_remedy(lines, "; "), "check the network and the voters in %s",
                 HEALTH_FILE(lines, "cat", ".cluster/quorum"));
    }
}

void standing_write_reading(struct health_lines *lines, const struct broker *broker)
{
    struct controller_absence absence;
    char cause[CLUSTER_CAUSE_BYTES];
    if (!broker->only_reads || cluster_cause_locked_out(broker, cause))
        return;
    if (quorum_stranger(broker->quorum_describe, NULL, NULL) &&
        cluster_controller_absence(broker, &absence)) {
        text_add(health_add(lines, HEALTH_OTHER_CLUSTER), "%s", absence.finding);
        text_add(health_remedy(lines, ". "), "%s", absence.remedy);
        return;
    }
    text_add(health_add(lines, HEALTH_WRITES_REFUSED),
             "this node started without a majority, and only serves reads");
    text_add(health_remedy(lines, "; "), "start the other nodes, or, if they are gone for "
                                         "good, run topicfs recover (man topicfs-cluster)");
}

void standing_write_health(struct health_lines *lines, const struct broker *broker)
{
    struct controller_absence absence;
    if (quorum_stranger(broker->quorum_describe, NULL, NULL))
        return; /* standing_write_reading has named the cause. */
    if (!cluster_controller_absence(broker, &absence)) {
        add_lease(lines, broker);
        return;
    }
    text_add(health_add(lines, absence.lacks_majority ? HEALTH_NO_MAJORITY : HEALTH_NO_CONTROLLER),
             "%s", absence.finding);
    if (absence.is_locked_out) { /* A recovery would split a cluster that works. */
        text_add(health_remedy(lines, ". "), "%s", absence.remedy);
        return;
    }
    text_add(health_remedy(lines, ". "),
             "%s. Until then writes wait, and reads fail where records may be missing. "
             "If a majority is gone for good, run topicfs recover (man topicfs-cluster)",
             absence.remedy);
}
