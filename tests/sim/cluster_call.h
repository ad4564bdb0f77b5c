/* SPDX-License-Identifier: Apache-2.0 */
/* Calls of the clients of a simulated cluster: one at a time for each client, with the memory of
 * its body. */
#ifndef TESTS_SIM_CLUSTER_CALL_H
#define TESTS_SIM_CLUSTER_CALL_H

#include "sim/cluster.h"

struct client_call {
    struct cluster *cluster;
    struct call call;
    struct arena body;
    enum call_channel lane; /* Connections of its own; 0: it shares those of each channel. */
    bool in_flight, is_kept;
    void (*ended)(struct client_call *call); /* The answer is valid until it returns. */
};

/* An initialised body of the api, to be filled in; what it points to comes from client_call_take.
 */
void *client_call_open(struct client_call *call, int16_t key, int16_t version, int32_t node_id,
                       enum call_channel channel, int64_t timeout_ms);
void *client_call_take(struct client_call *call, size_t size);
void client_call_start(struct client_call *call, void (*ended)(struct client_call *call));
/* For scripts: the answer is kept until client_call_close, which accepts a call that has none. */
void client_call_send(struct client_call *call);
void client_call_close(struct client_call *call);

/* A lane that no other client has. */
enum call_channel cluster_lane(struct cluster *cluster);
/* The number of its lane's connection to a slot; 0: there is none. */
uint64_t client_call_connection(const struct client_call *call, uint32_t slot);
void client_call_disconnect(struct client_call *call, uint32_t slot);

/* When a client acts again. */
int64_t client_soon(struct cluster *cluster);

#endif
