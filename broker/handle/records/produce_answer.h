/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a Produce response that explain an error. Without memory they are left out, and the
 * error code stands alone. Inside the monitor. */
#ifndef BROKER_HANDLE_PRODUCE_ANSWER_H
#define BROKER_HANDLE_PRODUCE_ANSWER_H

#include "handle/request.h"
#include "wire/api_produce.h"

/* `refusal` may be NULL. Its texts are borrowed. A refused timestamp becomes a retriable error
 * while the node's own time may be the cause. */
void produce_answer_refusal(struct produce_response_partition_produce_response *answer,
                            const struct batch_refusal *refusal, struct request *request);

/* Tells the client which node leads the partition instead (KIP-951, from version 10). */
void produce_answer_leader(struct produce_response_partition_produce_response *answer,
                           const struct produce_request_topic_produce_data *asked,
                           const struct request *request);

/* Adds the address of each leader that the response names, once. */
void produce_answer_endpoints(struct request *request, uint32_t partition_count);

/* The message of ERROR_MIRRORED, in the arena of the request. Null without memory. */
struct slice produce_answer_mirrored(struct request *request, const struct partition *partition);

#endif
