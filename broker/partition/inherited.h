/* SPDX-License-Identifier: Apache-2.0 */
/* The last five batches of each producer as they were when this node became the leader.
 *
 * The earlier leader may still owe their answers, for example behind a bad link. Meanwhile Java's
 * producer sends new batches to this node, which then forgets the older ones. Their retries would
 * be out of order, and the producer would repeat them for two minutes and write nothing else.
 *
 * Inside the monitor. */
#ifndef BROKER_PARTITION_INHERITED_H
#define BROKER_PARTITION_INHERITED_H

#include "log/log.h"

struct partition;

enum { INHERITED_MAX = 8192 }; /* A batch takes the place of another with the same hash. */

/* It has no padding, so it is compared as bytes. */
struct inherited_key {
    struct uuid topic_id;
    int64_t producer_id;
    int32_t index, leader_epoch;
    int32_t producer_epoch, last_sequence, offset_delta;
    int32_t is_used;
};

/* Zeroed is empty. */
struct inherited {
    struct inherited_batch {
        struct inherited_key key;
        struct log_duplicate place;
    } batches[INHERITED_MAX];
};

/* Before a batch of that producer is queued. It does nothing once one is stored in this epoch. */
void inherited_note(struct partition *partition, int64_t producer_id);

/* Whether the batch repeats one of those. */
bool inherited_find(const struct partition *partition, const struct batch_header *header,
                    struct log_duplicate *ret_duplicate);

#endif
