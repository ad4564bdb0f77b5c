/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which partitions are synced in place, and which through the journal. It sees only the
 * sizes and times of finished writes, and calls nothing. README.md has the rules. */
#ifndef BROKER_PARTITION_SYNC_CHOICE_H
#define BROKER_PARTITION_SYNC_CHOICE_H

#include <stdbool.h>
#include <stdint.h>

struct partition_table;

struct sync_bytes {
    uint64_t journaled; /* Became durable through the journal. */
    uint64_t in_place;  /* Became durable by a sync of their segment. */
    uint64_t overhead;  /* Journaled bytes that were written again, and new journal files. */
};

/* One partition's load. Zero-initialised. */
struct sync_load {
    uint64_t mean_bytes; /* The mean size of its last syncs. */
    bool is_in_place;
};

/* The writes since the last decision. */
struct sync_window {
    int64_t busy_ms;
    int64_t overhead_ms; /* Journaled bytes were being written again. */
    struct sync_bytes bytes;
    uint64_t large_bytes; /* Journaled for partitions with large syncs. */
    double large_weight;  /* Those bytes, each times its partition's mean. */
};

/* Zero-initialised, with `large_bytes` set. */
struct sync_choice {
    uint64_t large_bytes;    /* A smaller sync never pays in place. */
    uint64_t in_place_bytes; /* Partitions with syncs of this size leave the journal; 0: none. */
    struct sync_window window;
    int64_t ended_ms; /* The last write. */
    int64_t overhead_ended_ms;
    int64_t large_ended_ms; /* The last sync that might pay in place. */
    double journal_rate;    /* Bytes a millisecond that the journal sustained before the trial. */
    double lead_ms;         /* The journal would need so long to catch up with the trial. */
    uint32_t windows;       /* The length of the trial so far. */
    uint32_t wins;          /* These two count trials in a row. */
    uint32_t losses;
    int64_t trial_after_ms;
    bool is_hurried; /* The journal is used only to measure it. */
};

/* A write has ended. `load` is its partition's, or NULL for a new journal file. */
void sync_choice_note(struct sync_choice *choice, struct sync_load *load, struct sync_bytes bytes,
                      int64_t begun_ms, int64_t now_ms);

/* Call it after writes were noted, but not during a flush, whose bytes are noted at its end. */
void sync_choice_decide(struct sync_choice *choice);

/* No client waits for the disk, so the time since the last large sync was a pause and not a stall.
 * After a pause of a second all partitions use the journal again. */
void sync_choice_note_idle(struct sync_choice *choice, int64_t now_ms);

/* Whether the partition's next sync is in place. */
bool sync_choice_route(const struct sync_choice *choice, struct sync_load *load);

/* The next decision only waits for a flush of the journal. */
bool sync_choice_wants_flush(const struct sync_choice *choice);

static inline bool sync_choice_saves_bandwidth(const struct sync_choice *choice)
{
    return choice->in_place_bytes != 0;
}

/* For the metrics (sync.c): since the start, of the partitions with durability fsync. */
struct sync_figures {
    uint64_t journaled_bytes;
    uint64_t in_place_bytes;
    uint64_t budget_waited_us;
    uint32_t budget_bytes;
    bool saves_bandwidth;
    bool is_flushing;
};
struct sync_figures partition_table_sync_figures(const struct partition_table *table);

#endif
