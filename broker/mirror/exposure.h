/* SPDX-License-Identifier: Apache-2.0 */
/* A mirror with `acls` must not bring guarded records to a cluster that enforces no rules. */
#ifndef BROKER_MIRROR_EXPOSURE_H
#define BROKER_MIRROR_EXPOSURE_H

#include "handle/broker.h"
#include "mirror/definition.h"

/* It takes the id of the open broker. */
#define MIRROR_EXPOSURE_FORMAT                                                                     \
    "node %d enforces no access rules, so every client could read what the source guards. Set "    \
    "authorizer.class.name and super.users on all nodes and restart them, or mirror with "         \
    "--no-acls (acls=false), and start with --accept rules"

/* Returns a broker that does not enforce the rules which the mirror has copied, or -1. The mirror
 * copies no records meanwhile. Every node can tell that without asking the source. */
int32_t mirror_exposing_broker(const struct broker *broker,
                               const struct mirror_definition *definition);

#endif
