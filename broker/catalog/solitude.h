/* SPDX-License-Identifier: Apache-2.0 */
/* What the metadata says about a node that began alone: see daemon/node_alone.c. */
#ifndef BROKER_CATALOG_SOLITUDE_H
#define BROKER_CATALOG_SOLITUDE_H

#include "catalog/catalog.h"

/* Whether another node than this one is registered, or a higher id was ever given. A removed node
 * with a lower id leaves no trace. */
bool solitude_has_ended(const struct catalog *catalog, int32_t node_id);

/* Whether there is no topic of a user, also in the trash, and no schema, user, rule, quota, mirror
 * or stored setting. Internal topics do not count, since a client that only looks may create them.
 */
bool solitude_is_unused(const struct catalog *catalog);

#endif
