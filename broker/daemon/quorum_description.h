/* SPDX-License-Identifier: Apache-2.0 */
/* What DescribeQuorum tells of this node's metadata quorum: the engine's members, and how far each
 * of them is by its heartbeats. Inside the monitor. */
#ifndef BROKER_DAEMON_QUORUM_DESCRIPTION_H
#define BROKER_DAEMON_QUORUM_DESCRIPTION_H

#include "handle/cluster/quorum_describe.h"

struct broker;
struct bootstrap_address;
struct engine_quorum;
struct cluster_settings;
struct sightings;

struct quorum_description {
    struct quorum_describe describe; /* For broker.quorum_describe. */
    struct engine_quorum *quorum;
    struct sightings *const *sightings; /* NULL behind it until the node is in a cluster. */
    const struct cluster_settings *settings;
    const struct broker *broker;
    const struct bootstrap_address *stranger; /* Set by node_alone.c; NULL: none. */
};

void quorum_description_init(struct quorum_description *description, struct engine_quorum *quorum,
                             struct sightings *const *sightings,
                             const struct cluster_settings *settings, const struct broker *broker);

#endif
