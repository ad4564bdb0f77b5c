/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps asking the other addresses of the list whether they are in another cluster. Inside the
 * monitor.
 *
 * Members of two clusters hang up before they have proved the token. So the caller must dial as a
 * guest, without a cluster: an answer then comes from a node that has the token. Silence changes
 * nothing that is known about an address. */
#ifndef REPLICATE_CORE_STRANGERS_H
#define REPLICATE_CORE_STRANGERS_H

#include "replicate/core/bootstrap.h"

enum { STRANGERS_INTERVAL_MS = 500, STRANGERS_TIMEOUT_MS = 3000 };

struct strangers;

struct strangers_options {
    struct executor *executor;
    struct caller *caller;
    const struct bootstrap_address *addresses; /* Borrowed. */
    uint32_t address_count;
    int32_t self; /* This node's own place in the list; -1. One other place must be there. */
    struct bootstrap_address advertised;
    struct uuid cluster_id, node_uuid, incarnation_id;
    uint64_t found; /* A bit for each place that is known to be in another cluster. */
    /* Comes after each call, with the present bits. `has_asked_all`: each address has answered or
     * failed at least once. It must not stop the strangers from inside. */
    void (*heard)(void *context, uint64_t found, bool has_asked_all);
    void *context;
};

struct strangers *strangers_start(const struct strangers_options *options);

/* Calls nobody back any more, and frees itself when the last call has ended. Accepts NULL. */
void strangers_stop(struct strangers *strangers);

#endif
