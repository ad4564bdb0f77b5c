/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the mirrored partitions that this node leads, and seals them at a switch. It follows the
 * catalog's notes (catalog/mirroring.h), and takes no other orders. Inside the monitor. */
#ifndef BROKER_MIRROR_COPY_COPIER_H
#define BROKER_MIRROR_COPY_COPIER_H

#include "mirror/mirrors.h"

struct mirror_progress {
    struct uuid topic_id;
    int32_t partition;
    int64_t start_offset;
    int64_t end_offset;        /* The copy is committed up to here. -1: not known yet. */
    int64_t source_end_offset; /* In the source's last answer. -1: there was none. */
    int64_t heard_ago_ms;      /* Since that answer, which agreed with the copy. -1: none. */
    int64_t lag_ms;            /* The copy has all that the source had so long ago. */
    uint32_t open_transactions;
    const char *trouble; /* Why it makes no progress now; NULL: it does. */
    const char *warning; /* It has missed records, and goes on (mirror/missed.h). May be NULL. */
};

/* For each partition of that mirror which this node leads, and which is not sealed. */
void mirror_copier_each(struct mirrors *mirrors, const char *name,
                        void (*each)(void *context, const struct mirror_progress *progress),
                        void *context);

extern const struct mirror_part mirror_copier_part;

#endif
