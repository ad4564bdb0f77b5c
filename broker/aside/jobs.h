/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the results of exactly-once jobs: records whose producer has also committed a group's
 * offsets in its transactions. A job makes them again when it gets its input again. */
#ifndef BROKER_ASIDE_JOBS_H
#define BROKER_ASIDE_JOBS_H

#include "aside/plan.h"

enum { ASIDE_JOB_NAME_BYTES = 120 };

/* What the coordinators' logs say about producers. */
struct aside_jobs {
    struct aside_table committers, producers;
    bool has_groups;
    int64_t compacted_ms; /* Commits up to this time may be gone. INT64_MIN: none is. */
};

void aside_jobs_init(struct aside_jobs *jobs);
void aside_jobs_done(struct aside_jobs *jobs);

/* These read a live partition or a copy, of __consumer_offsets and of __transaction_state. */
enum error aside_jobs_read_offsets(struct aside_jobs *jobs, struct aside_log *log);
enum error aside_jobs_read_transactions(struct aside_jobs *jobs, struct aside_log *log);
/* One of those logs could not be read, so any transaction may be a job's. */
void aside_jobs_miss(struct aside_jobs *jobs);

struct aside_results {
    char job[ASIDE_JOB_NAME_BYTES]; /* Of the first result: "group billing, which reads orders". */
    uint64_t unknown_count; /* Missing records of transactions that the logs no longer explain. */
};

/* Sets FATE_RESULT and counts.results. */
enum error aside_results_mark(const struct aside_jobs *jobs, struct aside_plan *plan,
                              struct aside_results *ret_results);

#endif
