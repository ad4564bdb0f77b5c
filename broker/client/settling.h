/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the open transactions whose marker will never come (partition/unsettled.h). A node without
 * such transactions runs no timer. Inside the monitor. */
#ifndef BROKER_CLIENT_SETTLING_H
#define BROKER_CLIENT_SETTLING_H

#include "handle/broker.h"

struct settling;

/* `reporter` may be NULL. */
struct settling *settling_new(struct broker *broker, struct partition_reporter *reporter);
/* These accept NULL. Markers that are being written end with their partitions. */
void settling_stop(struct settling *settling);
bool settling_idle(const struct settling *settling);
void settling_free(struct settling *settling);

#endif
