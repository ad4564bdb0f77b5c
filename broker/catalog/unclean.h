/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a topic allows unclean elections, wherever its setting comes from.
 *
 * election.c reads only the topic's value and the cluster's, because every release must apply a
 * command alike. If the value comes from the nodes, the controller orders the election. */
#ifndef BROKER_CATALOG_UNCLEAN_H
#define BROKER_CATALOG_UNCLEAN_H

#include "catalog/catalog.h"

#define UNCLEAN_KEY "unclean.leader.election.enable"

/* A further bit of a node's roles (roles.h): its configuration file sets the key to true. */
enum { ROLES_ALLOWS_UNCLEAN = 8 };

/* Whether every running broker shows true for a topic without a value of its own. */
bool unclean_is_default(const struct catalog *catalog);
bool unclean_is_allowed(const struct catalog *catalog, const struct catalog_topic *topic);

#endif
