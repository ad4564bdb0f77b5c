/* SPDX-License-Identifier: Apache-2.0 */
/* Shares out the limit of open files. Any thread.
 *
 * The shares add up to the limit, so full ports leave what the partitions need. The logs borrow
 * what the ports do not use, and give it back when connections come. */
#ifndef BROKER_BASE_DESCRIPTORS_H
#define BROKER_BASE_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

enum descriptor_use {
    DESCRIPTORS_KAFKA_PORT,
    DESCRIPTORS_STATUS_PORT,
    DESCRIPTORS_REGISTRY_PORT,
    DESCRIPTORS_FILES_PORT,
    DESCRIPTORS_PORTS,
    DESCRIPTORS_LOGS = DESCRIPTORS_PORTS, /* Segments, their indexes and the journal. */
    DESCRIPTORS_WORK,    /* The node's own files, indexes, tables, the backup and mirrors. */
    DESCRIPTORS_RESERVE, /* Raft, other nodes and health. These are the highest numbers. */
    DESCRIPTOR_USES
};

/* RLIMIT_NOFILE as it is now. */
uint32_t descriptors_limit(void);

uint32_t descriptors_share(enum descriptor_use use);

/* The process will not open this HTTP port, so the Kafka port may have its share. */
void descriptors_forgo(enum descriptor_use port);

/* ---- ports ---- */

/* A port that takes `wanted` connections at most calls this, and keeps to the result. */
uint32_t descriptors_bound_port(enum descriptor_use port, uint32_t wanted);

/* For each connection of a client. */
void descriptors_take(enum descriptor_use port);
void descriptors_give(enum descriptor_use port);

struct port_fill {
    uint32_t connections;
    bool is_full;
    bool lacks_descriptors; /* Its share is less than it has wanted. */
};

struct port_fill descriptors_port_fill(enum descriptor_use port);

/* The key that sets the port's address. */
const char *descriptors_port_key(enum descriptor_use port);

/* ---- the logs ---- */

/* Their share, and what they may borrow now. */
uint32_t descriptors_for_logs(void);

/* `recall` runs after each descriptors_take, on the thread of a port, and must not wait. NULL ends
 * the calls. */
void descriptors_lend(void (*recall)(void *context), void *context);

#endif
