/* SPDX-License-Identifier: Apache-2.0 */
/* A partition that is, or was, a copy of another cluster's (broker/mirror). While it is closed it
 * serves readers and refuses producers, and its leader follows the source with the calls of a
 * follower. Its batches then have the source's leader epochs, which are below its own. */
#ifndef BROKER_PARTITION_MIRRORED_H
#define BROKER_PARTITION_MIRRORED_H

#include "partition/rewinds.h"

/* Zero: it was never mirrored. */
struct partition_mirroring {
    bool is_closed;
    bool is_rewinding; /* The leader may cut records that the bucket has. */
    /* Once it is open: the source's batches lie below this offset and this leader epoch. */
    int32_t sealed_epoch;
    int64_t sealed_offset;
    struct rewinds rewinds;
};

/* On every replica, as the catalog says. */
void partition_set_mirroring(struct partition *partition, struct partition_mirroring mirroring);
bool partition_is_mirrored(const struct partition *partition);
/* Whether this node leads a closed one. */
bool partition_mirrors(const struct partition *partition);

/* Whether that leader should fetch more. PENDING: a handover or an upload comes first. Else errors
 * as of an append with acks=all. */
enum error partition_mirror_admit(struct partition *partition);
bool partition_has_enough_replicas(const struct partition *partition);

/* For the files of this folder, whenever the log may have learnt of the source's producers. */
void mirrored_forget_producers(struct partition *partition);

#endif
