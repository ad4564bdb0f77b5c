/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a partition, shared by the files of this room only. */
#ifndef BROKER_PARTITION_REPLICA_H
#define BROKER_PARTITION_REPLICA_H

#include "base/table.h"
#include "log/producer_state.h"
#include "log/text_shift.h"
#include "partition/copy_pace.h"
#include "partition/flush.h"
#include "partition/footprint.h"
#include "partition/handover.h"
#include "partition/inherited.h"
#include "partition/journal/journal.h"
#include "partition/mirrored.h"
#include "partition/pacer.h"
#include "partition/purge.h"
#include "partition/refusals.h"
#include "partition/repair/repair.h"
#include "partition/retention.h"
#include "partition/step_back.h"
#include "partition/sync.h"
#include "partition/tiering.h"
#include "partition/unsettled.h"
#include "partition/upkeep.h"
#include "partition/walk.h"

struct table_topic;

/* One replica as the partition's leader sees it; the leader itself is among them. */
struct follower {
    int32_t node_id;
    bool in_isr;        /* Of the committed ISR. */
    bool joining;       /* Of an ISR proposed since: counts from the moment it is sent. */
    int64_t node_epoch; /* The registration that reported the rest; -1: none has, in this epoch. */
    int64_t end_offset; /* -1: nothing reported. */
    int64_t synced_offset;
    int64_t log_start_offset;
    int64_t caught_up_ms; /* When it last had all there was; CAUGHT_UP_NEVER. */
    int64_t mark_offset;  /* Our end at mark_ms: with a vote there, it had caught up by then. */
    int64_t mark_ms;
    uint32_t producers_max; /* The last reported partition_producers_max. */
    struct gain gain;       /* Kept while it is outside the ISR. */
};

#define CAUGHT_UP_NEVER INT64_MIN

/* In assignment order. */
struct followers {
    uint32_t count;
    uint32_t isr_count; /* Committed, the leader included. */
    uint32_t arriving_count;
    struct follower each[];
};

/* A batch on its way into the log. */
struct queued_batch {
    struct list link;
    struct list appends;   /* struct partition_append: its own, and repetitions of it. */
    struct buffer *buffer; /* Counted. */
    struct batch_facts facts;
    bool is_surplus; /* It had no room, and its sender counts it: see back_pressure.h. */
};

/* See queue.c. While a write is under way its thread owns `write` and reads the running batches. */
struct log_queue {
    struct list waiting; /* struct queued_batch, as numbered. */
    struct list running; /* Those of the write under way. */
    struct list held;    /* struct partition_append: not checked yet, the log is away. */
    size_t held_bytes;   /* Without the surplus. */
    bool holds_surplus;
    struct list checks;              /* struct condition_check: see conditions.h. */
    struct list checked;             /* struct partition_append that wait for their check. */
    struct list loans;               /* struct log_loan, by task.link: their turn comes first. */
    struct list behind;              /* struct task: to be posted when the queue is empty. */
    struct producer_state producers; /* As the queue leaves them: those who have a batch in it. */
    size_t bytes;
    size_t surplus_bytes;                     /* Of those. */
    struct partition_replica_append *replica; /* A follower's, whose batches are being written. */
    struct log_write *write;                  /* Under way; NULL: none. */
    uint32_t count;                           /* Of its batches. */
    int64_t begun_ms;                         /* When it began. */
    /* The next sync is put off until the queued batches below this offset are written, so that they
     * share it. 0: no sync is put off. */
    int64_t sync_offset;
    struct work work;
    enum error error;   /* How the last write ended. */
    enum error revoked; /* Of the write under way: it does not count, and why. */
    bool trim_due;      /* Retention is to look for old segments after the write under way. */
};

/* While a pool thread has the log: see loan.c. */
struct lent_log {
    struct log *log; /* NULL: it is not lent. */
    struct log_loan *loan;
    enum error error;
    struct partition_position position; /* These two as the log left. */
    int64_t size_bytes;
    bool sync_ended; /* The log is yet to hear of it. */
    bool sync_wanted;
    bool awaits_sync; /* The loan runs when the sync under way has ended. */
};

/* A partition directory that gets another name: see directory_writer.c. */
enum move_kind { MOVE_ASIDE, MOVE_TO_DELETE, MOVE_TO_SET_ASIDE, MOVE_TO_FORMER };
enum { MOVE_PATH_BYTES = LOG_DIRECTORY_NAME_BYTES + 80, MOVE_BUCKETS = 256 };
struct directory_move {
    struct list link;
    struct list name_link; /* In the writer's by_name. */
    enum move_kind kind;
    int32_t index;
    const char *topic;       /* What the directory is named after; stays until `done`. */
    struct uuid unique;      /* Part of the new name. */
    const char *former_name; /* With MOVE_TO_FORMER; stays until `done`. */
    bool is_journaled;       /* The journal may have entries for it. */
    bool is_replaced; /* A new log takes its name: the move needs the checkpoint, and is synced. */
    bool is_held;     /* Its files are still being written: directory_move_release follows. */
    enum error error; /* Result. */
    void (*done)(struct directory_move *move);
};

/* What obstacle.c saw of a leader last, and since when it has seen the same. */
struct commit_sample {
    bool waits; /* The log has records that are not committed. */
    int32_t leader_epoch;
    int64_t high_watermark;
    int64_t since_ms;
};

struct partition {
    struct partition_table *table;
    struct table_topic *topic;
    int32_t index;
    uint32_t references; /* The table's own and those of files and requests. */
    enum partition_role role;
    int32_t leader; /* As assigned; -1: none. */
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t doubted_epoch;
    int32_t agreed_epoch; /* The last whose leader was seen to have all of our log. */
    bool deleted;
    bool was_clean; /* How to open the log: trust it, or scan from the recovery point. */

    enum replica_condition condition;
    enum log_failure failure;
    bool nothing_stored; /* Looked: there is no log, not even an empty one. */
    bool recovering;     /* To be ended by the leader's next ISR change. */
    bool comparing;      /* These two as assigned. */
    bool is_eligible;
    bool may_lack_end;      /* As in struct log_absences, until the log was compared. */
    bool is_restoring;      /* See restoring.h. */
    bool awaits_pieces;     /* partition_awaits_pieces */
    bool isr_changing;      /* One of ours is under way. */
    bool isr_uncertain;     /* One ended without saying how, and may still be applied. */
    bool fed;               /* The feed brings this follower its records. */
    bool yields_damaged;    /* The yield under way, or the last one, says that records are lost. */
    bool checkpoint_owed;   /* A lowered recovery point is not on stable storage yet. */
    bool visible_lags;      /* The log's visible point is yet to follow the high watermark. */
    bool sheds_when_synced; /* Local retention waits for a sync. */
    bool retention_asked;   /* partition_retain_soon */
    bool retention_due;     /* retention_link is in a list. */
    bool inspecting;        /* Damage is being looked for, or stored. */

    /* Votes and reads need these too. The order of the three groups matters to prefetch.c. */
    struct log *log;             /* NULL until first used, and while it is lent. */
    struct followers *followers; /* While leading more than one replica, else NULL. */
    int64_t high_watermark;
    int64_t epoch_start;      /* Of the epoch led; -1: the log is not open yet. */
    int64_t leader_start;     /* Where a follower's log is to start. */
    struct log_damage damage; /* Known, whether the log knows it or not; offset -1: none. */
    struct list appends; /* struct partition_append waiting for the commit rule, by end_offset. */
    struct list synced;  /* Those that wait for our own sync alone (acks=1), by end_offset. */
    struct list waits;   /* struct partition_wait. */
    struct list news;    /* struct partition_news. */
    struct log_loan advance; /* Of the visible point and the start, where that blocks. */
    struct rewind_check rewind_check;
    struct partition_mirroring mirroring;
    struct partition_purge purge;
    struct lent_log lent;

    /* Appends need these too. */
    struct opening *opening;  /* NULL: none is under way. */
    int64_t takeover_ends_ms; /* Until then clients may be coming from the last leader. */
    bool syncing;
    bool wants_ticket;      /* The next sync in place also writes a ticket, for the journal. */
    bool flushing;          /* That sync is part of a flush. */
    bool syncs_again;       /* Another sync of the log was requested during the flush's sync. */
    uint8_t syncs_in_place; /* In a row; see preallocation.c. */
    struct list sync_link; /* In the table's sync_wanted, or with one under way in together.members;
                              counted. */
    struct list flush_link; /* In the table's flush.owed or flush.dirty. */
    struct partition_journal journal;
    struct log_queue queue;
    struct unsettled unsettled;
    struct handover handover;

    /* The rest is seldom used. */
    struct list lookups;    /* struct log_lookup that wait for the log, by task.link. */
    uint32_t cuts_expected; /* Truncations that wait for a lowered recovery point. */
    int32_t ceded_epoch;    /* The epoch after one that we gave up for a bad link; 0: none. */
    int64_t advance_start;  /* `leader_start` for the `advance` under way. */
    struct directory_move removal;
    struct commit_sample commit_sample;
    uint64_t open_failure; /* table->open_failures when its last opening failed; 0: it did not. */
    struct partition_repair repair;
    uint64_t text_start;    /* For a log that begins anew under readers. */
    uint64_t text_left_out; /* The same. */
    uint32_t copies;        /* See partition_copies. */
    uint8_t footprint;      /* enum log_footprint */
    struct text_shifts text_shifts;
    int64_t yield_rests_ms; /* Until then the lead is not handed on for a failed disk again. */
    uint32_t offer_round;   /* The last round of retention that offered its log pieces. */
    enum error open_error;  /* Why the log could not be opened; for good if OFFLINE. */
    int64_t found_end;      /* Where the log ended when it was opened. */
    int64_t clean_after_ms; /* Monotonic: its last cleaning failed. */
    struct list retention_link;
    struct start_sharing sharing;
    struct list guards;    /* struct partition_guard. */
    struct list isr_link;  /* In the table's isr_pending: an ISR change is to be tried again. */
    struct log_sync *sync; /* The one under way. NULL until the log is first opened. */
    struct work sync_work;
    int64_t epoch_begun_ms;
    int64_t sync_begun_ms;
    int64_t sync_begun_ns;
    struct copy_pace copy_pace;
    /* The estimated cost of syncing this log, in bytes, by which the running flush measures its
     * progress. 0: the flush does not have to sync this log. */
    uint64_t flush_weight;
};

/* Whoever holds a partition may hold its topic's name: former ones stay as long as the topic. */
struct topic_text {
    struct topic_text *next;
    char text[];
};

/* A topic's replicas on this node, by index; holes are NULL. */
struct table_topic {
    const char *name;
    const char *directory; /* What its files and checkpoints are named after. */
    bool in_trash;         /* Not in table->by_name. */
    struct topic_text *texts;
    struct uuid id;
    uint64_t serial; /* Ascends in the order of table->by_id. */
    struct partition_config config;
    struct partition_traffic traffic;
    struct partition **partitions;
    uint32_t capacity;
    uint32_t used;
    struct table_topic *next_owner; /* See recovery.c. */
    uint32_t listed;                /* Entries of `partitions` that are not NULL. */
    UT_hash_handle by_name;
    UT_hash_handle by_id;
};

/* See directory_writer.c. During a round the pool thread owns `checkpoint` and the moves' results.
 */
struct directory_writer {
    struct task task;
    struct work work;
    struct log_checkpoint checkpoint;
    struct list waits;        /* struct checkpoint_wait: of the next round, */
    struct list waits_served; /* and of the one under way. */
    struct list moves;        /* struct directory_move: the same. */
    struct list moves_served;
    struct list by_name[MOVE_BUCKETS]; /* The moves of both lists. */
    struct list name_waits;            /* struct checkpoint_wait that wait for a move. */
    bool is_due;
    bool is_running;
    struct work sweep;
    bool sweep_is_due;
    bool sweep_is_running;
    _Atomic bool sweep_stops; /* Thousands of directories would outlast the node's stop. */
};

struct partition_table {
    struct partition_table_options options;
    struct table_topic *by_name;
    struct table_topic *by_id;
    uint64_t topics_added;
    bool has_traffic; /* Some topic's traffic is not zero. */
    struct retention retention;
    struct timer checkpoint_timer;
    struct partition_walk checkpoint_walk;
    struct timer isr_timer;   /* Members that lag: every half replica.lag.time.max.ms. */
    struct timer retry_timer; /* Runs while isr_pending holds some. */
    struct list isr_pending;
    struct list isr_due; /* Taken from isr_pending, and looked at in turns. */
    struct partition_walk isr_walk, lease_walk;
    bool isr_stood_still, isr_found_stall; /* In the check that isr_walk makes. */
    uint32_t isr_events;                   /* Proposals and refusals since the last check. */
    int64_t retry_ms;
    int64_t isr_checked_ms;
    struct partition_feed *feed;
    struct partition_settler *settler;
    struct partition_tiers *tiers; /* NULL: there is no bucket. */
    struct piece_source piece_source;
    struct failure piece_miss;     /* See piece_watch_miss. */
    bool leased;                   /* This node may lead: invariant 16. */
    bool full;                     /* No room for records: partition_table_full. */
    struct partition_lease *lease; /* By the clock; NULL: `leased` alone. */
    uint32_t works_under_way;      /* Syncs, checkpoints, deleted directories being removed. */
    uint32_t syncs_under_way;
    uint32_t sync_wanted_count;
    struct list sync_wanted;  /* Of the next round: see sync.c. */
    struct task round_task;   /* Posted: consider a round. */
    struct timer round_timer; /* Running: a round begins at the latest then. */
    uint32_t round_waiting;   /* Appends that wait for the next round. */
    uint32_t round_answers;   /* Appends that wait for the one under way. */
    uint32_t round_expected;  /* Appends that waited for the last one. */
    struct sync_together together;
    struct flush flush;
    struct journal journal;
    struct pacer pacer;
    struct copy_writer copy_writer;
    struct step_back step_back;
    uint64_t queued_bytes; /* Of all queues, without the surplus. */
    bool disk_stalled;     /* A write or a sync has been under way for replica.lag.time.max.ms. */
    int64_t stalled_since_ms; /* Wall clock. */
    struct list openings;     /* struct opening that wait for their turn. */
    uint32_t openings_running;
    uint32_t openings_begun; /* And not ended. */
    uint32_t logs_to_recover;
    uint32_t logs_not_begun; /* Of those: the ones from `recovery_cursor` on. */
    struct partition_cursor recovery_cursor;
    bool is_recovering;     /* All logs are being opened, and no client waits for one. */
    bool has_unjudged_log;  /* After a crash, the stop has interrupted an inquest. */
    uint64_t open_failures; /* So far, from 1. */
    struct cleaner cleaner;
    struct scrub scrub;
    struct table_repairs repairs;
    struct preallocation preallocation;
    struct directory_writer writer;
    int64_t files_scarce_until_ms; /* Until then a write may have to wait for a descriptor. */
    int64_t files_told_ms;         /* The operator is not told of that again before. */
    bool closing;
    struct refusals refusals;
    struct inherited inherited;
    struct footprint footprint;
};

/* ---- marker.c ---- */

/* Those of a producer whose transaction ends. */
void guards_break(struct partition *partition, const struct partition_marker *marker);
/* All: another leader may have written markers, and the request may outlive the partition. */
void guards_abandon(struct partition *partition);

/* ---- append.c ---- */

/* Holds the partition until `done`. */
void append_begin(struct partition *partition, struct partition_append *append);

/* Its write is revoked, and is answered when it ends. A disk that hangs must not delay that. */
void append_revoked(struct partition_append *append);

/* Takes it out of its list and answers. */
void append_complete(struct partition_append *append, enum error error);

/* Its batch is in the log, with the largest timestamp `timestamp`. */
void append_stored(struct partition_append *append, int64_t base_offset, int64_t timestamp);

/* The log is back: those that were held are checked and queued. */
void appends_resume(struct partition *partition);

/* The check of its conditions can go on. */
void append_resume(struct partition_append *append);

/* ---- queue.c ---- */

void queue_init(struct log_queue *queue);

/* Whether a write, a loan or the opening is under way: nobody else may change the log's end. */
bool queue_is_busy(const struct partition *partition);

/* Where the log will end when all that is queued is in it. */
int64_t queue_end_offset(const struct partition *partition);

/* log_producer_check, as if all that is queued were in the log. */
enum log_producer_verdict queue_check_producer(struct partition *partition,
                                               const struct batch_header *header,
                                               struct log_duplicate *ret_duplicate,
                                               enum error *ret_error);

/* log_producer_find and log_marker_check in the same way. */
bool queue_find_producer(const struct partition *partition, int64_t producer_id,
                         struct log_producer *ret_producer);
enum error queue_check_marker(const struct partition *partition,
                              const struct partition_marker *marker);

/* The queued batch that begins there. */
struct queued_batch *queue_find(struct partition *partition, int64_t base_offset);

/* Numbers the append's batch and queues it; queue_start then writes. REQUEST_TIMED_OUT when the
 * queue is full and the append is not patient, OUT_OF_MEMORY. */
enum error queue_add(struct partition *partition, struct partition_append *append);
void queue_start(struct partition *partition);

/* Writes the next of a follower's batches, at most `count`, while no write is under way;
 * replica_append_written follows. */
enum error queue_write_replica(struct partition *partition, struct partition_replica_append *append,
                               uint32_t count);

/* Refuses what waits. What is being written ends as it does. */
void queue_refuse(struct partition *partition, enum error error);

/* The same, and what is being written will not count: its epoch is over. */
void queue_revoke(struct partition *partition, enum error error);

/* Has old segments leave the log behind the write under way; retention_trimmed follows. */
void queue_trim(struct partition *partition);

/* Posts the task when no write is under way any more. */
void queue_behind(struct partition *partition, struct task *task);

/* Keeps an append until the log is there. REQUEST_TIMED_OUT as from queue_add. */
enum error queue_hold(struct partition *partition, struct partition_append *append);
/* Moves all that are held to `ret_held`. */
void queue_take_held(struct partition *partition, struct list *ret_held);
void queue_refuse_held(struct partition *partition, enum error error);

/* ---- loan.c ---- */

/* The loan begins from a task, behind the write under way: the caller may go on using the log. */
void loan_ask(struct partition *partition, struct log_loan *loan, const struct log_loan_kind *kind);
/* The same at once, while the queue is not busy. */
void loan_now(struct partition *partition, struct log_loan *loan, const struct log_loan_kind *kind);
/* Begins the next that waits. False: none does. */
bool loan_next(struct partition *partition);
/* Of the log, lent or not; zeros without one. */
struct partition_position loan_position(const struct partition *partition);
/* The log was opened or has come back, or neither will be: all who waited go on. */
void partition_resume(struct partition *partition);

/* ---- directory_writer.c ---- */

void directory_writer_init(struct partition_table *table);
/* A checkpoint is written soon. */
void checkpoint_ask(struct partition_table *table);
void checkpoint_await(struct partition_table *table, struct checkpoint_wait *wait,
                      void (*done)(struct checkpoint_wait *wait, enum error error));
/* After a checkpoint. MOVE_ASIDE fails when that does. */
void directory_move(struct partition_table *table, struct directory_move *move);
void directory_move_release(struct partition_table *table, struct directory_move *move);
void directory_move_paths(const struct directory_move *move, char ret_from[MOVE_PATH_BYTES],
                          char ret_to[MOVE_PATH_BYTES]);
/* False: no directory of the partition's name is being moved. Otherwise ask again after `done`. */
bool directory_name_await(struct partition *partition, struct checkpoint_wait *wait,
                          void (*done)(struct checkpoint_wait *wait, enum error error));
/* Directories that end in -delete are removed soon. */
void directory_sweep(struct partition_table *table);

/* ---- commit.c ---- */

/* Moves the high watermark to what the commit rule allows, answers appends below it, wakes waits.
 */
void partition_commit(struct partition *partition);

/* The log follows the high watermark and `leader_start`: at once, or by a loan. */
void partition_advance(struct partition *partition);
/* Tells the subscribers, who only take notes. */
void partition_tell(struct partition *partition, unsigned kinds);

/* Posts every wait's task. */
void partition_wake_waits(struct partition *partition);

/* Ends every waiting append with `error` and wakes every wait. */
void partition_abandon(struct partition *partition, enum error error);

/* ---- followers.c ---- */

/* The high watermark the votes of the maximal ISR allow; less than the present one when it must
 * rest. */
int64_t partition_votes(const struct partition *partition);

/* Of the committed ISR, and what acks=all wants it to be. */
uint32_t partition_isr_size(const struct partition *partition);
uint32_t partition_min_insync(const struct partition *partition);

/* What counts as this replica's: belief 3. */
int64_t partition_own_vote(const struct partition *partition);

bool followers_hold(const int32_t *nodes, uint32_t count, int32_t node_id);
struct follower *follower_find(struct followers *followers, int32_t node_id);
/* Of all other assigned replicas. Without one: NULL, and the vote INT64_MAX. */
const struct follower *followers_slowest(const struct partition *partition, int64_t *ret_vote);

/* Takes the replicas of an assignment that makes this node the leader, keeping what is known of
 * those that stay when it leads on in the same epoch. Out of memory: nothing changed. */
enum error followers_assign(struct partition *partition,
                            const struct partition_assignment *assignment, bool same_epoch);

/* Where the epoch begins, once the log is open. */
void followers_epoch_begun(struct partition *partition);
/* The log was cut. A leader does that after the bucket's example, and its votes are void then. */
void followers_begin_anew(struct partition *partition);

/* Whether it has all there is, or had within replica.lag.time.max.ms. */
bool follower_caught_up(const struct partition *partition, const struct follower *follower,
                        int64_t now_ms);

/* Whether its node may be in an ISR, and is still the one that reported (KIP-903). */
bool follower_may_join(const struct partition *partition, const struct follower *follower);

/* Whether its vote is where the high watermark and the epoch began. */
bool follower_in_sync(const struct partition *partition, const struct follower *follower);

/* ---- isr.c ---- */

/* Proposes another ISR if one is due and none is under way. */
void isr_consider(struct partition *partition);

void isr_watch_start(struct partition_table *table);
void isr_watch_stop(struct partition_table *table);

/* It is considered again soon. */
void isr_retry_later(struct partition *partition);
/* The same, and less soon each time. */
void isr_refused(struct partition *partition, enum error error);

/* ---- renewal.c ---- */

/* Known damage that the log still begins below. */
bool partition_is_damaged(const struct partition *partition);

/* Notes and reports it; isr_consider then does what can be done. */
void renewal_found(struct partition *partition, const struct log_damage *damage);

/* After a loan that ended with `error`. True: the log has failed in it, and that is reported. */
bool renewal_check_log(struct partition *partition, enum error error, const char *event);

/* Before anything else of isr_consider: gives up a place that cannot be kept, or begins anew.
 * False: there is no reason to, or nobody who could take it. */
bool renewal_consider(struct partition *partition);

/* ---- replica.c ---- */

/* Whether this node follows that epoch and its log takes more: UNKNOWN_TOPIC_OR_PARTITION, STORAGE,
 * CLOSING, FENCED_LEADER_EPOCH. */
enum error replica_follows(const struct partition *partition, int32_t leader_epoch);

/* `count` more of its batches are in the log, or none after an error. */
void replica_append_written(struct partition_replica_append *append, uint32_t count,
                            enum error error);

/* ---- truncation.c ---- */

/* As partition_reset_replica, for a log without records: nothing is given up or reported. */
void truncation_restart(struct partition *partition, int32_t leader_epoch, int64_t offset,
                        struct partition_truncation *truncation);

/* ---- role.c ---- */

/* Takes up what the quorum agreed. OUT_OF_MEMORY: only a lost leadership was given up. */
enum error role_assign(struct partition *partition, const struct partition_assignment *assignment);

/* A replica that the controller may elect must keep all committed records. */
bool role_may_be_elected(const struct partition *partition);

/* Its log has begun anew, or has opened after all: an offline one gets its role back. */
void role_renewed(struct partition *partition);

/* The partition leaves: its feed and the readers of its news let go of it. */
void role_end(struct partition *partition);

/* ---- opening.c ---- */

/* partition_need_log for a caller that does not wait. A shortage passes: the next use tries again.
 */
enum error partition_open(struct partition *partition);

/* Asserts the numbered beliefs that hold at rest. */
void partition_check(const struct partition *partition);

/* ---- partition.c ---- */

void partition_report(struct partition *partition, int level, const char *event, const char *format,
                      ...) __attribute__((format(printf, 4, 5)));

void partition_free(struct partition *partition);

/* Lets go of the log of a deleted partition, once nothing uses its files. */
void partition_discard_log(struct partition *partition);

/* At a clean stop: what a close would write goes to the disk with the last sync. */
void partition_finish_log(struct partition *partition);

/* Closes the log and remembers its checkpoints. */
void partition_close_log(struct partition *partition, bool clean);

/* ---- table.c ---- */

/* Reports a directory that could not be deleted. */
void removal_report(struct partition *partition, const struct directory_move *move);

#endif
