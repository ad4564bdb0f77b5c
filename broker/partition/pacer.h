/* SPDX-License-Identifier: Apache-2.0 */
/* Shares the disk between clients' syncs and all other work. Inside the monitor.
 *
 * A producer's sync waits behind all that the disk was given before it. So while producers sync,
 * other work goes to the disk in small pieces and waits for each, unless it has become urgent.
 *
 * Reads and copies should end soon. So their pieces follow each other at once, within the budget
 * (disk_budget.h) that the pacer sets at the executor's gate (base/disk_gate.h).
 *
 * Background jobs only have to keep a plan. So one at a time writes a piece, and a pause follows.
 *
 *   pacer_ask --> (a pause, then the end of a client's sync) --> turn --> a work --> pacer_done
 *
 * The pauses shrink and the pieces grow with a job's urgency. No job waits while no producer syncs,
 * or while the node stops. */
#ifndef BROKER_PARTITION_PACER_H
#define BROKER_PARTITION_PACER_H

#include "base/executor.h"
#include "partition/disk_budget.h"

enum {
    PACE_CALM = 0,
    PACE_URGENT = 100, /* The job waits neither for a pause nor for another job. */
    PACE_BYTES_MIN = 128 << 10,
    PACE_BYTES_MAX = 4 << 20,
};

/* The owner embeds it, zero-initialised, and sets the two functions. */
struct paced_job {
    /* Starts a piece of about `bytes`, which is a power of two. It runs from a clean stack. */
    void (*turn)(struct paced_job *job, uint32_t bytes);
    /* Is asked again and again while the job waits. NULL means PACE_CALM. */
    uint32_t (*urgency)(struct paced_job *job);
    struct list link;
    int64_t begun_ms;
    enum { PACED_IDLE, PACED_WAITING, PACED_RUNNING } state;
};

struct pacer {
    struct executor *executor;
    struct list waiting;
    struct task task;
    struct timer timer;
    uint32_t running_count;
    int64_t quiet_from_ms;
    int64_t ended_ms; /* The last piece ended then, and had taken `piece_ms`. */
    int64_t piece_ms;
    struct disk_budget budget;
    int64_t noted_ns; /* The last noted sync began then. */
    bool has_gap;     /* A client's sync has just ended. */
    bool is_stopping;
};

struct partition_table;

/* A node has one pacer, which its table of partitions owns. */
struct pacer *partition_table_pacer(struct partition_table *table);

void pacer_init(struct pacer *pacer, struct executor *executor);
/* From now on each job gets its turn at once, and the budget has no limit. */
void pacer_stop(struct pacer *pacer);

/* The job gets exactly one turn, also during a stop. Its owner keeps the pacer alive until then. */
void pacer_ask(struct pacer *pacer, struct paced_job *job);
/* Ends the job's turn. It may be called from inside `turn`. */
void pacer_done(struct pacer *pacer, struct paced_job *job);

/* A sync that a client waited for has ended. Calls in a row with the same `begun_ns` count once. */
void pacer_note_sync(struct pacer *pacer, int64_t begun_ns);
/* The bytes that reads and copies may have in flight. 0: there is no limit. */
uint32_t pacer_budget_bytes(const struct pacer *pacer);
/* How long threads have waited for the budget so far, summed. */
uint64_t pacer_budget_waited_us(const struct pacer *pacer);
/* Whether no client has synced for a while. */
bool pacer_is_quiet(const struct pacer *pacer);

/* The urgency of a job that has done the share `done` of its work, and should have done `due`. */
uint32_t pace_by_lag(double done, double due);

#endif
