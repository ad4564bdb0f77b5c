/* SPDX-License-Identifier: Apache-2.0 */
/* Names the replicas that differ, on every node, and a scrub that is far behind on this one. */
#include "health/scrub_state.h"

#include "catalog/differences.h"
#include "handle/broker.h"
#include "partition/check/scrub.h"

#include <stdio.h>

enum { HOUR_MS = 3600000 };

struct listing {
    struct health_lines *lines;
    uint32_t left;
};

/* The command is for the smaller side, but that is no proof: the operator decides. */
static void add_difference(void *context, const char *topic, int32_t partition,
                           const struct difference_note *note)
{
    struct listing *listing = context;
    char order[TOPIC_NAME_BYTES_MAX + 32], path[32];
    if (listing->left == 0)
        return;
    listing->left--;
    struct text *finding = health_add_about(listing->lines, HEALTH_REPLICAS_DIFFER, topic);
    text_add(finding, "%s/%d at offset %lld, where ", topic, partition, (long long)note->offset);
    difference_describe(note, finding);
    int32_t node_id = note->is_open_transaction || note->having_count <= note->lacking_count
                          ? note->having[0]
                          : note->lacking[0];
    (void)snprintf(order, sizeof order, "'copy-anew %s/%d'", topic, partition);
    (void)snprintf(path, sizeof path, ".brokers/%d/.ctl", node_id);
    struct text *remedy = health_remedy(listing->lines, ". ");
    text_add(remedy, "Decide which replica is wrong. If it is that of node %d: ", node_id);
    health_command_add(listing->lines, remedy, order, path);
}

void scrub_survey(struct health_survey *survey, const struct partition *partition,
                  uint32_t partitions_max)
{
    if (!scrub_cannot_compare(partition) || survey->uncompared++ > partitions_max)
        return;
    text_add(health_add(&survey->lines, HEALTH_SCRUB_BEHIND),
             "the replicas of %s/%d are in sync, but cannot be compared",
             partition_topic(partition), partition_index(partition));
    text_add(health_remedy(&survey->lines, ": "),
             "check the network between their nodes, and look for a transaction that stays open");
}

void scrub_write_health(struct health_lines *lines, const struct broker *broker,
                        uint32_t partitions_max)
{
    struct listing listing = {lines, partitions_max > 0 ? partitions_max : 1};
    struct scrub_figures figures = scrub_figures_of(broker->partitions);
    (void)differences_each(broker->catalog, add_difference, &listing);
    if (!figures.is_behind)
        return;
    text_add(health_add(lines, HEALTH_SCRUB_BEHIND), "node %d has not finished a pass in %lld h",
             broker->node_id, (long long)(figures.pass_ms / HOUR_MS));
    text_add(health_remedy(lines, ": "),
             "check the load of its disk, or raise topicfs.scrub.interval.ms");
}
