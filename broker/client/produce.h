/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to one partition: a Produce request of one batch, and a sync. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCE_H
#define BROKER_CLIENT_PRODUCE_H

#include "base/text.h"
#include "handle/ask/request.h"
#include "wire/api_produce.h"

struct client_produce {
    struct uuid topic_id;
    int32_t partition;
    struct slice batch; /* Borrowed until done. A local leader writes the offset into it. */
    int16_t acks;       /* 0 is sent as 1, because every request needs an answer. */
    struct slice transactional_id; /* Null: none. Borrowed until done. */
};

/* client_request_init, and sets the body, target, channel, grace_ms, prepare and error_of. */
enum error client_produce_init(struct client_request *request, struct broker *broker,
                               struct slice user, const struct client_produce *produce);

/* The leader's answer for the partition, never NULL after a success. */
const struct produce_response_partition_produce_response *
client_produce_answer(const struct client_request *request);

/* Appends the leader's reason for refusing the batch, if it gave one. */
void client_produce_refusal(const struct client_request *request, struct text *reason);

/* Fills a TextStat request that succeeds once all records that the partition has now are committed
 * and on stable storage. False: out of memory. */
bool client_sync_fill(struct client_request *request, struct uuid topic_id, int32_t partition);

#endif
