/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers of the requests that go to the coordinator of a share group. */
#ifndef BROKER_HANDLE_SHARE_GROUPS_H
#define BROKER_HANDLE_SHARE_GROUPS_H

#include "handle/request.h"

void handle_share_group_heartbeat(struct request *request);
void handle_share_group_describe(struct request *request);
void handle_describe_share_group_offsets(struct request *request);
void handle_alter_share_group_offsets(struct request *request);
void handle_delete_share_group_offsets(struct request *request);

#endif
