/* SPDX-License-Identifier: Apache-2.0 */
/* Each type of group has its own request to describe it. This file gives all of them the form of
 * DescribeGroups, so that callers handle one. */
#ifndef BROKER_CLIENT_GROUP_TYPES_H
#define BROKER_CLIENT_GROUP_TYPES_H

#include "group/types.h"
#include "handle/ask/request.h"
#include "wire/api_describe_groups.h"

typedef struct describe_groups_response_described_group group_description;

struct client_describe_api {
    int16_t key, version;
};
extern const struct client_describe_api client_describe_apis[GROUP_TYPE_COUNT];

/* The type of the groups that the request describes, or whose offsets it fetches. OffsetFetch
 * counts as classic. */
enum group_type client_group_type(const struct client_request *request);

/* Sets the groups of a request of one of these APIs. The array is borrowed. */
void client_describe_name(struct client_request *request, struct slice *group_ids, uint32_t count);

/* The group at `index` of the response, with its error code. For the newer types the protocol type
 * is the type's name, the protocol is the assignor, and assignments are in the consumer protocol:
 * a streams member has the partitions that its active tasks read. It borrows from the response and
 * the request's arena. NETWORK: the response has fewer groups. OUT_OF_MEMORY. */
enum error client_described_at(struct client_request *request, uint32_t index,
                               group_description *ret_group);

#endif
