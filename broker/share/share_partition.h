/* SPDX-License-Identifier: Apache-2.0 */
/* One group's window on one partition that this node leads, with the requests that wait on it.
 *
 *   LOADING --state read--> [UNPLACED --offset reset-->] READY        any of them --> FAILED
 *
 * It lives while a session or a request holds it, or while records wait in it, or while it has
 * something left to store or report. A failed one is no longer found, so the next request makes a
 * new one. Inside the monitor. */
#ifndef BROKER_SHARE_SHARE_PARTITION_H
#define BROKER_SHARE_SHARE_PARTITION_H

#include "base/table.h"
#include "share/leader.h"

enum share_phase { SHARE_LOADING, SHARE_UNPLACED, SHARE_READY, SHARE_FAILED };

/* A request that waits for records, or for its acknowledgements to be stored. */
struct share_waiter {
    struct list link;
    struct share_partition *share; /* Counted; NULL while it does not wait. */
    uint64_t number;               /* The read of the state, or the write, that it needs. */
    enum error error;              /* The outcome of the write. */
    bool is_resting; /* A session's, between its requests too: woken by a delay as well. */
    /* It may end this wait and any other wait of the same request. */
    void (*wake)(struct share_waiter *waiter);
};

struct share_partition {
    UT_hash_handle hh;
    struct share_leader *leader;
    struct partition *partition; /* Counted. */
    struct share_key key;
    size_t counted_bytes;
    uint32_t references;
    enum share_phase phase;
    enum error error; /* With SHARE_FAILED. */
    int32_t leader_epoch;
    int32_t state_epoch;
    struct window window;
    uint64_t first_write; /* No record is given out before this write is stored. */
    int64_t loaded_ms;    /* Wall clock: a reset by duration counts back from here. */
    int32_t max_locks;    /* These two are the settings as last looked up. */
    bool read_committed;
    struct timer lock_timer;   /* Ends locks and waits. */
    int64_t held_up_report_ms; /* share_held_up is not reported again before this time. */
    struct partition_wait wait;

    /* The records that have reached the delivery limit since the timer began. */
    struct timer sum_timer;
    struct share_sum {
        int64_t first, last, count;
        bool is_due; /* The rate limit of reports may have hidden some of them. */
    } sum;

    struct list fetchers; /* In the order of their arrival. */
    struct list acknowledgers;
    uint64_t acknowledged_by, acknowledged_in; /* The last owner, and its exchange_count then. */
    struct share_waiter *turn;    /* It reads the log; the others would read the same records. */
    struct share_waiter *offered; /* It is being woken. */
    struct task serve;
    bool is_serving;

    /* persist.c */
    struct list due;
    struct persist_call *call; /* NULL: none is under way. */
    struct timer retry_timer;
    struct log_lookup opening; /* The first read waits for the log. */
    uint32_t failures;         /* In a row. */
    int32_t coordinator;
    uint64_t reads_wanted, reads_begun, reads_done;
    uint64_t read_follows; /* The write that has to be committed before the next read. */
    int64_t stored_start;  /* As the coordinator last confirmed it. */
    int64_t stored_end;    /* Behind the last range that it has confirmed. */

    /* dead_letters.c */
    struct letter_job *job; /* NULL: none is under way. */
    struct timer letter_timer;
    uint32_t letter_failures; /* In a row. */

    uint8_t name[]; /* The topic's id, the partition and the group's id. */
};

/* NULL in *ret_share: there is none, and `make` is false. Not counted. The caller has checked that
 * this node leads the partition. OUT_OF_MEMORY. */
enum error share_partition_find(struct share_leader *leader, struct slice group_id,
                                struct partition *partition, bool make,
                                struct share_partition **ret_share);

struct share_partition *share_partition_ref(struct share_partition *share);
void share_partition_unref(struct share_partition *share); /* Accepts NULL. */

/* Fails it if the topic is deleted or another node has led it. Returns its error. */
enum error share_partition_check(struct share_partition *share);
void share_partition_fail(struct share_partition *share, enum error error);

/* Looks up the group's settings. `ret_settings` may be NULL. */
struct window_rules share_partition_rules(struct share_partition *share,
                                          struct share_settings *ret_settings);

/* Call it after each change of the window: starts the write and the lock timer, wakes waiters. */
void share_partition_changed(struct share_partition *share);

/* Gives up the window, for a state that an administrator has replaced. */
void share_partition_forget(struct share_partition *share);

/* Whether the group has a session here, and gets no new records because too many wait. */
bool share_partition_is_held_up(const struct share_partition *share);

/* Tells the operator about this group and partition. */
void share_partition_report(struct share_partition *share, int level, const char *event,
                            const char *format, ...) __attribute__((format(printf, 4, 5)));

/* ---- waiting ---- */

/* Queues the waiter for records. `read` comes from persist_verify. */
void share_waiter_fetch(struct share_waiter *waiter, struct share_partition *share, uint64_t read,
                        const struct share_settings *settings);

/* Applies acknowledgements. If they have to be stored, the waiter waits: `wake` comes once, with
 * waiter->error set and the wait ended. Errors as of window_acknowledge. */
enum error share_waiter_acknowledge(struct share_waiter *waiter, struct share_partition *share,
                                    uint64_t owner, const struct window_acknowledgement *list,
                                    uint32_t count);

/* Whether the state is known well enough for this waiter, and a read of the log may be of use. */
bool share_waiter_has_work(const struct share_waiter *waiter);
/* False: the high watermark of this new leader may still be below committed records. */
bool share_partition_knows_end(const struct share_partition *share);
/* Whether that, the state's loading or another waiter's turn may keep records from the waiter. */
bool share_waiter_is_delayed(const struct share_waiter *waiter);

/* False: another waiter comes first, and this one is woken when it is next. */
bool share_waiter_take_turn(struct share_waiter *waiter);
void share_waiter_end_turn(struct share_waiter *waiter);

/* `to` takes the place of `from` in the queue for records. */
void share_waiter_move(struct share_waiter *from, struct share_waiter *to);

/* Accepts a waiter that does not wait, and a zeroed one. */
void share_waiter_end(struct share_waiter *waiter);

#endif
