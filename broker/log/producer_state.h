/* SPDX-License-Identifier: Apache-2.0 */
/* What a log knows of its idempotent producers: per producer id its epoch, its last five batches
 * and its open transaction (KIP-98; Kafka: ProducerStateManager, ProducerAppendInfo), and the
 * snapshot files that spare reading the whole log for it.
 *
 *   <offset>.snapshot, covering the batches below <offset>:
 *   | int16 version 1 | uint32 CRC-32C of the rest | int32 count | count entries |
 *   entry: int64 producer id, int16 epoch, int32 last sequence, int64 last offset,
 *          int32 offset delta, int64 timestamp, int32 coordinator epoch, int64 transaction start
 *
 * Inside the monitor. */
#ifndef BROKER_LOG_PRODUCER_STATE_H
#define BROKER_LOG_PRODUCER_STATE_H

#include "log/log.h"

enum { PRODUCER_BATCHES_MAX = 5, SNAPSHOT_ENTRY_BYTES = 46, SNAPSHOT_HEADER_BYTES = 10 };

#define SNAPSHOT_SUFFIX ".snapshot"

struct producer_batch {
    int64_t last_offset;
    int64_t timestamp;
    int32_t last_sequence;
    int32_t offset_delta; /* Also the distance of first and last sequence. */
};

struct producer {
    int64_t id; /* -1: a free place. */
    int64_t last_timestamp;
    int64_t idle_since_ms; /* The first check of expiry after its last batch. 0: none so far. */
    int64_t transaction_start_offset; /* -1: none open. */
    int64_t marker_end; /* Its last marker lies below. Only an upper bound after a snapshot. */
    int32_t coordinator_epoch;
    int16_t epoch; /* -1: unknown. */
    uint8_t batch_count;
    uint8_t batch_next; /* Where the next batch goes in the ring. */
    struct producer_batch batches[PRODUCER_BATCHES_MAX];
};

struct producer_state {
    struct producer *table; /* Open addressing by id; NULL while empty. */
    uint32_t count;
    uint32_t capacity; /* A power of two. */
    int64_t *open;     /* First offsets of the open transactions, ascending; NULL: none so far. */
    uint32_t open_count;
    uint32_t open_capacity;
    uint32_t counted;     /* Its part of the node's total: see producer_budget.h. */
    uint32_t shed_count;  /* The next pass over rebuilt state is due at this count. */
    size_t counted_bytes; /* In the account. */
};

/* A transaction that a marker ended. An aborted one becomes an entry of the transaction index. */
struct producer_end {
    bool is_end; /* Else the batch ended none. */
    bool is_aborted;
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;        /* Of the marker. */
    int64_t last_stable_offset; /* The oldest transaction that was open then, or behind the marker
                                   (Kafka: ProducerStateManager.lastStableOffset). */
};

void producer_state_init(struct producer_state *state);
void producer_state_done(struct producer_state *state);

/* Forgets all producers. */
void producer_state_clear(struct producer_state *state);

/* Checks 18 to 23 of Produce; changes nothing. A marker is checked by the rules of the
 * first transaction version: producer_state_check_marker knows the others. Without a sequence in
 * the header the epoch alone is checked: a coordinator's own batches (Kafka:
 * AppendOrigin.COORDINATOR). */
enum log_producer_verdict producer_state_check(const struct producer_state *state,
                                               const struct batch_header *header,
                                               struct log_duplicate *ret_duplicate,
                                               enum error *ret_error);

/* Check 23. From version 2 on a coordinator raises the epoch before it writes a marker, so that one
 * of the epoch in which a transaction is open belongs to an older one. Without an open transaction
 * it is a repetition, and fine. INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED. */
enum error producer_state_check_marker(const struct producer_state *state, int64_t producer_id,
                                       int16_t producer_epoch, int32_t coordinator_epoch,
                                       int8_t transaction_version);

/* Makes room, so that producer_state_update of this batch cannot fail. */
enum error producer_state_reserve(struct producer_state *state, const struct batch_header *header);

/* The same for batches of so many new producers, and so many new transactions. */
enum error producer_state_reserve_new(struct producer_state *state, uint32_t count);
enum error producer_state_reserve_open(struct producer_state *state, uint32_t count);

/* Takes note of a batch that is in the log (header with its final offsets). `bytes` of the header
 * are read for control batches only. */
void producer_state_update(struct producer_state *state, const struct batch_header *header,
                           struct producer_end *ret_end);

/* A batch from before those that are remembered, in the order of the log: a snapshot tells of each
 * producer's last one alone. Of producers that are not known nothing is remembered. */
void producer_state_recall(struct producer_state *state, const struct batch_header *header);

/* What the log knows of a producer, if anything, goes into `state`. */
enum error log_producer_copy(const struct log *log, int64_t id, struct producer_state *state);
/* The same, borrowed until the log changes. NULL: it is not known. */
const struct producer *log_producer_peek(const struct log *log, int64_t id);

/* Puts a producer read from a snapshot into the state. */
enum error producer_state_restore(struct producer_state *state, const struct producer *producer);

/* Room that was reserved stays. Returns an expired offset (producer_budget.h), or 0. */
int64_t producer_state_expire(struct producer_state *state, int64_t wall_clock_ms,
                              int64_t expiration_ms);

/* Forgets one, which has no open transaction. */
void producer_state_forget(struct producer_state *state, int64_t id);

/* Ends a producer's open transaction without a marker. */
void producer_state_close(struct producer_state *state, int64_t id);

/* Forgets the batches and markers below `offset`, and the producers that have no others. Open
 * transactions stay. */
void producer_state_forget_below(struct producer_state *state, int64_t offset);
void log_producers_forget_below(struct log *log, int64_t offset);
/* A transaction that began below `offset` may never get a marker. From now on the log ends each of
 * them as soon as its start has passed all the transaction's records. */
void log_orphans_below(struct log *log, int64_t offset);

const struct producer *producer_state_find(const struct producer_state *state, int64_t id);

/* What others are told of it. */
struct log_producer producer_view(const struct producer *producer);

/* SEQUENCE_NONE when it has no batch in its epoch. */
int32_t producer_last_sequence(const struct producer *producer);

/* The last offset of its newest batch; -1 when it has none in its epoch. */
int64_t producer_last_offset(const struct producer *producer);

/* The first offset of the oldest open transaction, -1 when none is open. */
static inline int64_t producer_state_oldest_transaction(const struct producer_state *state)
{
    return state->open_count == 0 ? -1 : state->open[0];
}

/* <offset>.snapshot, made inside the monitor and written in any thread; it carries its own checksum
 * and is not synced. */
struct producer_snapshot {
    int64_t offset;
    uint8_t *bytes; /* Owned. */
    size_t size;
};
enum error producer_snapshot_make(const struct producer_state *state, int64_t offset,
                                  struct producer_snapshot *ret_snapshot);
enum error producer_snapshot_write(struct producer_snapshot *snapshot, struct storage *storage,
                                   const char *directory);
void producer_snapshot_seal(struct producer_snapshot *snapshot); /* Writing does it too. */
/* Into an empty state. MALFORMED. */
enum error producer_snapshot_parse(const uint8_t *bytes, size_t size,
                                   struct producer_state *ret_state);
void producer_snapshot_done(struct producer_snapshot *snapshot);

/* Both at once. */
enum error producer_state_save(const struct producer_state *state, struct storage *storage,
                               const char *directory, int64_t offset);

/* Puts the file on stable storage, but not its name. NOT_FOUND. */
enum error producer_snapshot_sync(struct storage *storage, const char *directory, int64_t offset);

/* Replaces the state by a snapshot's. NOT_FOUND, MALFORMED. */
enum error producer_state_load(struct producer_state *state, struct storage *storage,
                               const char *directory, int64_t offset);

#endif
