/* SPDX-License-Identifier: Apache-2.0 */
/* Joins the scrub to the other nodes and to the metadata (partition/check/sums.h). Inside the
 * monitor. */
#ifndef BROKER_HANDLE_NODES_REPLICA_SUMS_H
#define BROKER_HANDLE_NODES_REPLICA_SUMS_H

#include "partition/check/sums.h"

struct broker;
struct request;

/* Zero-initialised it is stopped. */
struct replica_sums {
    struct scrub_peers peers;
    struct broker *broker;
    struct partition_reporter *reporter; /* May be NULL. */
    uint32_t under_way;                  /* Calls and proposals. */
};

void replica_sums_start(struct replica_sums *sums, struct broker *broker,
                        struct partition_reporter *reporter);
void replica_sums_stop(struct replica_sums *sums);

/* Handles a ReplicaFetch with Sums. */
void replica_sums_handle(struct request *request);

/* The awaits of the seam. */
enum error sums_ask_await(struct procedure *self, struct scrub_peers *peers,
                          const struct partition *partition, int32_t node_id,
                          const struct sums_question *question, struct sums_answer *ret_answer);
enum error difference_note_await(struct procedure *self, struct scrub_peers *peers,
                                 const struct partition *partition,
                                 const struct difference *difference);

#endif
