/* SPDX-License-Identifier: Apache-2.0 */
/* Refusals are only counted where they happen: that needs no lock, no clock and no memory. */
#include "base/shortage.h"

#include "base/report.h"

#include <errno.h>
#include <stdatomic.h>

static atomic_uint refusals[SHORTAGE_KINDS];

static const struct {
    const char *subject, *remedy;
} rows[SHORTAGE_KINDS] = {
    [SHORTAGE_DESCRIPTORS] = {"of=descriptors",
                              "raise the limit of open files (ulimit -n, LimitNOFILE=)"},
    [SHORTAGE_MEMORY] = {"of=memory", "read .health, which names the largest user of memory"},
};

void shortage_note(int errno_value)
{
    if (errno_value == EMFILE || errno_value == ENFILE)
        (void)atomic_fetch_add(&refusals[SHORTAGE_DESCRIPTORS], 1);
    else if (errno_value == ENOMEM || errno_value == ENOBUFS)
        (void)atomic_fetch_add(&refusals[SHORTAGE_MEMORY], 1);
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
