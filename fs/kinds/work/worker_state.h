/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a worker, for the files of this folder only. */
#ifndef FS_WORK_WORKER_STATE_H
#define FS_WORK_WORKER_STATE_H

#include "client/member.h"
#include "client/share_member.h"
#include "fs/formats/format.h"
#include "fs/kinds/work/verdict.h"
#include "fs/kinds/work/worker.h"
#include "fs/sources/supply.h"

struct record_id {
    int32_t partition;
    int64_t offset;
};

/* A partition of the worker. Each offset is the one behind the records in question; -1: none. */
struct assigned {
    struct list link;
    struct client_consumer consumer;
    struct source_supply supply;
    struct holder holder;
    bool has_position; /* The group's offset is known: until then nothing is fetched. */
    int64_t given_to;  /* Taken for the reader. */
    int64_t confirmed; /* Done. */
    int64_t committed; /* Stored by the coordinator. */
    int64_t sent;      /* For `.tx`: being committed. */
};

/* The record that is being given, or was given last. */
struct current {
    struct client_record *record; /* NULL: there is none, or `fetching` has not brought it yet. */
    struct client_consumer *fetching; /* Fetches it again after a restart; else NULL. */
    struct client_record *spare;      /* The previous program's copy, until then; or NULL. */
    struct assigned *from;            /* NULL once the partition is another member's. */
    struct client_delivery *delivery; /* In a share group, until the record is settled. */
    int32_t partition;
    int64_t offset;
    uint64_t begin;       /* The record's position in the file. */
    size_t given;         /* Bytes of its line. */
    bool is_partial;      /* While `fetching`: the reader has only a part of it. */
    bool is_kept;         /* The hand-over store has its line. */
    bool was_given;       /* The reader may have some of it. */
    bool must_be_settled; /* A release was refused, so the next read must not acknowledge it. */
};

/* A worker's part in a share group. */
struct worker_shared {
    struct queue *queue; /* NULL: the group is not known to be one, or the file is closed. */
    struct list link;
    struct list hunger; /* Linked while the worker waits for a record. */
    bool is_counted;    /* The member acquires a record for it. */
    struct list held;   /* struct client_delivery: acquired, and its outcome is not stored yet. */
    uint32_t held_count;
    struct client_delivery *ahead; /* One of `held` that no read has begun; or NULL. */
    bool is_awaited;               /* poll(2) or a read with O_NONBLOCK has found no record. */
    bool was_probed;               /* One of those has come before. */
    const struct client_delivery *cautious_of;
    struct timer caution; /* While it runs no further record is acquired. */
};

/* See worker_limit_read. */
struct read_limit {
    bool is_set, defers_failure;
    bool is_over; /* The read only waits for a record that is on its way. */
    int64_t until_ms;
    struct timer timer;
};

struct worker {
    struct tree *tree;
    struct inode *inode; /* One reference. */
    struct principal *caller;
    struct uuid topic_id;
    char *names; /* The group and the topic, with a NUL behind them. */
    enum worker_mode mode;
    const struct record_format *format; /* NULL: it gives values. */
    struct client_member member;
    struct list partitions; /* struct assigned, in the order of their turns. */
    struct worker_shared shared;
    struct current current;
    struct read_limit limit;
    struct record_id claims[CLAIMS_MAX]; /* Given by `claim`, and not acknowledged. */
    uint32_t claim_count;
    struct list reads;           /* struct worker_op, in their order. */
    struct list acks;            /* struct worker_op: they wait for current.fetching. */
    struct list commit_waits;    /* struct commit_wait, oldest first. */
    struct timer waits_timer;    /* They end after timeo. */
    struct open_file *polled;    /* NULL: poll(2) was never called. */
    enum error error;            /* Final, unless it is a refusal: see worker_retry. */
    struct client_damage damage; /* Explains `error`, if the records are damaged. */
    bool lacks_unpacking;        /* `error` is that of a batch that is too large. */
    bool has_lost;               /* See worker_has_all. */
    bool is_resumed;             /* Until the first assignment: `partitions` are those of before. */
    bool lacks_assignment;       /* The member has failed, so `partitions` may be another's. */

    struct client_request request; /* OffsetFetch after an assignment, else OffsetCommit. */
    struct timer timer;            /* Runs while there is no memory for a request. */
    bool must_seek;

    uint64_t file;     /* The key in the hand-over store; 0: nothing is kept. */
    struct text notes; /* Scratch space for worker_note. */
    bool is_closing;
    bool stays_member; /* For the next program. */
    uint32_t holds; /* One for the member, each consumer and each delivery, until it has ended. */
};

struct commit_wait {
    struct list link;
    /* NULL: it waits until nothing is left to commit. */
    const struct assigned *partition;
    int64_t offset;
    int64_t until_ms;                       /* Set by worker_await_commit. */
    const struct client_delivery *delivery; /* Set in a share group, in place of those two. */
    /* STALE: the partition or the record is another member's now. */
    void (*done)(struct commit_wait *wait, enum error error);
};

static inline bool assigned_is_dirty(const struct assigned *partition)
{
    return partition->confirmed > partition->committed;
}

/* It is committed with the offset, so that the group's next reader notices a cut too. -1: none. */
static inline int32_t assigned_epoch(const struct assigned *partition)
{
    return partition->consumer.place.offset > 0 ? partition->consumer.place.epoch : -1;
}

static inline bool is_given_whole(const struct current *current)
{
    return current->record != NULL && current->was_given && current->given == current->record->size;
}

/* ---- worker.c ---- */

/* NULL: it is not the worker's; out of memory. */
struct assigned *worker_partition_find(const struct worker *worker, int32_t index);
struct assigned *worker_partition_add(struct worker *worker, int32_t index);

client_line_writer worker_line_writer(const struct worker *worker);

/* Prepares a consumer that holds the worker. Its `ended` calls worker_release. */
void worker_consumer_init(struct worker *worker, struct client_consumer *consumer,
                          struct source_supply *supply, int32_t index);
void worker_release(struct worker *worker);

/* Precedes each use. A worker that was refused goes on at its place if its user has the rules now.
 */
void worker_retry(struct worker *worker);

/* The end of worker_close, when no request for offsets is left. May free the worker. */
void worker_leave(struct worker *worker);

/* ---- worker_offsets.c ---- */

/* The group's offset and its leader epoch, or -1. Accepts NULL, and one that has a position. */
void worker_position_set(struct assigned *partition, int64_t committed_offset, int32_t epoch);

/* Starts the request that is due, unless one runs: the seek first, then the commit. */
void worker_offsets_go_on(struct worker *worker);

/* `wait->done` may come from inside. */
void worker_await_commit(struct worker *worker, struct commit_wait *wait);

/* Explains the error with which a wait has ended. NULL: its own text does. */
const char *worker_commit_explain(struct tree *tree, const struct commit_wait *wait,
                                  enum error error, char out[REASON_BYTES]);

/* Ends the waits that are over. `lost`, which may be NULL, is another member's now. */
void worker_waits_check(struct worker *worker, const struct assigned *lost);

/* ---- worker_reading.c ---- */

/* Answers reads as far as there are records, and wakes poll(2). */
void worker_serve(struct worker *worker);

/* Forgets the current record. */
void worker_current_drop(struct worker *worker);

/* ---- worker_claims.c ---- */

enum claim_state { CLAIM_UNKNOWN, CLAIM_HELD, CLAIM_ACKNOWLEDGED };

/* A line of `claim`: "PARTITION:OFFSET", a tab, the value. Any thread. */
void claim_line_write(const struct record_place *place, const struct record *record,
                      struct text *line);

void worker_claim_add(struct worker *worker, struct record_id id);
void worker_claims_drop(struct worker *worker, int32_t partition);
enum claim_state worker_claim_state(const struct worker *worker, struct record_id id);

/* Whether it holds a record whose id is this one with more digits. */
bool worker_holds_longer_id(const struct worker *worker, struct record_id id);

/* For a record that is not CLAIM_UNKNOWN. Returns its partition, whose commit is under way. */
const struct assigned *worker_acknowledge(struct worker *worker, struct record_id id);

/* ---- worker_queue.c ---- */

/* Whether other workers of this node have found the group to be a share group. */
bool worker_queue_is_known(const struct worker *worker);

/* `former_id` is as for client_share_start. OUT_OF_MEMORY. */
enum error worker_queue_join(struct worker *worker, struct slice former_id);

/* If the member has failed, the worker takes its records to a new one with that id. OUT_OF_MEMORY.
 */
enum error worker_queue_retry(struct worker *worker);

/* Releases the records that are not settled. These two accept a worker of a classic group. */
void worker_queue_leave(struct worker *worker);

/* Tells the member whether the worker wants a record. Follows every change of that. */
void worker_queue_ask(struct worker *worker);

/* Whether a fetch may still bring a record that no other worker waits for. */
bool worker_queue_expects_spare(const struct worker *worker);

/* Makes the acquired record the current one. False: there is none, or worker->error is set. */
bool worker_queue_take(struct worker *worker);

/* The record, if it was given and its outcome is not stored yet; else NULL. */
struct client_delivery *worker_queue_find(const struct worker *worker, struct record_id id);

/* The newest record whose outcome is being stored; NULL: none. */
const struct client_delivery *worker_queue_last_settled(const struct worker *worker);

void worker_queue_settle(struct worker *worker, struct client_delivery *delivery,
                         enum client_outcome outcome);

/* Settles the record as a user has asked. Returns NULL, or the reason why it stays unsettled. */
const char *worker_queue_decide(struct worker *worker, struct client_delivery *delivery,
                                struct verdict verdict);

/* Explains the error with which the storing of an outcome has ended. NULL: its own text does. */
const char *worker_queue_explain(enum error error);

/* For the hand-over. */
struct slice worker_queue_member_id(const struct worker *worker);
void worker_queue_adopt(struct worker *worker, struct record_id id, enum client_outcome outcome);

/* ---- worker_limit.c ---- */

/* A read has to wait. True: its limit is over, so it gives no bytes. */
bool worker_limit_ends_read(struct worker *worker);

/* ---- worker_resume.c ---- */

/* Updates the hand-over store, once worker_keep was called. */
void worker_note(struct worker *worker);

/* Takes over the state that the previous program left, and gives its member id. OUT_OF_MEMORY. */
enum error worker_resume(struct worker *worker, uint64_t file,
                         struct client_membership *ret_former);

#endif
