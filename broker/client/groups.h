/* SPDX-License-Identifier: Apache-2.0 */
/* Requests about one group of any type. Each *_fill takes a request that was initialised with the
 * API and version named here, and sets its body, target and error_of. Names are copied. False: out
 * of memory. Inside the monitor. */
#ifndef BROKER_CLIENT_GROUPS_H
#define BROKER_CLIENT_GROUPS_H

#include "client/group_types.h"
#include "wire/api_offset_fetch.h"

enum { DESCRIBE_GROUPS_VERSION = 6, OFFSET_FETCH_VERSION = 9, DESCRIBE_SHARE_OFFSETS_VERSION = 1 };

typedef struct offset_fetch_response_group group_offsets;

/* DescribeGroups, and then the requests for the other types until one finds the group. It ends with
 * GROUP_ID_NOT_FOUND if there is no such group. Otherwise client_group_type tells its type, also
 * after TOPIC_AUTHORIZATION_FAILED: the user may not describe one of its topics. */
bool client_group_describe_fill(struct client_request *request, struct slice group_id);
/* After a success. */
const group_description *client_group_description(const struct client_request *request);

/* OffsetFetch, for one partition, or with a null topic for all that the group has committed. */
bool client_group_offsets_fill(struct client_request *request, struct slice group_id,
                               struct slice topic, int32_t partition);
/* The same for a group that may be a share group, whose start offsets count as committed. */
bool client_group_positions_fill(struct client_request *request, struct slice group_id,
                                 struct slice topic, int32_t partition);
/* After a success. A partition without a committed offset has -1. */
const group_offsets *client_group_offsets(const struct client_request *request);
/* The lag of a share group in each partition of client_group_offsets, in that order; -1: not known.
 * NULL for the other types. */
const int64_t *client_group_share_lags(const struct client_request *request);

/* False: the type is known to be off. Otherwise the coordinator says whether it serves it. */
bool client_may_serve_groups(const struct broker *broker, enum group_type type);

#endif
