/* SPDX-License-Identifier: Apache-2.0 */
/* Each change reserves room, splits runs at the ends of its range, changes whole runs, and then
 * joins equal neighbours again. */
#include "share/window.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <string.h>

/* No log gets this far, and sums of offsets and counts below it cannot overflow. */
#define OFFSET_MAX (INT64_MAX / 2)

static int64_t lesser(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t run_size(const struct window_run *run)
{
    return run->last - run->first + 1;
}

static bool is_finished(const struct window_run *run)
{
    return run->state == DELIVERY_ACKNOWLEDGED || run->state == DELIVERY_ARCHIVED;
}

/* A released record waits for its write, so that a new leader knows its delivery count. */
static bool is_acquirable(const struct window *window, const struct window_run *run)
{
    return run->state == DELIVERY_AVAILABLE && window_run_is_stored(window, run);
}

/* ---- runs ---- */

static bool reserve(struct window *window, uint32_t more)
{
    if (window->count + more <= window->capacity)
        return true;
    uint32_t capacity = window->count + more + window->count / 2;
    struct window_run *runs = memory_resize(window->runs, capacity * sizeof *runs);
    if (runs == NULL)
        return false;
    window->runs = runs;
    window->capacity = capacity;
    return true;
}

/* The first run that ends at or above `offset`; `count` when there is none. */
static uint32_t find(const struct window *window, int64_t offset)
{
    uint32_t low = 0, high = window->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (window->runs[middle].last < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Makes a run begin at `offset`, if that is inside the window. Returns find(offset). */
static uint32_t split(struct window *window, int64_t offset)
{
    uint32_t at = find(window, offset);
    if (at == window->count || window->runs[at].first >= offset)
        return at;
    ASSERT(window->count < window->capacity);
    struct window_run *run = &window->runs[at];
    memmove(run + 1, run, (window->count++ - at) * sizeof *run);
    run[0].last = offset - 1;
    run[1].first = offset;
    return at + 1;
}

/* Extends the window to `end` with offsets that were never delivered. */
static void cover(struct window *window, int64_t end)
{
    if (end <= window->end)
        return;
    ASSERT(window->count < window->capacity);
    window->runs[window->count++] = (struct window_run){.first = window->end, .last = end - 1};
    window->end = end;
}

static bool are_alike(const struct window_run *a, const struct window_run *b)
{
    return a->state == b->state && a->count == b->count && a->write == b->write &&
           a->owner == b->owner && a->lock_until_ms == b->lock_until_ms && a->spread == b->spread &&
           a->is_rejected == b->is_rejected;
}

/* Moves the start over finished runs and joins neighbours. */
static void settle(struct window *window)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < window->count; i++) {
        struct window_run run = window->runs[i];
        if (window_run_is_stored(window, &run))
            run.write = 0;
        if (kept == 0 && is_finished(&run))
            window->start = run.last + 1;
        else if (kept > 0 && are_alike(&window->runs[kept - 1], &run))
            window->runs[kept - 1].last = run.last;
        else
            window->runs[kept++] = run;
    }
    window->count = kept;
}

void window_touch(struct window *window)
{
    window->changed = window->begun + 1;
}

static void become(struct window *window, struct window_run *run, enum delivery_state state)
{
    window_touch(window);
    run->write = window->changed;
    run->state = (uint8_t)state;
    run->owner = 0;
    run->lock_until_ms = 0;
    if (is_finished(run)) {
        run->spread = 0;
        run->is_rejected = false;
    }
}

/* Archives the runs of a range whose state is among the bits of `states`. */
static enum error archive(struct window *window, int64_t first, int64_t last, unsigned states)
{
    if (last < window->start || last < first)
        return ERROR_NONE;
    if (!reserve(window, 3))
        return ERROR_OUT_OF_MEMORY;
    if (states & 1U << DELIVERY_AVAILABLE)
        cover(window, last + 1);
    uint32_t from = split(window, first), to = split(window, last + 1);
    for (uint32_t i = from; i < to; i++) {
        if (states & 1U << window->runs[i].state)
            become(window, &window->runs[i], DELIVERY_ARCHIVED);
    }
    settle(window);
    return ERROR_NONE;
}

/* ---- life ---- */

void window_init(struct window *window, int64_t start)
{
    ASSERT(start >= 0);
    start = lesser(start, OFFSET_MAX);
    *window = (struct window){.start = start, .end = start};
}

void window_done(struct window *window)
{
    memory_free(window->runs);
    *window = (struct window){0};
}

enum error window_load(struct window *window, const struct window_range *range,
                       int32_t delivery_limit)
{
    if (range->first > range->last || range->last > OFFSET_MAX || range->count < 0 ||
        range->state > DELIVERY_ARCHIVED)
        return ERROR_CORRUPT_MESSAGE;
    if (range->last < window->end)
        return ERROR_NONE;
    if (!reserve(window, 2))
        return ERROR_OUT_OF_MEMORY;
    cover(window, range->first);
    struct window_run run = {
        .first = window->end,
        .last = range->last,
        .count = range->count,
        .state = range->state == DELIVERY_ACQUIRED ? DELIVERY_AVAILABLE : range->state,
        /* The reason is not stored. A rejection at the last delivery looks like the limit. */
        .is_rejected = range->state == DELIVERY_ARCHIVING && range->count < delivery_limit,
    };
    if (run.state == DELIVERY_AVAILABLE && run.count > 0)
        run.spread = (int32_t)lesser(run_size(&run), WINDOW_WIDTH_MAX);
    window->end = run.last + 1;
    if (window->count == 0 && is_finished(&run))
        window->start = window->end;
    else
        window->runs[window->count++] = run;
    return ERROR_NONE;
}

/* ---- acquiring ---- */

/* The last offset that may be delivered for the first time. */
static int64_t last_in_reach(const struct window *window, int32_t max_locks)
{
    return window->start + lesser(max_locks, WINDOW_WIDTH_MAX) - 1;
}

bool window_wanted(const struct window *window, int32_t max_locks, int32_t max_records,
                   int64_t *ret_first, int64_t *ret_last)
{
    const struct window_run behind = {.first = window->end, .last = INT64_MAX};
    int64_t left = max_records;
    for (uint32_t i = 0; i <= window->count && left > 0; i++) {
        const struct window_run *run = i < window->count ? &window->runs[i] : &behind;
        int64_t last = lesser(run->last, run->first + left - 1);
        if (run->count == 0)
            last = lesser(last, last_in_reach(window, max_locks));
        if (!is_acquirable(window, run) || last < run->first)
            continue;
        if (left == max_records)
            *ret_first = run->first;
        *ret_last = last;
        left -= last - run->first + 1;
    }
    return left < max_records;
}

/* The first batch that ends at or above `offset`, or the last one. */
static uint32_t batch_find(const struct window_ask *ask, int64_t offset)
{
    uint32_t low = 0, high = ask->batch_count - 1;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (ask->batches[middle].last_offset < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The end of the batch that holds `offset`. An offset in a hole is not rounded. */
static int64_t batch_end(const struct window_ask *ask, int64_t offset)
{
    const struct log_batch_place *batch = &ask->batches[batch_find(ask, offset)];
    return batch->base_offset <= offset ? batch->last_offset : offset;
}

/* The last offset of `run` to take when `left` more are wanted. Below run->first: none. */
static int64_t last_to_take(const struct window *window, const struct window_rules *rules,
                            const struct window_ask *ask, const struct window_run *run,
                            int64_t left)
{
    int64_t last = run->first + left - 1;
    if (run->count == 0)
        last = lesser(last, last_in_reach(window, rules->max_locks));
    if (!ask->is_exact && last >= run->first) {
        if (run->count == 0 && ask->batch_size > 0)
            last = lesser(last, run->first + ask->batch_size - 1);
        last = lesser(batch_end(ask, last), greater(last, window->start + WINDOW_WIDTH_MAX - 1));
    }
    return lesser(lesser(last, run->last), ask->batches[ask->batch_count - 1].last_offset);
}

/* A record that has failed often comes with fewer and fewer others, and at last alone. So a bad
 * record does not take its neighbours to the delivery limit. 0: the run is not limited. */
static int64_t company_max(const struct window_rules *rules, const struct window_run *run)
{
    int64_t from = greater(2, (rules->delivery_limit + 1) / 2);
    if (run->count < from)
        return 0;
    if (run->count >= rules->delivery_limit - 1)
        return 1;
    return greater(1, run->spread >> lesser(run->count - from + 1, 30));
}

static void lock(const struct window_rules *rules, const struct window_ask *ask,
                 struct window_run *run, struct window_range *ranges, uint32_t *count)
{
    if (run->count == 0)
        run->spread = (int32_t)run_size(run);
    if (run->count < INT16_MAX)
        run->count++;
    run->state = DELIVERY_ACQUIRED;
    run->owner = ask->owner;
    run->lock_until_ms = rules->lock_until_ms;
    rules->counts->acquired += (uint64_t)run_size(run);
    struct window_range *before = *count > 0 ? &ranges[*count - 1] : NULL;
    if (before != NULL && run->count > 1 && before->count == run->count &&
        before->last + 1 == run->first)
        before->last = run->last;
    else
        ranges[(*count)++] = (struct window_range){run->first, run->last, run->count, run->state};
}

enum error window_acquire(struct window *window, const struct window_rules *rules,
                          const struct window_ask *ask, struct window_range *ret_ranges,
                          uint32_t *ret_count)
{
    ASSERT(ask->owner != 0 && ask->batch_count > 0);
    uint32_t ranges_max = window_ranges_max(window, ask);
    int64_t left = ask->max_records;
    bool is_limited = false;
    *ret_count = 0;
    if (!reserve(window, 2 * ask->batch_count + 4))
        return ERROR_OUT_OF_MEMORY;
    cover(window, ask->batches[ask->batch_count - 1].last_offset + 1);
    for (uint32_t i = split(window, ask->batches[0].base_offset);
         i < window->count && left > 0 && *ret_count < ranges_max; i++) {
        struct window_run *run = &window->runs[i];
        if (!is_acquirable(window, run))
            continue;
        int64_t company = company_max(rules, run);
        if (*ret_count > 0 && (is_limited ? company < 2 : company > 0))
            break;
        int64_t last = last_to_take(window, rules, ask, run, left);
        if (last < run->first)
            continue;
        if (company > 0 && !is_limited)
            left = ask->is_exact ? lesser(left, company) : company;
        is_limited = company > 0;
        if (is_limited)
            last = lesser(last, run->first + left - 1);
        if (window->count == window->capacity)
            break;
        (void)split(window, last + 1);
        lock(rules, ask, run, ret_ranges, ret_count);
        left -= run_size(run);
    }
    settle(window);
    return ERROR_NONE;
}

enum error window_skip(struct window *window, int64_t first, int64_t last)
{
    return archive(window, first, last, 1U << DELIVERY_AVAILABLE);
}

enum error window_trim(struct window *window, int64_t log_start)
{
    if (log_start <= window->log_start)
        return ERROR_NONE;
    enum error error = archive(window, window->start, log_start - 1,
                               1U << DELIVERY_AVAILABLE | 1U << DELIVERY_ACQUIRED);
    if (error == ERROR_NONE)
        window->log_start = log_start;
    return error;
}

/* ---- acknowledging ---- */

static void give_up(struct window *window, const struct window_rules *rules, struct window_run *run)
{
    become(window, run, rules->has_dead_letters ? DELIVERY_ARCHIVING : DELIVERY_ARCHIVED);
}

static void give_back(struct window *window, const struct window_rules *rules,
                      struct window_run *run)
{
    if (run->count < rules->delivery_limit) {
        become(window, run, DELIVERY_AVAILABLE);
        return;
    }
    give_up(window, rules, run);
    rules->counts->exhausted += (uint64_t)run_size(run);
    rules->exhausted(rules->context, run);
}

bool window_acknowledgements_valid(const struct window_acknowledgement *list, uint32_t count,
                                   bool may_renew)
{
    int64_t before = -1;
    for (uint32_t i = 0; i < count; i++) {
        const struct window_acknowledgement *one = &list[i];
        if (one->first > one->last || one->first < before || one->type_count == 0)
            return false;
        if (one->type_count > 1 &&
            (uint64_t)one->last - (uint64_t)one->first != one->type_count - 1)
            return false;
        for (uint32_t k = 0; k < one->type_count; k++) {
            if (one->types[k] < 0 ||
                one->types[k] > (may_renew ? ACKNOWLEDGE_RENEW : ACKNOWLEDGE_REJECT))
                return false;
        }
        before = one->last;
    }
    return true;
}

/* The type of offset `first`. *ret_last is the last offset in a row that has this type. */
static int8_t type_at(const struct window_acknowledgement *one, int64_t first, int64_t *ret_last)
{
    *ret_last = one->last;
    if (one->type_count == 1)
        return one->types[0];
    uint32_t at = (uint32_t)(first - one->first), end = at;
    while (end + 1 < one->type_count && one->types[end + 1] == one->types[at])
        end++;
    *ret_last = one->first + end;
    return one->types[at];
}

/* Checks one range from `first` on, and counts the splits that it needs. */
static enum error acknowledgement_check(const struct window *window,
                                        const struct window_rules *rules, uint64_t owner,
                                        const struct window_acknowledgement *one, int64_t first,
                                        uint32_t *splits)
{
    if (window->count == 0)
        return ERROR_INVALID_RECORD_STATE;
    if (one->last >= window->end)
        return ERROR_INVALID_REQUEST;
    for (uint32_t i = find(window, first); i < window->count && window->runs[i].first <= one->last;
         i++) {
        if (window->runs[i].owner != owner)
            return ERROR_INVALID_RECORD_STATE;
    }
    (*splits)++;
    for (int64_t last; first <= one->last; first = last + 1) {
        if (type_at(one, first, &last) == ACKNOWLEDGE_RENEW && !rules->allows_renewal)
            return ERROR_INVALID_RECORD_STATE;
        (*splits)++;
    }
    return ERROR_NONE;
}

static void run_acknowledge(struct window *window, const struct window_rules *rules,
                            struct window_run *run, enum acknowledge_type type)
{
    switch (type) {
    case ACKNOWLEDGE_GAP:
        become(window, run, DELIVERY_ARCHIVED);
        break;
    case ACKNOWLEDGE_ACCEPT:
        rules->counts->accepted += (uint64_t)run_size(run);
        become(window, run, DELIVERY_ACKNOWLEDGED);
        break;
    case ACKNOWLEDGE_RELEASE:
        rules->counts->released += (uint64_t)run_size(run);
        give_back(window, rules, run);
        break;
    case ACKNOWLEDGE_REJECT:
        rules->counts->rejected += (uint64_t)run_size(run);
        run->is_rejected = true;
        give_up(window, rules, run);
        break;
    case ACKNOWLEDGE_RENEW:
        run->lock_until_ms = rules->lock_until_ms;
        break;
    }
}

enum error window_acknowledge(struct window *window, const struct window_rules *rules,
                              uint64_t owner, const struct window_acknowledgement *list,
                              uint32_t count)
{
    ASSERT(owner != 0);
    int64_t lowest = greater(window->start, window->log_start);
    uint32_t splits = 0;
    for (uint32_t i = 0; i < count; i++) {
        int64_t first = greater(list[i].first, lowest);
        if (first > list[i].last)
            continue;
        if (i > 0 && first == list[i - 1].last)
            return ERROR_INVALID_RECORD_STATE; /* The range before it settles this offset. */
        enum error error = acknowledgement_check(window, rules, owner, &list[i], first, &splits);
        if (error != ERROR_NONE)
            return error;
    }
    if (!reserve(window, splits))
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        for (int64_t first = greater(list[i].first, lowest), last; first <= list[i].last;
             first = last + 1) {
            enum acknowledge_type type = (enum acknowledge_type)type_at(&list[i], first, &last);
            uint32_t from = split(window, first), to = split(window, last + 1);
            for (uint32_t k = from; k < to; k++)
                run_acknowledge(window, rules, &window->runs[k], type);
        }
    }
    settle(window);
    return ERROR_NONE;
}

bool window_holds(const struct window *window, uint64_t owner)
{
    for (uint32_t i = 0; i < window->count; i++) {
        if (window->runs[i].owner == owner)
            return true;
    }
    return false;
}

void window_release(struct window *window, const struct window_rules *rules, uint64_t owner)
{
    ASSERT(owner != 0);
    for (uint32_t i = 0; i < window->count; i++) {
        if (window->runs[i].owner == owner)
            run_acknowledge(window, rules, &window->runs[i], ACKNOWLEDGE_RELEASE);
    }
    settle(window);
}

void window_expire(struct window *window, const struct window_rules *rules, int64_t now_ms)
{
    for (uint32_t i = 0; i < window->count; i++) {
        struct window_run *run = &window->runs[i];
        if (run->state != DELIVERY_ACQUIRED || run->lock_until_ms > now_ms)
            continue;
        rules->counts->expired += (uint64_t)run_size(run);
        give_back(window, rules, run);
    }
    settle(window);
}

int64_t window_next_expiry(const struct window *window)
{
    int64_t first_ms = INT64_MAX;
    for (uint32_t i = 0; i < window->count; i++) {
        if (window->runs[i].state == DELIVERY_ACQUIRED)
            first_ms = lesser(first_ms, window->runs[i].lock_until_ms);
    }
    return first_ms;
}

/* ---- storing ---- */

void window_write_begin(struct window *window)
{
    window->begun++;
}

void window_write_committed(struct window *window)
{
    window->stored = window->begun;
    settle(window);
}

int64_t window_finished(const struct window *window)
{
    int64_t count = 0;
    for (uint32_t i = 0; i < window->count; i++)
        count += is_finished(&window->runs[i]) ? run_size(&window->runs[i]) : 0;
    return count;
}

/* ---- dead letters ---- */

int64_t window_archiving(const struct window *window)
{
    int64_t count = 0;
    for (uint32_t i = 0; i < window->count; i++)
        count += window->runs[i].state == DELIVERY_ARCHIVING ? run_size(&window->runs[i]) : 0;
    return count;
}

enum error window_archive(struct window *window, int64_t first, int64_t last)
{
    return archive(window, first, last, 1U << DELIVERY_ARCHIVING);
}
