/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of the coordinator, shared by the files of this room only.
 *
 *   coordinator -> shards (one a partition of __transaction_state) ; transactional ids by name */
#ifndef BROKER_TRANSACTION_STATE_H
#define BROKER_TRANSACTION_STATE_H

#include "base/future_stamps.h"
#include "base/table.h"
#include "partition/state_room.h"
#include "partition/state_shards.h"
#include "transaction/transaction.h"

/* ---- set.c: the partitions of a transaction ---- */

/* Sorted by topic and number. Never changed once it is made; one block with its names. */
struct transaction_set {
    uint32_t count;
    struct transaction_partition partitions[];
};

/* Those of `set` (NULL: none) and the others, each once. NULL: out of memory. */
struct transaction_set *transaction_set_with(const struct transaction_set *set,
                                             const struct transaction_partition *partitions,
                                             uint32_t count);
bool transaction_set_has(const struct transaction_set *set,
                         const struct transaction_partition *partition);
uint32_t transaction_set_count(const struct transaction_set *set);

/* ---- machine.c: the rules, without time, log or memory of their own ---- */

/* What a record of __transaction_state says of one transactional id. */
struct transaction_record {
    enum transaction_state state;
    int8_t version; /* Of the client that made the last transition (transaction.version). */
    int16_t producer_epoch;
    int16_t last_epoch; /* The one before, for a repeated InitProducerId; -1: none. Not stored. */
    int16_t next_epoch; /* Kafka's two-phase commit: only carried on. */
    int32_t timeout_ms;
    int64_t producer_id, previous_producer_id, next_producer_id;
    int64_t started_ms; /* -1: no transaction yet. */
    int64_t updated_ms;
    struct transaction_set *partitions; /* NULL: none. */
};

/* What the rules say to a request. */
struct transaction_verdict {
    bool writes;            /* `next` is to be stored before the request is answered. */
    bool wants_producer_id; /* Ask again with a fresh one. */
    enum error error;       /* The answer; of a request that writes, once that is done. */
    struct transaction_record next;
    int64_t producer_id; /* Answered with NONE. */
    int16_t producer_epoch;
};

/* `now` is NULL for a transactional id that is not known; `busy` while a record is on its way or
 * markers are. ret_verdict->next.partitions is now's own or a new set. */
void transaction_judge(const struct transaction_record *now, bool busy,
                       const struct transaction_request *request, int64_t now_ms,
                       struct transaction_verdict *ret_verdict);
/* The answer to a producer whose id is not the record's. If a new instance replaced its id after a
 * recovery, it is fenced. */
enum error transaction_other_id_error(const struct transaction_record *now, int64_t producer_id);
/* The ongoing transaction is aborted by the coordinator, and its producer fenced. */
struct transaction_record transaction_fenced(const struct transaction_record *now, int64_t now_ms);
/* A prepared transaction has all its markers. */
struct transaction_record transaction_completed(const struct transaction_record *now,
                                                int64_t now_ms);
bool transaction_is_prepared(const struct transaction_record *record);

/* ---- coordinator.c ---- */

/* One transactional id. */
struct transaction {
    UT_hash_handle hh;
    struct transaction_coordinator *coordinator;
    size_t counted_bytes;
    int32_t shard;
    bool is_stale;          /* Its shard was dropped. It counts as absent until a turn frees it. */
    struct list shard_link; /* Or in coordinator->stale. */
    struct list prepared_link;        /* In coordinator->prepared while its record says so. */
    struct transaction_record record; /* As it is committed; producer_epoch -1: nothing yet. */
    int64_t seen_started_ms;          /* The record's started_ms at the last check of timeouts. */
    int64_t seen_since_ms;            /* Monotonic: the first check that saw this value. */
    struct future_stamps future;      /* It watches the record's updated_ms. */
    bool has_no_abort; /* No transaction of the present epoch was aborted. False: not known. */
    bool is_repeated;  /* It counts as prepared, though Apache Kafka has completed it. */
    bool writing;
    bool delivering;
    bool delivered; /* All markers are there: only the record that says so is missing. */
    bool resigned;  /* No longer in the table: freed when nothing is on its way for it. */
    struct transaction_delivery delivery;
    struct timer retry_timer; /* Completing it was refused. */
    struct list waiting;      /* Requests, until it is not busy any more; */
    struct timer wait_timer;  /* or until that has taken too long. */
    char id[];
};

static inline struct slice transaction_id_of(const struct transaction *transaction)
{
    return slice_from(transaction->id, transaction->hh.keylen);
}

struct transaction_coordinator {
    struct transaction_coordinator_options options;
    struct transaction *transactions;
    struct list prepared; /* The ids that wait for their markers. */
    struct state_shards shards;
    struct timer timeout_timer;
    struct timer expiry_timer;
    struct list stale;
    struct timer stale_timer;
    struct list cursors; /* Into `transactions`. */
    struct table_cursor timeout_cursor, expiry_cursor;
    uint32_t removals;  /* By the expiry, since its last pause. */
    uint32_t under_way; /* Writes and deliveries. */
    struct list held;   /* Requests to commit, until the hold ends: hold.h. */
    struct timer hold_timer;
    uint32_t commits_writing; /* Decisions that are on their way into the log. */
    int64_t taken_over_ms;    /* 0, unless this start has taken over Apache Kafka's logs. */
    bool holds;
    bool stopping;
};

struct transaction *transaction_find(struct transaction_coordinator *coordinator, struct slice id);
/* NULL: out of memory. */
struct transaction *transaction_make(struct transaction_coordinator *coordinator, struct slice id);
/* Takes it out of the table, and frees it unless something is on its way for it. */
void transaction_drop(struct transaction *transaction);
void transaction_free_if_resigned(struct transaction *transaction);
/* The record is what the log has now: takes next->partitions. */
void transaction_install(struct transaction *transaction, const struct transaction_record *next);
bool transaction_is_busy(const struct transaction *transaction);
struct partition *transaction_log_of(const struct transaction *transaction);

/* Loads a partition that this node leads and that nobody took up: memory was short, or transactions
 * were not served yet. False: there is nothing to do. */
bool transaction_shard_take_up(struct transaction_coordinator *coordinator, int32_t partition);

/* ---- store.c ---- */

/* A NULL record removes the transactional id. */
enum error transaction_encode(struct batch_builder *builder, struct slice id,
                              const struct transaction_record *record, int64_t now_ms);
/* One record found in the log. */
enum error transaction_apply(struct transaction_coordinator *coordinator, int32_t shard,
                             struct slice key, struct slice value);

/* ---- change.c ---- */

/* Writes `next` (NULL: removes the id) and goes on from there. Takes next->partitions, also when it
 * is refused. */
enum error transaction_write(struct transaction *transaction, const struct transaction_record *next,
                             struct transaction_request *request, enum error answer);
/* Answers all that wait. */
void transaction_refuse_waiting(struct transaction *transaction, enum error error);
/* Writes the markers of a prepared transaction, then that it is complete. */
void transaction_go_on(struct transaction *transaction);

/* ---- load.c ---- */
void transaction_shards_init(struct transaction_coordinator *coordinator);

/* ---- expiry.c ---- */
void transaction_timeouts_due(struct timer *timer);
void transaction_expiry_due(struct timer *timer);

#endif
