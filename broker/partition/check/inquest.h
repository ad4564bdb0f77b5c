/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the other replicas whether a log's absences (log/check/absence.h) are losses. The opening
 * waits for that, so nobody uses the log meanwhile. For this module only. */
#ifndef BROKER_PARTITION_CHECK_INQUEST_H
#define BROKER_PARTITION_CHECK_INQUEST_H

#include "log/check/absence.h"
#include "partition/repair/peer_read.h"

/* The answers of one round about one absence. */
struct inquest_round {
    uint32_t next_replica;
    bool has_missed_peer;
    bool is_denied; /* A replica that reaches beyond the absence has nothing in it. */
    bool is_found;  /* A replica has a record or a hole in it. */
    bool is_needed; /* retention.ms does not explain all that was found. */
    int64_t offset; /* These two are the lowest that were found. */
    int64_t base_offset;
};

struct inquest {
    struct log_absences absences;
    void (*done)(struct inquest *inquest); /* Never called from inside. */
    /* Private. */
    struct peer_read read;
    struct timer timer;
    struct inquest_round round;
    uint32_t index; /* The absence that is asked about. */
    int64_t begun_ms;
    bool is_running;
};

/* For a log with other replicas. Sets `absences.is_judged`, unless the partition is removed or the
 * node stops. */
void inquest_begin(struct inquest *inquest, struct partition *partition);

/* Answers a replica that asks this one meanwhile. STORAGE: only the open log can tell. */
enum error inquest_answer(const struct inquest *inquest, const struct peer_question *question,
                          struct peer_answer *ret_answer);

/* In opening.c. NULL: the partition's opening waits for none. */
const struct inquest *opening_inquest(const struct partition *partition);

#endif
