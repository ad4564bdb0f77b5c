/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the scrub share. For this module only. */
#ifndef BROKER_PARTITION_CHECK_SCRUB_STATE_H
#define BROKER_PARTITION_CHECK_SCRUB_STATE_H

#include "base/table.h"
#include "partition/check/sums.h"

/* A known difference has its own lane, so that its end does not wait for a pass. */
enum scrub_lane_kind { SCRUB_READ, SCRUB_COMPARE, SCRUB_RECHECK, SCRUB_LANES };

enum {
    SCRUB_READ_BYTES = 1 << 20,
    SCRUB_TURN_BYTES = 32 << 20, /* Then the next partition has its turn. */
    SCRUB_LOOK_BYTES = 64 << 10, /* The least that a step costs. */
};

struct scrub_key {
    struct uuid topic_id;
    int32_t index;
};

/* The work that one lane has left in one partition. Only the lane's procedure removes it. */
struct scrub_task {
    UT_hash_handle hh;
    struct scrub_key key;
    int64_t position;   /* The next offset, or the next place of keys. */
    int64_t end_offset; /* Fixed by the first step, since producers may be faster. 0: not yet. */
    int64_t key_places; /* So many are compared in one step. 0: the comparison is by offset. */
    bool is_in_pass;    /* The full pass waits for it. */
    bool is_asked;      /* This node compares, even if that is another replica's job. */

    /* The rest is not stored. */
    bool is_loaded;
    bool begins_anew; /* At its next turn. */
    bool repeats;     /* After its end. */
    bool is_suspect;  /* The last step has found a difference. */
    bool counts_gaps; /* The log is known not to be compacted. */
    bool has_result;  /* A difference was noted in `partition_epoch`. */
    int32_t partition_epoch;
    int64_t checked_offset;             /* The files of the segments below it are checked. */
    int64_t due_ms, pause_ms;           /* These three are on the scrub's clock. */
    int64_t failing_since_ms;           /* 0: it does not fail. */
    int64_t open_offset, open_since_ms; /* A transaction below the highest start. */
};

struct scrub_lane {
    struct procedure procedure;
    struct partition_table *table;
    enum scrub_lane_kind kind;
    struct scrub_task *tasks;
    int64_t due_ms;  /* No task is due before. */
    int64_t owed_us; /* The pause that the pace asks for. */
};

struct scrub {
    struct procedure keeper;
    struct scrub_lane lanes[SCRUB_LANES];
    struct scrub_peers *peers;
    struct list sessions; /* See sums.c. */
    uint32_t sums_running;
    int64_t clock_ms, clock_read_ms; /* See scrub_clock_ms. */
    int64_t pass_begun_ms, pass_ended_ms;
    uint32_t pass_tasks;
    int64_t stored_bytes; /* Of all open logs, at the last survey. */
    int64_t read_bytes, comparisons;
    bool is_in_pass;
    bool is_asked;   /* An operator's pass has yet to begin. */
    bool is_hurried; /* It is under way. */
    bool is_changed; /* Since the place was stored. */
    bool is_stopped;
    bool store_has_failed;
};

enum scrub_outcome {
    SCRUB_DONE,
    SCRUB_GOES_ON,
    SCRUB_RETRIES, /* After a pause. */
    SCRUB_WAITS,   /* The same, but the pass ends without it. */
};

/* ---- scrub.c ---- */

void scrub_start(struct partition_table *table);
void scrub_stop(struct partition_table *table);
void scrub_free(struct partition_table *table);
/* For how long the node has run since its start. The machine's sleep does not count. */
int64_t scrub_clock_ms(const struct partition_table *table);

/* ---- scrub_lane.c ---- */

struct scrub_key scrub_key_of(const struct partition *partition);
struct scrub_task *scrub_task_find(const struct scrub_lane *lane, struct scrub_key key);
/* Finds or adds it, and makes it due. NULL: there is no memory. */
struct scrub_task *scrub_task_add(struct scrub_lane *lane, struct scrub_key key);
void scrub_task_set_in_pass(struct scrub *scrub, struct scrub_task *task, bool is_in_pass);
/* Starts the lane if a task is due. */
void scrub_lane_wake(struct scrub_lane *lane);
void scrub_lane_free(struct scrub_lane *lane);
/* Accounts for a step that began at that monotonic time. */
void scrub_lane_spend(struct scrub_lane *lane, int64_t bytes, int64_t begun_ns);

/* ---- scrub_read.c and agreement.c: one step each ---- */

enum scrub_outcome scrub_read_await(struct scrub_lane *lane, struct scrub_task *task,
                                    struct partition *partition);
enum scrub_outcome agreement_step_await(struct scrub_lane *lane, struct scrub_task *task,
                                        struct partition *partition);
/* One replica of each partition compares it, whichever leads. */
bool agreement_is_own_job(const struct partition *partition);

/* ---- scrub_place.c ---- */

/* NOT_FOUND, MALFORMED, or an error of the disk. */
enum error scrub_place_load_await(struct procedure *self, struct partition_table *table);
/* Returns how long the next one should wait. */
int64_t scrub_place_store_await(struct procedure *self, struct partition_table *table);

/* ---- sums.c ---- */

bool sums_hold_cleaning(const struct partition *partition);
void sums_stop(struct partition_table *table);

#endif
