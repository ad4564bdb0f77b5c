/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-consumer-groups --reset-offsets and --delete-offsets. Kafka's tool only prints a refusal.
 * These also end with status 1, so that a script can tell. */
#ifndef BROKER_TOOLS_GROUP_OFFSETS_H
#define BROKER_TOOLS_GROUP_OFFSETS_H

#include "tools/admin.h"

void offsets_reset(struct admin *admin, const struct slice *names, uint32_t count);
void offsets_delete(struct admin *admin, struct slice name);

#endif
