/* SPDX-License-Identifier: Apache-2.0 */
/* A setback: a partition's log may have lost committed records. An unclean election, the loss of
 * the last disk, a recovery and a restore each cause one. */
#ifndef BROKER_CATALOG_SETBACK_H
#define BROKER_CATALOG_SETBACK_H

#include "catalog/catalog.h"

/* The leader epoch that began with the last setback; 0: there was none. An unclean election is
 * known after its end only for the topic `_schemas`, whose leader notes it. */
int32_t catalog_setback_epoch(const struct catalog *catalog, const struct catalog_topic *topic,
                              int32_t partition);

enum { SETBACK_NOTE_BYTES = 12 };

/* True: the leader of that epoch has to propose the command before its first ISR change, which
 * ends `recovering`. The command borrows `text`. */
bool catalog_setback_is_unnoted(const struct catalog *catalog, const struct uuid *topic_id,
                                int32_t partition, int32_t leader_epoch,
                                char text[SETBACK_NOTE_BYTES], struct catalog_command *ret_command);

#endif
