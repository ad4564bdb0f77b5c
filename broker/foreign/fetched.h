/* SPDX-License-Identifier: Apache-2.0 */
/* A Fetch of one partition for the translations, and the batches of its response. Inside the
 * monitor, except where said. */
#ifndef BROKER_FOREIGN_FETCHED_H
#define BROKER_FOREIGN_FETCHED_H

#include "client/aborted.h"
#include "foreign/exchange.h"
#include "handle/ask/request.h"
#include "record/batch.h"
#include "wire/api_fetch.h"

/* For call.arrived of every Fetch: its response then holds batches only, also where the broker sent
 * messages of magic 0 or 1. A first message that is damaged becomes a damaged batch.
 * Outside the monitor. */
void fetched_convert(struct call *call);
/* For call.arrived of a client's Fetch on a lane: such messages are left as they are. */
void fetched_keep(struct call *call);

/* A number that changes whenever a connection to this broker is lost, as in its restart. */
uint64_t fetch_view(struct broker *broker, int32_t node_id);

/* Whether an answer that is not confirmed yet has contradicted the topic in the catalog. */
bool fetch_topic_is_doubted(struct broker *broker, struct slice name);

/* The newest version that names topics as the cluster does. */
int16_t fetch_version(const struct exchange *exchange);

/* The leader epoch for a Fetch to this broker; -1: the cluster has none. From Kafka 2.4 on a
 * follower answers a Fetch too, with its own end. Only the epoch makes a former leader refuse. */
int32_t fetch_epoch(struct broker *broker, struct client_target target, int32_t node_id);

/* It must not move after fetch_one_init, which sets it to ask without a wait. */
struct fetch_one {
    struct fetch_request body;
    struct fetch_request_fetch_topic topic;
    struct fetch_request_fetch_partition partition;
    /* A later leader refuses the Fetch, since the reader has not checked its log. -1: any. */
    int32_t epoch_max;
    void (*answered)(struct exchange *exchange, struct call *sent);
    const struct fetch_response_partition_data *hint; /* The leader's, while a follower is asked. */
};

void fetch_one_init(struct fetch_one *fetch, struct uuid topic_id, struct slice name,
                    int32_t partition, int32_t max_bytes, bool read_uncommitted);

/* If the leader names a follower in place of records (KIP-392), the response is the follower's. Its
 * ends are at least the leader's. */
void fetch_one_send(struct exchange *exchange, struct fetch_one *fetch, int64_t offset,
                    void (*answered)(struct exchange *exchange, struct call *sent));

/* Whether the response is empty although it names an end behind the offset. */
bool fetch_one_lacks_records(const struct fetch_one *fetch,
                             const struct fetch_response_partition_data *data);

/* Sends the Fetch again: for more bytes if the broker may have cut its first message off, else with
 * a short wait, and then for fewer bytes. False: all of that was tried. */
bool fetch_one_insist(struct exchange *exchange, struct fetch_one *fetch,
                      void (*answered)(struct exchange *exchange, struct call *sent));

/* The partition's part of the response; NULL with an error. */
enum error fetch_one_data(const struct call *sent,
                          const struct fetch_response_partition_data **ret_data);

/* A broker's code for a partition. A topic that it does not know may only have moved, so that is
 * NOT_LEADER_OR_FOLLOWER: the catalog's next refresh tells. */
enum error fetched_error(int16_t code);

#endif
