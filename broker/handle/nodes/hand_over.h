/* SPDX-License-Identifier: Apache-2.0 */
/* HandOver without a request, for the controller's own node. */
#ifndef BROKER_HANDLE_HAND_OVER_H
#define BROKER_HANDLE_HAND_OVER_H

#include "handle/broker.h"
#include "wire/api_hand_over.h"

/* True when all of the partitions are ready. */
bool hand_over_take(struct broker *broker, const struct hand_over_request *body);

#endif
