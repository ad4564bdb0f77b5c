/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of consumer groups (KIP-848), for their handlers. Inside the monitor. */
#ifndef BROKER_GROUP_CONSUMER_REQUESTS_H
#define BROKER_GROUP_CONSUMER_REQUESTS_H

#include "group/call.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_consumer_group_heartbeat.h"

struct group_coordinator;

/* Fills `response`, except for its error, which is the call's. */
void consumer_heartbeat_start(struct group_coordinator *coordinator, struct group_call *call,
                              const struct consumer_group_heartbeat_request *request,
                              struct consumer_group_heartbeat_response *response);

/* The same for one group of ConsumerGroupDescribe. TOPIC_AUTHORIZATION_FAILED if the user may not
 * describe one of the topics that are assigned. */
void consumer_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                             struct slice group_id,
                             struct consumer_group_describe_response_described_group *answer);

#endif
