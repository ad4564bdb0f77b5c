/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how many bytes uncached reads and copies may have in flight, from the time that clients'
 * syncs take. It has no clock and does no I/O.
 *
 * After each round of syncs the budget is multiplied by their target time over their mean time. The
 * target is 15 % more than the base, which is their time beside the smallest budget.
 *
 * Even that budget may slow the syncs: a copy also takes the processor, and the kernel may queue
 * flushes behind its writes. No client waits for a copy, so it then pauses between its pieces. */
#ifndef BROKER_PARTITION_DISK_BUDGET_H
#define BROKER_PARTITION_DISK_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DISK_BUDGET_BYTES_MIN = 128 << 10,
    DISK_BUDGET_OPEN_BYTES = 2 << 20, /* A disk that bears this budget needs no limit. */
};

struct disk_budget {
    uint32_t bytes;
    int64_t base_us; /* 0: not known. */
    int64_t base_measured_us;
    int64_t alone_us; /* The time of a sync beside no piece at all. 0: not known. */
    int64_t alone_measured_us;
    int64_t pause_us;
    int64_t streak_begun_us; /* Clients have synced without a long pause since then. */
    int64_t synced_us;
    int64_t held_until_us; /* The budget lapses then, unless another round ends. */
    int64_t round_begun_us;
    int64_t round_sum_us;
    uint32_t round_count;
    uint32_t unprobed_rounds;
    uint32_t probe_rounds; /* So many more rounds have the smallest budget, to measure the base. */
};

void disk_budget_init(struct disk_budget *budget);

/* A client's sync has ended. True: so has a round, and disk_budget_adjust must follow. */
bool disk_budget_note(struct disk_budget *budget, int64_t begun_us, int64_t now_us);
/* `peak_bytes` were in flight at most during the round. */
void disk_budget_adjust(struct disk_budget *budget, uint64_t peak_bytes);

/* 0: there is no limit. */
uint32_t disk_budget_limit(const struct disk_budget *budget, int64_t now_us);

/* The pause after a piece of a copy. Now and then it is a long one, to measure the syncs alone. */
int64_t disk_budget_take_pause_ms(struct disk_budget *budget);

#endif
