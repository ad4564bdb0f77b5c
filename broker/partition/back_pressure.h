/* SPDX-License-Identifier: Apache-2.0 */
/* A full queue slows a client down, and does not refuse its batch.
 *
 * After a retriable error the client's next batch would pass the refused one, unless it has a
 * sequence. A refusal would save no memory either, because the batch has been read already.
 *
 * So a Kafka client's append is *patient*: it is never refused for lack of room, and its timeout
 * begins only when it is in the log, as in Apache Kafka. A patient batch beyond the queue's bounds
 * is *surplus*. It never outlives its request, so its connection counts and bounds it
 * (net/budget.h), and it takes no room from the mount and the coordinators.
 *
 * Nodes and mounts are not patient. They keep the order themselves, and send the batches of
 * unrelated users over one connection. Inside the monitor. */
#ifndef BROKER_PARTITION_BACK_PRESSURE_H
#define BROKER_PARTITION_BACK_PRESSURE_H

#include "partition/partition.h"

/* Whether surplus batches wait. A connection that appends then is not read until its answer. */
bool partition_is_congested(const struct partition *partition);

/* ---- for the module itself ---- */

/* A held append has timed out, and is never stored. So this refuses all that are not patient. */
void appends_time_out_held(struct partition *partition);

/* This node leads the next epoch too, which revokes the queue. Takes out the patient appends that
 * have no sequence, in their order, so that they can be admitted again. */
void appends_take_unsequenced(struct partition *partition, struct list *ret_appends);

#endif
