/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the coordinator of a consumer group. */
#ifndef BROKER_TOOLS_COORDINATOR_H
#define BROKER_TOOLS_COORDINATOR_H

#include "tools/admin.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_describe_groups.h"
#include "wire/api_offset_fetch.h"

struct group {
    struct slice name;
    const char *coordinator;
    int32_t coordinator_id;
    struct slice refusal; /* The message of coordinator_locate. */
    bool wants_rights;    /* In the description. */
    const struct describe_groups_response_described_group *description;
    /* The members of a group of the consumer protocol, in the same order. NULL: it is classic. */
    const struct consumer_group_describe_response_member *consumers;
    int32_t epoch, assignment_epoch; /* Only such a group has these. */
};

/* Sets the coordinator, or returns an error code. */
int16_t coordinator_locate(struct admin *admin, struct group *group);

/* Finds the coordinator of `group->name`, and sends the request there. */
void *coordinator_call(struct admin *admin, struct group *group, enum api_key key,
                       const void *request);

/* Sets the group's description. The caller checks its error code. */
void coordinator_describe(struct admin *admin, struct group *group);

/* Fetches all committed offsets. */
const struct offset_fetch_response_group *coordinator_offsets(struct admin *admin,
                                                              struct group *group);

#endif
