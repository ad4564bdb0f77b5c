/* SPDX-License-Identifier: Apache-2.0 */
/* How code inside the monitor learns what only the disk knows.
 *
 *   attempt --> PENDING --> log_lookup_wait --> the disk is read, outside --.
 *      ^ '--> result --> log_lookup_end                                     |
 *      '------------------------- again ------------------------------------'
 *
 * A function that takes a lookup never calls the storage. It notes its question in the lookup and
 * returns PENDING; the next attempt finds the answer there. One attempt may ask many logs. The
 * caller must ask the same each time: "100 before the end" becomes an offset in the first attempt.
 *
 * With NULL for the lookup such a function reads by itself. That is for a thread outside the
 * monitor that has the log to itself. */
#ifndef BROKER_LOG_LOOKUP_H
#define BROKER_LOG_LOOKUP_H

#include "base/executor.h"

struct log_questions;

/* Embedded in the request that it serves. Zero-initialised. */
struct log_lookup {
    struct task task;
    void (*again)(struct log_lookup *lookup); /* NULL while it does not wait. */
    struct log_questions *questions;          /* With their answers; NULL: none. */
    /* The log itself is not there. Its owner posts the tasks of this list when it is. */
    struct list *awaited;
    uint64_t since;  /* The owner's note of when this lookup first had to wait; 0: never. */
    uint32_t rounds; /* How often it has waited. */
    bool is_urgent;  /* Uncached bytes are read as WORK_URGENT. Set it in each attempt. */
};

/* Whether the last attempt met PENDING. Then wait or end before the monitor is left. */
bool log_lookup_is_pending(const struct log_lookup *lookup);

/* False when nothing is pending. Otherwise `again` comes once, never from inside. */
bool log_lookup_wait(struct log_lookup *lookup, struct executor *executor,
                     void (*again)(struct log_lookup *lookup));

static inline bool log_lookup_is_waiting(const struct log_lookup *lookup)
{
    return lookup->again != NULL;
}

/* In place of waiting, outside the monitor: this thread reads the answers. */
void log_lookup_answer(struct log_lookup *lookup);

/* The same without waiting for the disk. False: some questions are still open. */
bool log_lookup_answer_cached(struct log_lookup *lookup);

/* Forgets all answers; `again` does not come. The lookup can be used anew. */
void log_lookup_end(struct log_lookup *lookup);

#endif
