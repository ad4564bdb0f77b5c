/* SPDX-License-Identifier: Apache-2.0 */
/* Streams groups (KIP-1071): the coordinator assigns the tasks of a Kafka Streams application.
 * Inside the monitor. */
#ifndef BROKER_GROUP_STREAMS_STREAMS_H
#define BROKER_GROUP_STREAMS_STREAMS_H

#include "group/call.h"
#include "wire/api_streams_group_describe.h"
#include "wire/api_streams_group_heartbeat.h"
#include "wire/streams_group_records.h"

struct epoch_type;
struct group_coordinator;

extern const struct epoch_type streams_type;

/* An internal topic that the topology needs and the cluster lacks. */
struct streams_new_topic {
    const struct streams_group_topology_value_topic_info *info; /* The name, factor and settings. */
    uint32_t partition_count;
};

struct streams_creator {
    /* Begins to create the topics, or some of them, as the heartbeat's user. It is called before
     * streams_heartbeat_start returns, and `topics` is valid only during the call. `detail` is the
     * text of the answer's status: a reason for a refusal is added there, now or before the answer
     * is sent. False: nothing was begun, so the next heartbeat may try at once. */
    bool (*create)(struct streams_creator *creator, const struct streams_new_topic *topics,
                   uint32_t count, struct slice *detail);
};

/* A status names each client tag in the list `required_tags` that the member lacks. */
void streams_heartbeat_start(struct group_coordinator *coordinator, struct group_call *call,
                             const struct streams_group_heartbeat_request *request,
                             const char *required_tags, struct streams_creator *creator,
                             struct streams_group_heartbeat_response *response);

/* Fills all of `described` but its id, its error and the authorized operations. */
void streams_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                            struct slice group_id,
                            struct streams_group_describe_response_described_group *described);

#endif
