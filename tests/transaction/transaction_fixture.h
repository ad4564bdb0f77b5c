/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction coordinator on the simulated disk and clock, with the partitions of
 * __transaction_state under it, a deliverer that the test answers for, and producers. */
#ifndef TESTS_TRANSACTION_TRANSACTION_FIXTURE_H
#define TESTS_TRANSACTION_TRANSACTION_FIXTURE_H

#include "log/fixture.h"
#include "transaction/transaction.h"

enum {
    STATE_PARTITIONS = 4,
    TIMEOUT_MS = 60000,
    TIMEOUT_MAX_MS = 900000,
    TIMEOUT_CHECK_MS = 10000,
    ID_EXPIRATION_MS = 7 * 86400000,
    EXPIRY_CHECK_MS = 3600000,
    DELIVERIES_MAX = 8
};

struct node {
    struct fixture disk;
    struct log_directory *directory;
    struct partition_table *table;
    struct transaction_coordinator *coordinator;
    uint32_t partition_count; /* Of __transaction_state; 0: it is not there. */
    int creations;            /* How often its making was asked for. */
    bool holds_deliveries;    /* Until deliver_all; otherwise they succeed at once. */
    struct transaction_delivery *held[DELIVERIES_MAX];
    uint32_t held_count;
    int delivered; /* Ended with NONE. */
    struct transaction_delivery last;
    int64_t next_producer_id;
    int32_t epoch; /* In which the node leads. */
};

int node_setup(void **state);
int node_teardown(void **state);

void node_start(struct node *node); /* Up, leading nothing. */
void node_stop(struct node *node, bool clean);
/* Makes the partitions and leads them, without waiting for the loading. */
void node_lead(struct node *node);
void node_load(struct node *node);    /* Waits for it. */
void node_resign(struct node *node);  /* Another node leads all of them. */
void node_restart(struct node *node); /* With what the disk kept; loaded. */
void node_crash(struct node *node);   /* What was not synced is lost. */
void node_run(struct node *node, int64_t ms);
/* Ends the deliveries that are held. */
void deliver_all(struct node *node, enum error error);

/* ---- producers of the transactional id "copier" ---- */

struct producer {
    int64_t id;
    int16_t epoch;
    int8_t version;
};

extern const struct producer nobody; /* No id yet, of the classic flow. */

struct slice copier(void);
/* Sends it and waits; a fresh producer id is there when it is wanted. */
enum error ask(struct node *node, struct transaction_request *request);
/* InitProducerId; with a producer that has an id: as it recovers. */
enum error initialise(struct node *node, struct producer *producer);
enum error add(struct node *node, const struct producer *producer, const char *topic,
               int32_t partition);
/* EndTxn; a producer of version 2 gets its next epoch. */
enum error end(struct node *node, struct producer *producer, bool commits);

/* Fails unless the transactional id "copier" is so; NULL: it is not known. */
void assert_state(struct node *node, const char *state, int16_t epoch, uint32_t partitions);
void assert_error(enum error got, enum error expected);

#endif
