/* SPDX-License-Identifier: Apache-2.0 */
/* The mirroring of one node: its parts, and their shared state. Inside the monitor. */
#ifndef BROKER_MIRROR_MIRRORS_H
#define BROKER_MIRROR_MIRRORS_H

#include "handle/broker.h"
#include "handle/cluster/mirror_service.h"

struct mirror_dialer;

struct mirrors {
    struct mirror_service service;
    struct broker *broker;
    struct mirror_dialer *dialer;
    struct partition_reporter *reporter; /* May be NULL. */
    bool is_stopped;
    struct list sources;            /* source.h */
    struct mirror_copier *copier;   /* copy/copier.h */
    struct mirror_control *control; /* control/control.h */
};

/* One of those parts. `stop`, `idle` and `free` accept a part that `make` has not made. A node
 * without a mirror runs no timer. */
struct mirror_part {
    /* The partitions are assigned, but nothing may be proposed yet. May be NULL, as `start`. */
    void (*make)(struct mirrors *mirrors);
    void (*start)(struct mirrors *mirrors); /* The node serves. */
    void (*stop)(struct mirrors *mirrors);
    bool (*idle)(const struct mirrors *mirrors);
    void (*free)(struct mirrors *mirrors); /* Once idle, and before the partitions are stopped. */
};

/* Sets broker->mirrors. */
struct mirrors *mirrors_new(struct broker *broker, struct mirror_dialer *dialer,
                            struct partition_reporter *reporter);
/* These accept NULL. */
void mirrors_start(struct mirrors *mirrors);
void mirrors_stop(struct mirrors *mirrors);
bool mirrors_idle(const struct mirrors *mirrors);
void mirrors_free(struct mirrors *mirrors);

#endif
