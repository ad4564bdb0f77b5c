/* SPDX-License-Identifier: Apache-2.0 */
/* The replicas that CreateTopics or CreatePartitions names for a new partition. */
#ifndef BROKER_HANDLE_ASSIGNMENT_H
#define BROKER_HANDLE_ASSIGNMENT_H

#include "handle/request.h"

/* INVALID_REPLICA_ASSIGNMENT, with a reason. Only a dry run checks that one of the nodes is up. A
 * real request leaves that to the controller, whose catalog may be newer. */
enum error assignment_take(struct request *request, const int32_t *ids, uint32_t count,
                           bool is_dry_run, struct catalog_assignment *ret_assignment,
                           struct slice *ret_reason);

#endif
