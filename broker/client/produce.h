/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to partitions: a Produce request, and a sync. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCE_H
#define BROKER_CLIENT_PRODUCE_H

#include "base/text.h"
#include "handle/ask/request.h"
#include "wire/api_produce.h"

struct client_produce {
    struct uuid topic_id;
    int32_t partition;
    struct slice batch;            /* Borrowed until done. An attempt may rewrite its header. */
    int16_t acks;                  /* 0 is sent as 1, because every request needs an answer. */
    struct slice transactional_id; /* Null: none. Borrowed until done. */
    struct slice conditions;       /* As in struct partition_append. */
};

/* client_request_init, and sets the body, target, channel, grace_ms, prepare and error_of. */
void client_produce_init(struct client_request *request, struct broker *broker, struct slice user,
                         const struct client_produce *produce);

/* Before the start: adds the batch of another partition of the same topic and leader. No batch of
 * such a joint request has conditions. It gets one attempt, and every response is a success, so the
 * caller reads each partition's result with client_produce_find. False: out of memory. */
bool client_produce_join(struct client_request *request, int32_t partition, struct slice batch);

/* The leader's answer for one partition of a joint request. NULL: there is none. */
const struct produce_response_partition_produce_response *
client_produce_find(const struct client_request *request, int32_t partition);

/* Whether another attempt of a write may succeed. A leader with a disk fault hands the partition
 * over or is repaired, if there is another replica. */
bool client_write_may_retry(const struct broker *broker, struct client_target target,
                            enum error error);

/* The same, as a request's should_retry. */
bool client_retry_write(struct client_request *request, enum error error);

/* The leader's answer for the partition, never NULL after a success. */
const struct produce_response_partition_produce_response *
client_produce_answer(const struct client_request *request);

/* Appends the leader's reason for refusing the batch, if it gave one. */
void client_produce_refusal(const struct client_request *request, struct text *reason);

/* Whether the refusal rests on a record of an open transaction, which may still be aborted. */
bool client_produce_is_refuted_for_now(const struct client_request *request);

/* Appends what `error` means for a batch with conditions. False: it is not about them. */
bool client_conditions_refusal(enum error error, int64_t refuting_offset, struct text *reason);

/* Fills a TextStat request for one partition. */
void client_stat_fill(struct client_request *request, struct uuid topic_id, int32_t partition);

/* Fills a TextStat request that succeeds once all records that the partition has now are committed
 * and on stable storage. */
void client_sync_fill(struct client_request *request, struct uuid topic_id, int32_t partition);

#endif
