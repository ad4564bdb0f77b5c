/* SPDX-License-Identifier: Apache-2.0 */
/* The transaction coordinator (KIP-98, 360, 890): the state of each transactional id, kept in
 * __transaction_state in Kafka's own record schemas and rebuilt from it. Inside the monitor.
 *
 *   EMPTY -> ONGOING -> PREPARE_COMMIT | PREPARE_ABORT -> COMPLETE_COMMIT | COMPLETE_ABORT -> ...
 *
 * A transactional id lives on the leader of its partition of __transaction_state (Kafka's hash).
 * Each change is committed in the log before it is answered and before anybody acts on it. A
 * transaction that is prepared is completed whatever happens: `deliver` writes its markers. */
#ifndef BROKER_TRANSACTION_TRANSACTION_H
#define BROKER_TRANSACTION_TRANSACTION_H

#include "base/executor.h"
#include "base/slice.h"
#include "base/table_cursor.h"
#include "partition/partition.h"

struct transaction_coordinator;

struct transaction_partition {
    struct slice topic;
    int32_t partition;
};

/* One transaction's end on its way to all its partitions, those of __consumer_offsets among them.
 * Owned by the coordinator until `done`, which comes as a task of its own. */
struct transaction_delivery {
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
    bool commits;
    int8_t transaction_version; /* 2: the epoch is one that no record of the transaction has. */
    bool is_repeated; /* A partition in which the transaction is not open needs no marker. */
    const struct transaction_partition *partitions;
    uint32_t partition_count;
    /* NONE: every partition has its marker, or is deleted. TRANSACTION_COORDINATOR_FENCED: another
     * coordinator took over. INTERRUPTED: cancelled. */
    enum error error;
    void (*done)(struct transaction_delivery *delivery);
    void *state; /* These two are the deliverer's own. */
    struct task task;
};

/* Kafka's numbers, as they are stored. */
enum transaction_state {
    TRANSACTION_EMPTY,
    TRANSACTION_ONGOING,
    TRANSACTION_PREPARE_COMMIT,
    TRANSACTION_PREPARE_ABORT,
    TRANSACTION_COMPLETE_COMMIT,
    TRANSACTION_COMPLETE_ABORT,
    TRANSACTION_DEAD,                /* Never stored: an id that expires is removed. */
    TRANSACTION_PREPARE_EPOCH_FENCE, /* Never stored: a fenced producer's transaction is aborted. */
    TRANSACTION_STATE_COUNT
};
/* As Kafka prints it: "Ongoing", "CompleteCommit". */
const char *transaction_state_name(enum transaction_state state);

struct transaction_config {
    int64_t max_timeout_ms;
    int64_t timeout_check_interval_ms;
    int64_t id_expiration_ms;
    int64_t expiry_check_interval_ms;
    int64_t write_timeout_ms; /* How long a record may take to be committed. */
};

struct transaction_coordinator_options {
    struct executor *executor;
    struct partition_table *partitions;
    struct transaction_config config;
    /* The partition count of __transaction_state, 0 while it is not there or transactions are not
     * served yet. Makes it when it is missing and `create` is set. */
    uint32_t (*partition_count)(void *context, bool create);
    /* Starts a delivery; cancel_delivery ends it early, `done` still comes. */
    void (*deliver)(void *context, struct transaction_delivery *delivery);
    void (*cancel_delivery)(void *context, struct transaction_delivery *delivery);
    void *context;
};

struct transaction_coordinator *
transaction_coordinator_new(const struct transaction_coordinator_options *options);
/* The logs were Apache Kafka's until now. While it shuts down, Kafka can complete a transaction
 * without writing its markers. So the last one of each id is delivered again. Call it before the
 * first election. */
void transaction_coordinator_take_over(struct transaction_coordinator *coordinator);
/* Nothing new is taken; deliveries are cancelled: the next coordinator takes them up. */
void transaction_coordinator_stop(struct transaction_coordinator *coordinator);
bool transaction_coordinator_idle(const struct transaction_coordinator *coordinator);
/* Once stopped and idle. Accepts NULL. */
void transaction_coordinator_free(struct transaction_coordinator *coordinator);

/* This node became or ceased to be leader of that partition of __transaction_state. */
void transaction_coordinator_elected(struct transaction_coordinator *coordinator,
                                     int32_t partition);
void transaction_coordinator_resigned(struct transaction_coordinator *coordinator,
                                      int32_t partition);

/* INVALID_REQUEST (the id is empty), NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS,
 * COORDINATOR_NOT_AVAILABLE, or NONE: this node coordinates the transactional id now. */
enum error transaction_coordinator_check(struct transaction_coordinator *coordinator,
                                         struct slice transactional_id);
bool transaction_coordinator_loading(const struct transaction_coordinator *coordinator);

/* ---- what producers ask ---- */

enum transaction_request_kind {
    TRANSACTION_INITIALISE, /* InitProducerId */
    TRANSACTION_ADD,        /* AddPartitionsToTxn, AddOffsetsToTxn */
    TRANSACTION_END         /* EndTxn */
};

/* Owned by the caller until `done`, which comes exactly once and never from inside; what it points
 * to is borrowed until then. */
struct transaction_request {
    struct list link;
    struct task task;
    enum transaction_request_kind kind;
    struct slice transactional_id;
    int64_t producer_id; /* INITIALISE: the one it had (KIP-360), or -1. */
    int16_t producer_epoch;
    int8_t version;     /* 2: its client leaves new epochs to EndTxn (KIP-890). */
    bool commits;       /* END. */
    bool waits;         /* A moment for the last transaction to be complete, instead of having the
                           client ask again after CONCURRENT_TRANSACTIONS. */
    int32_t timeout_ms; /* INITIALISE. */
    const struct transaction_partition *partitions; /* ADD. */
    uint32_t partition_count;
    /* -1 at first. With wants_producer_id nothing has happened, and the request is to be started
     * again with a producer id that nobody has had. */
    int64_t fresh_producer_id;
    bool wants_producer_id;
    /* Producer ids below it are from before a recovery. A lost coordinator may have given out any
     * of their epochs, so INITIALISE replaces them. */
    int64_t first_producer_id;
    /* Results. */
    enum error error;
    int64_t result_producer_id; /* -1: none. */
    int16_t result_producer_epoch;
    void (*done)(struct transaction_request *request);
};
void transaction_request_start(struct transaction_coordinator *coordinator,
                               struct transaction_request *request);

/* Whether partitions are in the ongoing transaction: an error each, TRANSACTION_ABORTABLE for one
 * that is not. */
void transaction_verify(struct transaction_coordinator *coordinator, struct slice transactional_id,
                        int64_t producer_id, int16_t producer_epoch,
                        const struct transaction_partition *partitions, uint32_t count,
                        enum error *ret_errors);

/* ---- looking ---- */

struct transaction_view {
    struct slice transactional_id;
    enum transaction_state state;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t timeout_ms;
    int64_t started_ms;                             /* -1: no transaction yet. */
    const struct transaction_partition *partitions; /* By topic and number. */
    uint32_t partition_count;
};

/* Valid until the monitor is left. TRANSACTIONAL_ID_NOT_FOUND, or transaction_coordinator_check's.
 */
enum error transaction_describe(struct transaction_coordinator *coordinator,
                                struct slice transactional_id, struct transaction_view *ret_view);
/* For a listing in turns, in no order. Gives the most ids that the cursor can yield. */
uint32_t transaction_cursor_start(struct transaction_coordinator *coordinator,
                                  struct table_cursor *cursor);
/* False at the end. */
bool transaction_cursor_next(struct table_cursor *cursor, struct transaction_view *ret_view);
/* In one stay, in no order. */
void transaction_each(struct transaction_coordinator *coordinator,
                      void (*each)(void *context, const struct transaction_view *view),
                      void *context);

#endif
