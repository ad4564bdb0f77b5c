/* SPDX-License-Identifier: Apache-2.0 */
/* The partitions whose replicas differ. The scrub sets and removes their notes. */
#ifndef BROKER_CATALOG_DIFFERENCES_H
#define BROKER_CATALOG_DIFFERENCES_H

#include "base/text.h"
#include "catalog/note_kinds.h"

typedef void difference_function(void *context, const char *topic, int32_t partition,
                                 const struct difference_note *note);

/* Returns their number. `each` may be NULL. Topics in the trash are left out. */
uint32_t differences_each(const struct catalog *catalog, difference_function *each, void *context);

enum difference_sides { SIDES_UNKNOWN, SIDES_SAME, SIDES_OPPOSITE };

/* Where two nodes stand in a partition's difference. SIDES_UNKNOWN: no note names both. */
enum difference_sides difference_between(const struct catalog *catalog, const struct uuid *topic_id,
                                         int32_t partition, int32_t one, int32_t other);

/* Adds a sentence that names the nodes. */
void difference_describe(const struct difference_note *note, struct text *text);

#endif
