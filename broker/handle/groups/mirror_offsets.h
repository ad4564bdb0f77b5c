/* SPDX-License-Identifier: Apache-2.0 */
/* The fence of a mirror's offsets: a number in a note of the cluster. The last pass before a switch
 * raises it, and coordinators refuse offsets that were read from the source under a lower one. */
#ifndef BROKER_HANDLE_MIRROR_OFFSETS_H
#define BROKER_HANDLE_MIRROR_OFFSETS_H

#include "catalog/mirroring.h"

enum { MIRROR_FENCE_KIND_BYTES = MIRROR_NAME_BYTES + 8 };

/* The note points into `kind`. */
struct catalog_note mirror_fence_note(struct slice mirror, char kind[MIRROR_FENCE_KIND_BYTES]);
int64_t mirror_fence_of(const struct catalog *catalog, struct slice mirror);

#endif
