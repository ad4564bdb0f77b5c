/* SPDX-License-Identifier: Apache-2.0 */
/* Behind a load balancer, `ack` is written at another node than the one that holds the claim. An id
 * does not name that node, so the door passes the lines that it does not know to all others.
 *
 * They go in a Files request with the action FILES_RELAYED_ACK, made for the user. Path is the
 * group, NewPath the topic's id, and Data the lines. The answer's Data has a byte for each line,
 * which is 1 if that node knew the record. Inside the monitor. */
#ifndef FS_WORK_ACK_RELAY_H
#define FS_WORK_ACK_RELAY_H

#include "client/gather.h"
#include "fs/kinds/work/acks.h"

struct ack_relay {
    struct op *op; /* It owns the relay and `acks`. Set these two, and zero the rest. */
    struct acks *acks;
    struct text lines;
    struct text known; /* It has a byte for each line, as an answer does. */
    struct client_gather gather;
};

void ack_relay_add(struct ack_relay *relay, struct record_id id, struct verdict verdict);
/* Holds `acks` until each line has its result. */
void ack_relay_send(struct ack_relay *relay);
void ack_relay_cancel(struct ack_relay *relay);

#endif
