/* SPDX-License-Identifier: Apache-2.0 */
/* A short table of passed ranges for each segment. It is freed when the segment's file is closed.
 */
#include "log/check/shared_checks.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/segment.h"

#include <string.h>

/* Zero-initialised, it has expired. */
struct passed_range {
    uint64_t position;
    struct sound_end end;
    int64_t until_ms; /* Monotonic. */
};

struct shared_checks {
    struct list running;
    uint32_t stamp; /* All ranges were checked under this stamp. */
    struct passed_range ranges[PASSED_RANGES_MAX];
};

/* The range that holds `position` and goes furthest; NULL: none. */
static const struct passed_range *range_find(const struct shared_checks *checks, uint64_t position,
                                             int64_t now_ms)
{
    const struct passed_range *best = NULL;
    for (int i = 0; i < PASSED_RANGES_MAX; i++) {
        const struct passed_range *range = &checks->ranges[i];
        if (now_ms < range->until_ms && range->position <= position &&
            position < range->end.position &&
            (best == NULL || range->end.position > best->end.position))
            best = range;
    }
    return best;
}

void shared_checks_skip(const struct segment *segment, uint32_t stamp, int64_t now_ms,
                        uint64_t limit, struct sound_end *end)
{
    const struct shared_checks *checks = segment->shared_checks;
    const struct passed_range *range;
    while (checks != NULL && checks->stamp == stamp && end->position < limit &&
           (range = range_find(checks, end->position, now_ms)) != NULL)
        *end = range->end;
}

/* A range that grows keeps its time, so it grows only during the first half of that. */
static void range_add(struct shared_checks *checks, struct passed_range added)
{
    struct passed_range *oldest = checks->ranges;
    for (int i = 0; i < PASSED_RANGES_MAX; i++) {
        struct passed_range *range = &checks->ranges[i];
        if (range->until_ms > added.until_ms - TRUST_MS / 2 && range->position <= added.position &&
            added.position <= range->end.position) {
            if (added.end.position >= range->end.position)
                range->end = added.end;
            return;
        }
        if (range->until_ms < oldest->until_ms)
            oldest = range;
    }
    *oldest = added;
}

struct running_check *shared_checks_find(const struct segment *segment,
                                         const struct running_check *wanted)
{
    if (segment->shared_checks == NULL)
        return NULL;
    list_each(struct running_check, check, &segment->shared_checks->running, link)
        if (check->stamp == wanted->stamp && check->position <= wanted->position &&
            wanted->position < check->limit && (check->is_urgent || !wanted->is_urgent))
            return check;
    return NULL;
}

void shared_check_begin(struct segment *segment, struct running_check *check)
{
    struct shared_checks *checks = segment->shared_checks;
    if (checks == NULL) {
        checks = segment->shared_checks = memory_new(sizeof *checks);
        list_init(&checks->running);
    }
    if (checks->stamp != check->stamp)
        memset(checks->ranges, 0, sizeof checks->ranges);
    checks->stamp = check->stamp;
    list_init(&check->waiters);
    list_push(&checks->running, &check->link);
}

void shared_check_end(struct segment *segment, struct running_check *check,
                      const struct sound_end *passed, struct executor *executor)
{
    struct shared_checks *checks = segment->shared_checks;
    ASSERT(passed == NULL || passed->position > check->position);
    list_remove(&check->link);
    if (passed != NULL && check->stamp == checks->stamp)
        range_add(checks, (struct passed_range){check->position, *passed,
                                                executor_monotonic_ms(executor) + TRUST_MS});
    for (struct list *link; (link = list_take(&check->waiters)) != NULL;)
        executor_post(executor, container_of(link, struct task, link));
}
