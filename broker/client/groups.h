/* SPDX-License-Identifier: Apache-2.0 */
/* Requests about one consumer group. Each *_fill takes a request that was initialised with the API
 * and version named here, and sets its body, target and error_of. Names are copied. False: out of
 * memory. Inside the monitor. */
#ifndef BROKER_CLIENT_GROUPS_H
#define BROKER_CLIENT_GROUPS_H

#include "client/request.h"
#include "wire/api_describe_groups.h"
#include "wire/api_offset_fetch.h"

enum { DESCRIBE_GROUPS_VERSION = 6, OFFSET_FETCH_VERSION = 9 };

typedef struct describe_groups_response_described_group group_description;
typedef struct offset_fetch_response_group group_offsets;

/* DescribeGroups. It ends with GROUP_ID_NOT_FOUND if there is no such group. */
bool client_group_describe_fill(struct client_request *request, struct slice group_id);
/* After a success. */
const group_description *client_group_description(const struct client_request *request);

/* OffsetFetch, for one partition, or with a null topic for all that the group has committed. */
bool client_group_offsets_fill(struct client_request *request, struct slice group_id,
                               struct slice topic, int32_t partition);
/* After a success. A partition without a committed offset has -1. */
const group_offsets *client_group_offsets(const struct client_request *request);

#endif
