/* SPDX-License-Identifier: Apache-2.0 */
/* One attempt to repair a replica, as a procedure. For this folder only. */
#ifndef BROKER_PARTITION_REPAIR_ATTEMPT_H
#define BROKER_PARTITION_REPAIR_ATTEMPT_H

#include "base/procedure.h"
#include "partition/repair/peer_read.h"

struct attempt {
    struct procedure procedure;
    struct partition *partition; /* Counted. */
    int32_t leader_epoch;
    bool has_progressed; /* The next attempt needs no pause. */
    /* The last answer of a source. Its batches are checked. */
    struct peer_answer answer;
    struct partition_batches batches;
    uint8_t *bytes;
};

static inline struct attempt *attempt_of(struct procedure *procedure)
{
    return container_of(procedure, struct attempt, procedure);
}

/* The leader epoch has ended, the partition is gone, or the node stops. */
bool attempt_is_void(const struct attempt *attempt);

/* Asks a node or PEER_BACKUP. INTERRUPTED: the attempt is void. */
enum error attempt_ask_await(struct attempt *attempt, int32_t source,
                             struct peer_question question);
void attempt_answer_free(struct attempt *attempt);

/* Reports why the repair waits, once until it makes progress. */
void attempt_report_wait(struct attempt *attempt, int64_t offset, const char *reason);

/* The nodes that may have records for this replica. A follower asks only its leader, which asks the
 * others if it lacks them too. Returns their number. */
uint32_t attempt_peers(const struct attempt *attempt, int32_t ret_ids[PARTITION_REPLICAS_MAX]);

/* transfer.c: fills the first hole for which a source has batches. */
void holes_fill_await(struct attempt *attempt);

/* leader_check.c: reads the leader's log, and makes this one spare if all of it is sound. */
void leader_check_await(struct attempt *attempt);

/* lost_end.c: an offline leader asks whether any other replica has records. */
void lost_end_run(struct procedure *self);

#endif
