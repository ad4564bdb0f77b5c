/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of share groups (KIP-932), for their handlers. Inside the monitor. */
#ifndef BROKER_GROUP_SHARE_REQUESTS_H
#define BROKER_GROUP_SHARE_REQUESTS_H

#include "group/call.h"
#include "group/share/state_call.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_delete_share_group_offsets.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_share_group_heartbeat.h"

struct group_coordinator;

/* Fills `response`, except for its error, which is the call's. */
void share_heartbeat_start(struct group_coordinator *coordinator, struct state_service *service,
                           struct group_call *call,
                           const struct share_group_heartbeat_request *request,
                           struct share_group_heartbeat_response *response);

/* The same for one group of ShareGroupDescribe. TOPIC_AUTHORIZATION_FAILED if the user may not
 * describe one of the topics that are assigned. */
void share_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                          struct slice group_id,
                          struct share_group_describe_response_described_group *answer);

/* These three need a group without members (NON_EMPTY_GROUP), and let none join until `done`.
 * COORDINATOR_LOAD_IN_PROGRESS: the group's state is being changed already. */

/* Makes a missing group. The response has the request's topics and partitions in the same order.
 * Partitions that have an error in it are left alone; the others must exist. */
void share_alter_offsets_start(struct group_coordinator *coordinator, struct state_service *service,
                               struct group_call *call,
                               const struct alter_share_group_offsets_request *request,
                               struct alter_share_group_offsets_response *response);
/* Deletes the state of the topics of `response` that have no error. As in the next one, the
 * trash gets their start offsets, and the slices are borrowed until `done`. */
void share_delete_offsets_start(struct group_coordinator *coordinator,
                                struct state_service *service, struct group_call *call,
                                struct slice group_id, struct slice deleted_by,
                                struct delete_share_group_offsets_response *response);
/* Deletes the state of all topics. The caller deletes the group from inside `done`. */
void share_delete_state_start(struct group_coordinator *coordinator, struct state_service *service,
                              struct group_call *call, struct slice group_id,
                              struct slice deleted_by);

bool share_group_exists(struct group_coordinator *coordinator, struct slice group_id);
/* Whether the partition's state is initialized. False if there is no such share group. */
bool share_group_has_state(struct group_coordinator *coordinator, struct slice group_id,
                           const struct uuid *topic_id, int32_t partition);
/* The topics that have or had such partitions, deleted ones among them. */
void share_group_topic_each(struct group_coordinator *coordinator, struct slice group_id,
                            void (*each)(void *context, const struct uuid *topic_id),
                            void *context);

#endif
