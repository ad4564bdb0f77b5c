/* SPDX-License-Identifier: Apache-2.0 */
/* Whether this node would store a batch of a partition now. Inside the monitor. */
#ifndef BROKER_HANDLE_ADMISSION_H
#define BROKER_HANDLE_ADMISSION_H

#include "handle/broker.h"
#include "partition/admission.h"

/* A node that has lost its majority leads until its lease ends, but its followers may be gone. */
static inline enum error broker_admission(const struct broker *broker, struct partition *partition,
                                          int8_t acks)
{
    enum error error = partition_admission(partition, acks);
    return error == ERROR_NONE && broker_controller_id(broker) < 0 ? ERROR_LEADER_NOT_AVAILABLE
                                                                   : error;
}

#endif
