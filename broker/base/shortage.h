/* SPDX-License-Identifier: Apache-2.0 */
/* Descriptors, memory and threads that the system refused to this process, and since when it does.
 */
#ifndef BROKER_BASE_SHORTAGE_H
#define BROKER_BASE_SHORTAGE_H

#include <stdbool.h>
#include <stdint.h>

enum shortage_kind { SHORTAGE_DESCRIPTORS, SHORTAGE_MEMORY, SHORTAGE_THREADS, SHORTAGE_KINDS };

enum { SHORTAGE_OVER_MS = 10000 }; /* A shortage is over after so long without a refusal. */

/* From any thread, with the errno of a call that failed. Other errors are ignored. */
void shortage_note(int errno_value);

/* The errno of a refused thread is EAGAIN, which other calls use for no shortage. */
void shortage_note_thread(void);

/* The reserve is address space that is never touched. It lets blocks of a fixed small size be
 * granted when the system refuses, as under ulimit -v. Any thread. */

/* Takes the reserve unless it is held. False: the system has no room for it. */
bool shortage_keep_reserve(void);

/* Notes a shortage of memory, and gives the reserve to the system. False: it was not held. */
bool shortage_spend_reserve(void);

/* What one watcher knows of one kind; zeroed at first. */
struct shortage_watch {
    bool lasts;
    int64_t since_ms; /* Wall clock. */
    unsigned refusals;
    int64_t refused_ms; /* Monotonic. */
};

/* Reports each shortage that begins or ends. Refusals are dated by the look that finds them. */
void shortage_look(struct shortage_watch shortages[SHORTAGE_KINDS], int64_t monotonic_ms,
                   int64_t wall_clock_ms);

const char *shortage_remedy(enum shortage_kind kind);

#endif
