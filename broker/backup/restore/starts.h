/* SPDX-License-Identifier: Apache-2.0 */
/* The request that gives a share group its start offsets in a restored topic. */
#ifndef BROKER_BACKUP_RESTORE_STARTS_H
#define BROKER_BACKUP_RESTORE_STARTS_H

#include "handle/ask/request.h"

/* Has room for `count` partitions. The group id is borrowed. OUT_OF_MEMORY; call
 * client_request_done in any case. */
enum error starts_request_init(struct client_request *request, struct broker *broker,
                               struct slice group_id, const char *topic, uint32_t count);
void starts_request_add(struct client_request *request, int32_t partition, int64_t start_offset);

#endif
