/* SPDX-License-Identifier: Apache-2.0 */
/* Refusals are only counted where they happen: that needs no lock, no clock and no memory. */
#include "base/shortage.h"

#include "base/report.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>

enum { RESERVE_BYTES = 8 << 20 };

static void *_Atomic reserve;
static pthread_mutex_t reserve_lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint refusals[SHORTAGE_KINDS];

static const struct {
    const char *subject, *remedy;
} rows[SHORTAGE_KINDS] = {
    [SHORTAGE_DESCRIPTORS] = {"of=descriptors",
                              "raise the limit of open files (ulimit -n, LimitNOFILE=)"},
    [SHORTAGE_MEMORY] = {"of=memory", "read .health, which names the largest user of memory"},
    [SHORTAGE_THREADS] = {"of=threads",
                          "raise the limit of threads (--pids-limit, TasksMax=, ulimit -u)"},
};

void shortage_note(int errno_value)
{
    if (errno_value == EMFILE || errno_value == ENFILE)
        (void)atomic_fetch_add(&refusals[SHORTAGE_DESCRIPTORS], 1);
    else if (errno_value == ENOMEM || errno_value == ENOBUFS)
        (void)atomic_fetch_add(&refusals[SHORTAGE_MEMORY], 1);
}

bool shortage_keep_reserve(void)
{
    if (reserve != NULL)
        return true;
    (void)pthread_mutex_lock(&reserve_lock);
    if (reserve == NULL) {
        void *pages =
            mmap(NULL, RESERVE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        reserve = pages == MAP_FAILED ? NULL : pages;
    }
    (void)pthread_mutex_unlock(&reserve_lock);
    return reserve != NULL;
}

/* The lock makes a second thread wait until the first one has given the pages back. */
bool shortage_spend_reserve(void)
{
    shortage_note(ENOMEM);
    (void)pthread_mutex_lock(&reserve_lock);
    void *pages = atomic_exchange(&reserve, NULL);
    if (pages != NULL)
        (void)munmap(pages, RESERVE_BYTES);
    (void)pthread_mutex_unlock(&reserve_lock);
    return pages != NULL;
}

void shortage_note_thread(void)
{
    (void)atomic_fetch_add(&refusals[SHORTAGE_THREADS], 1);
}

void shortage_look(struct shortage_watch shortages[SHORTAGE_KINDS], int64_t monotonic_ms,
                   int64_t wall_clock_ms)
{
    for (int kind = 0; kind < SHORTAGE_KINDS; kind++) {
        struct shortage_watch *shortage = &shortages[kind];
        unsigned count = atomic_load(&refusals[kind]);
        bool refused = count != shortage->refusals;
        shortage->refusals = count;
        if (refused)
            shortage->refused_ms = monotonic_ms;
        if (refused && !shortage->lasts) {
            shortage->lasts = true;
            shortage->since_ms = wall_clock_ms;
            report(REPORT_WARNING, "shortage", rows[kind].subject, "lost=nothing do=\"%s\"",
                   rows[kind].remedy);
        } else if (shortage->lasts && monotonic_ms - shortage->refused_ms >= SHORTAGE_OVER_MS) {
            shortage->lasts = false;
            report(REPORT_NOTICE, "shortage_over", rows[kind].subject, "lost=nothing");
        }
    }
}

const char *shortage_remedy(enum shortage_kind kind)
{
    return rows[kind].remedy;
}
