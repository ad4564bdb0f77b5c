/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster where clients reach this node, listener by listener: once it is registered, and
 * whenever the catalog says otherwise. Inside the monitor. */
#ifndef REPLICATE_CORE_LISTENERS_H
#define REPLICATE_CORE_LISTENERS_H

#include "catalog/catalog.h"

struct listeners_options {
    struct executor *executor;
    struct catalog *catalog;
    const struct catalog_listener *listeners; /* Borrowed; each name once. */
    uint32_t count;
    int32_t node_id;
};

/* Zero-initialised is stopped. */
struct listeners {
    struct listeners_options options;
    struct catalog_watcher watcher;
    struct timer timer;
    struct catalog_proposal proposal;
    int64_t epoch; /* Of this node's registration; 0: none yet. */
    bool started;
    bool settled; /* The catalog has them; until a node changes. */
    bool proposing;
};

void listeners_start(struct listeners *listeners, const struct listeners_options *options);

/* This node is registered under `epoch`: again after each registration. */
void listeners_registered(struct listeners *listeners, int64_t epoch);

/* Again is harmless. */
void listeners_stop(struct listeners *listeners);

/* After listeners_stop: no proposal is under way any more. */
static inline bool listeners_idle(const struct listeners *listeners)
{
    return !listeners->proposing;
}

#endif
