/* SPDX-License-Identifier: Apache-2.0 */
/* A read by offset that waits at the end, for `all` and the readers of groups. The row of the
 * partition supplies the batches, and a consumer (client/consumer.h) makes lines of them.
 *
 *   client_consumer_fetch --> source_ops.supply --> this node leads: its log
 *                                                   otherwise: a Fetch that waits at the leader
 *
 * Inside the monitor. */
#ifndef FS_SUPPLY_H
#define FS_SUPPLY_H

#include "client/consumer.h"
#include "fs/sources/source.h"
#include "log/check/damage.h"
#include "wire/api_fetch.h"

enum { CONSUMERS_BYTES_MAX = 8 << 20 /* The lines that one reader holds of all its partitions. */ };

/* Private. It lives as long as its consumer. */
struct source_supply {
    struct client_supplier supplier;
    struct client_consumer *consumer;
    struct tree *tree;
    struct holder *holder; /* NULL: the consumer takes no turns. */
    uint32_t consumer_count;
    struct turn turn;

    /* For a log on this node. */
    struct log_lookup lookup;
    struct source_wait wait;
    struct timer timer;
    struct log_slice slice;
    struct log_places places;
    int64_t unchecked_offset; /* The consumer's `next` at the last unchecked supply; -1: none. */
    struct records_part part;
    struct arena arena; /* For the list of aborted transactions. */
    struct fetch_response_partition_data batches;
};

/* client_consumer_init for a consumer that reads through the table, with the mount's isolation. */
void source_consumer_init(struct client_consumer *consumer, struct source_supply *supply,
                          struct tree *tree, struct slice user);

/* From now on each decoding is a turn of the holder, which has so many consumers. */
void source_supply_attach(struct source_supply *supply, struct holder *holder,
                          uint32_t consumer_count);
/* Before the holder is freed. client_consumer_end has to follow. */
void source_supply_detach(struct source_supply *supply);

#endif
