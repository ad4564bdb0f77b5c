/* SPDX-License-Identifier: Apache-2.0 */
/* The needs of a group's member where the cluster is foreign: more time, connections of its own,
 * and a catalog that is kept up to date. On a node these calls do nothing. Inside the monitor. */
#ifndef BROKER_CLIENT_AFAR_H
#define BROKER_CLIENT_AFAR_H

#include "client/foreign.h"

/* The limit of one attempt that a coordinator or leader answers at once. From afar it includes a
 * new connection with its login, over a slow link. */
int64_t client_answer_wait_ms(const struct broker *broker);

/* For a short request about partitions, after its channel and attempt_ms are set for a node. From
 * afar it gets more time, and does not wait behind the records that are being read. */
struct client_request;
void client_request_spare(struct client_request *request);

/* A number for client_request.lane. Zero it before the first use. */
struct client_lane {
    struct client_lane *next;
    uint32_t number;    /* 0: it is not taken. */
    struct slice group; /* For client_lanes_count; the owner's to set. Borrowed. */
};

/* Takes the lowest free number, so that the connection of an earlier owner is used again. Both
 * calls may be repeated. */
void client_lane_take(struct broker *broker, struct client_lane *lane);
void client_lane_give(struct broker *broker, struct client_lane *lane);

/* The lanes that are taken and have this group. */
uint32_t client_lanes_count(const struct broker *broker, struct slice group);

/* Has a part of the catalog refreshed if the monotonic time `*due_ms` has come, and sets the next.
 * The owner compares the catalog with its own state, so a refresh that fails is only repeated. */
void client_upkeep(struct broker *broker, int64_t *due_ms, enum foreign_subject subject,
                   struct slice name);

#endif
