/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which records of a copy go back, and appends them. It knows no socket and no file.
 *
 *   aside_plan_make -> counts, aside_records_* -> aside_put_back -> aside_plan_done
 *
 * The target's own batches say what an earlier run has restored, so a run may end at any point. */
#ifndef BROKER_ASIDE_PLAN_H
#define BROKER_ASIDE_PLAN_H

#include "aside/fork.h"
#include "aside/survey.h"

/* A record without any of these flags goes back. */
enum aside_fate {
    /* The operator may include these. */
    FATE_UNDECIDED = 1,  /* No log has the marker of its transaction. */
    FATE_NEWER = 2,      /* The compacted target has a newer value of its key. */
    FATE_UNCOMPARED = 4, /* The topic may have had it, and lost it to retention or compaction. */
    FATE_RESULT = 128,   /* A job has made it, and would make it again. See jobs.h. */
    /* These never go back. */
    FATE_ABORTED = 8,
    FATE_PRESENT = 16, /* The target has it, or if it is compacted a later one with its key. */
    /* These two only describe. */
    FATE_NAMES_KEY = 32, /* The first record with FATE_NEWER of its key. */
    FATE_IN_GAP = 64,    /* The topic has no record at its offset. */
};

/* `included` has the flags that the operator has asked for. */
static inline bool aside_goes_back(unsigned fate, unsigned included)
{
    return (fate & ~(included | FATE_NAMES_KEY | FATE_IN_GAP)) == 0;
}

struct aside_question {
    struct aside_log *copy;
    struct aside_log *own;    /* The partition that the copy came from; NULL: it is gone. */
    struct aside_log *target; /* `own`, another partition, or NULL for one that is not made yet. */
    int64_t origin;           /* aside_origin of the copy. */
    bool is_tail;             /* The copy was cut off a log, and is no whole log. */
    bool has_exact_start;     /* No record of its first batch was deleted before the cut. */
    bool own_is_compacted, target_is_compacted;
    int64_t tombstones_kept_ms; /* `own` may have lost the tombstones from before this time. */
    uint32_t table_rows_max;    /* More keys are compared in several passes. 0: the default. */
};

/* Each record from the fork on is counted once. */
struct aside_counts {
    uint64_t missing, present, aborted, undecided, newer, uncompared;
    uint64_t results; /* So many of the unrestored ones also have FATE_RESULT. */
};

static inline uint64_t aside_unrestored(const struct aside_counts *counts)
{
    return counts->missing + counts->undecided + counts->newer + counts->uncompared;
}

struct aside_plan {
    struct aside_question question;
    struct aside_fork fork;
    struct aside_counts counts;
    int64_t first_offset, end_offset; /* Of the copy's batches from the fork on. */
    uint32_t damage_count;            /* Places in that part that cannot be read. */
    bool is_unsettled;        /* The copy may commit a transaction that is still open in `own`. */
    bool may_miss_tombstones; /* Keys that go back may have been deleted since the fork. */

    /* Batches from before the fork whose transaction the copy commits, and `own` has aborted. */
    struct text head;
    struct aside_survey survey; /* Of the copy. */
    uint8_t *fates;             /* One for each record. */
    uint64_t fate_count;
    int64_t producer_id;
    int32_t sequence;
};

/* Errors are those of the logs, and OUT_OF_MEMORY. Call aside_plan_done in any case. */
enum error aside_plan_make(const struct aside_question *question, struct aside_plan *ret_plan);
/* Frees its memory. The counts and the offsets stay. */
void aside_plan_done(struct aside_plan *plan);

/* Whether the copy of `longer` has every record of the other plan, which then need not go back.
 * Both plans may be done. */
enum error aside_plan_covers(const struct aside_plan *longer, const struct aside_plan *other,
                             bool *ret_covers);

/* Goes through the records of a plan in order. It must not move. */
struct aside_records {
    struct aside_cursor cursor; /* Has the record and its batch. */
    uint8_t *fate;
    bool is_in_head;
    const struct aside_plan *plan;
    struct aside_memory_log head;
    uint64_t index;
};

void aside_records_init(struct aside_records *records, const struct aside_plan *plan);
bool aside_records_next(struct aside_records *records);
enum error aside_records_done(struct aside_records *records);

struct aside_writer {
    unsigned included; /* Of FATE_UNDECIDED, FATE_NEWER, FATE_UNCOMPARED and FATE_RESULT. */
    size_t batch_bytes_max;
    /* Produces a copy of the batch to the target with acks=all, and gives its base offset. */
    enum error (*append)(struct aside_writer *writer, struct slice batch, int64_t *ret_offset);
    uint64_t written_count; /* Records; each call adds to it. */
};

/* Appends the records with their keys, headers and timestamps. It raises the target's end_offset.
 * OUT_OF_ORDER_SEQUENCE_NUMBER: another run has written meanwhile. After any error make a new plan
 * on the target's current offsets, and call this again. */
enum error aside_put_back(const struct aside_plan *plan, struct aside_writer *writer);

#endif
