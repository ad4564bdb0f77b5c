/* SPDX-License-Identifier: Apache-2.0 */
/* Like a congestion window that follows the delay, the budget needs to know nothing of the disk. */
#include "partition/disk_budget.h"

#include "base/assertion.h"

enum {
    ROUND_US = 10000,
    PAUSE_US = 1000000,
    TARGET_US_MIN = 1500, /* Shorter syncs vary more with the scheduler than with the disk. */
    TARGET_PERCENT = 115,
    /* A throttled disk hides an overload until its burst is spent, so the budget grows slowly. */
    GROWTH_PERCENT_MAX = 125,
    SHRINK_PERCENT_MIN = 50,
    /* An unused budget proves nothing, so it grows only to this multiple of its use. */
    USE_FACTOR = 4,
    BYTES_MAX = 8 * DISK_BUDGET_OPEN_BYTES, /* A few slow rounds do not limit a fast disk. */
    BASE_ROUNDS = 8,
    PROBE_ROUNDS = 4,
    PROBE_APART_ROUNDS = 100, /* Rare syncs make long rounds, and so long probes. */
    PROBE_APART_US = 3000000,
    COPY_PAUSE_US_MAX = 8000, /* A copy keeps about 12 MiB/s. */
    COPY_PAUSE_STEP_US = 100,
    COPY_PAUSE_RISE = 10, /* The pause settles where one round in so many is slow. */
    COPY_PROBE_MS = 100,
};

static int64_t between(int64_t least, int64_t value, int64_t most)
{
    return value < least ? least : value > most ? most : value;
}

void disk_budget_init(struct disk_budget *budget)
{
    *budget = (struct disk_budget){.bytes = DISK_BUDGET_BYTES_MIN, .synced_us = -PAUSE_US};
}

uint32_t disk_budget_limit(const struct disk_budget *budget, int64_t now_us)
{
    if (now_us >= budget->held_until_us)
        return 0;
    if (budget->probe_rounds > 0)
        return DISK_BUDGET_BYTES_MIN;
    return budget->bytes < DISK_BUDGET_OPEN_BYTES ? budget->bytes : 0;
}

bool disk_budget_note(struct disk_budget *budget, int64_t begun_us, int64_t now_us)
{
    ASSERT(begun_us <= now_us);
    if (begun_us - budget->synced_us >= PAUSE_US)
        budget->streak_begun_us = begun_us;
    budget->synced_us = now_us;
    budget->round_sum_us += now_us - begun_us;
    budget->round_count++;
    return now_us - budget->round_begun_us >= ROUND_US;
}

/* Any round can show that the base is lower. Only an undisturbed one can show that it is higher. */
static void base_learn(struct disk_budget *budget, int64_t mean_us, bool is_undisturbed)
{
    int64_t base_us = budget->base_us;
    if (is_undisturbed)
        budget->base_measured_us = budget->synced_us;
    if (base_us == 0)
        budget->base_us = is_undisturbed ? mean_us : 0;
    else if (BASE_ROUNDS * mean_us < base_us) /* It was measured behind an older queue. */
        budget->base_us = mean_us;
    else if (2 * mean_us < base_us || (budget->probe_rounds > 0 && mean_us < base_us))
        budget->base_us = (base_us + mean_us) / 2;
    else if (is_undisturbed || mean_us < base_us)
        budget->base_us += (between(0, mean_us, 2 * base_us + BASE_ROUNDS) - base_us) / BASE_ROUNDS;
}

static int64_t target_us(int64_t base_us)
{
    return between(TARGET_US_MIN, base_us * TARGET_PERCENT / 100, INT32_MAX);
}

static void bytes_fit(struct disk_budget *budget, int64_t mean_us, uint64_t peak_bytes)
{
    int64_t percent =
        between(SHRINK_PERCENT_MIN, 100 * target_us(budget->base_us) / mean_us, GROWTH_PERCENT_MAX);
    bool is_used =
        budget->bytes >= DISK_BUDGET_OPEN_BYTES || budget->bytes < USE_FACTOR * peak_bytes;
    if (percent < 100 || is_used)
        budget->bytes =
            (uint32_t)between(DISK_BUDGET_BYTES_MIN, budget->bytes * percent / 100, BYTES_MAX);
}

static void pause_fit(struct disk_budget *budget, int64_t mean_us, bool is_alone)
{
    int64_t alone_us = budget->alone_us == 0 ? mean_us : budget->alone_us;
    if (is_alone) {
        budget->alone_us =
            alone_us + (between(0, mean_us, 2 * alone_us + BASE_ROUNDS) - alone_us) / BASE_ROUNDS;
        budget->alone_measured_us = budget->synced_us;
        return;
    }
    /* The budget aims at the target itself, so the pause begins only a step above that. */
    int64_t steps = mean_us > target_us(target_us(budget->alone_us)) ? COPY_PAUSE_RISE : -1;
    budget->pause_us = between(0, budget->pause_us + steps * COPY_PAUSE_STEP_US, COPY_PAUSE_US_MAX);
}

int64_t disk_budget_take_pause_ms(struct disk_budget *budget)
{
    if (budget->pause_us == 0 || budget->synced_us - budget->alone_measured_us < PROBE_APART_US)
        return budget->pause_us / 1000;
    budget->alone_measured_us = budget->synced_us;
    return COPY_PROBE_MS;
}

void disk_budget_adjust(struct disk_budget *budget, uint64_t peak_bytes)
{
    ASSERT(budget->round_count > 0);
    int64_t now_us = budget->synced_us, mean_us = 1 + budget->round_sum_us / budget->round_count;
    /* Without a limit nothing is counted, so the peak says nothing. */
    bool is_counted = disk_budget_limit(budget, now_us) != 0;
    base_learn(budget, mean_us, is_counted && peak_bytes <= DISK_BUDGET_BYTES_MIN);
    if (is_counted)
        pause_fit(budget, mean_us, peak_bytes == 0);
    if (budget->probe_rounds > 0)
        budget->probe_rounds--;
    else
        bytes_fit(budget, mean_us, peak_bytes);
    /* If the clients' own load has fallen, readers fill the gap and hide the lower base. */
    if (++budget->unprobed_rounds >= PROBE_APART_ROUNDS &&
        target_us(budget->base_us) > TARGET_US_MIN &&
        now_us - budget->base_measured_us >= PROBE_APART_US) {
        budget->probe_rounds = PROBE_ROUNDS;
        budget->unprobed_rounds = 0;
        budget->base_measured_us = now_us;
    }
    /* A lone sync, such as a replaying consumer's commit, must not slow the readers for long. */
    budget->held_until_us =
        now_us + between(0, 2 * (ROUND_US + now_us - budget->streak_begun_us), PAUSE_US);
    budget->round_begun_us = now_us;
    budget->round_sum_us = budget->round_count = 0;
}
