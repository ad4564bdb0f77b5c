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

/* Adds a sentence that names the nodes. */
void difference_describe(const struct difference_note *note, struct text *text);

#endif
