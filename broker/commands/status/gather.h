/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the status from one node. That node needs no controller for any answer, so it also works
 * without a majority. All memory is in the tool's arena. */
#ifndef BROKER_COMMANDS_STATUS_GATHER_H
#define BROKER_COMMANDS_STATUS_GATHER_H

#include "commands/session.h"

/* A negative number and an empty text are unknown. */
struct status_node {
    int64_t id, leaders, replicas, disk_bytes, free_bytes, uptime_seconds;
    const char *address, *state, *role, *rack, *version;
};

struct status_work {
    struct status_work *next;
    const char *kind, *text;
};

struct status_memory {
    const char *kind;
    int64_t bytes;
};

struct status {
    struct session session;
    const char *cluster_id;
    const char *health;   /* The lines of .health. */
    const char *faults;   /* The same; empty if it is ok. */
    struct slice notices; /* The lines that follow "ok". */
    const char *access;
    const char *differences; /* A line for each key in which the nodes differ. */
    int64_t controller, topics, partitions;
    /* Of the node that was asked, the largest kind first. The limit is 0 if the node shows none. */
    int64_t memory_limit_bytes, memory_used_bytes;
    struct status_memory *memory;
    uint32_t memory_count;
    const char *backup_url; /* NULL: there is no backup. */
    int64_t backup_age_seconds;
    bool is_backup_read_only;
    struct status_node *nodes;
    uint32_t node_count;
    struct status_work *work;
    /* The topics that have a partition with one replica, on three brokers or more. Sorted. */
    const char **unreplicated;
    uint32_t unreplicated_count;
};

/* The session is open. A refusal ends the process. */
void status_gather(struct status *status);

#endif
