/* SPDX-License-Identifier: Apache-2.0 */
/* A partition as the memory of a coordinator (of groups, of transactions): what it must not forget
 * is appended one batch at a time, and the next coordinator reads it back in bounded steps. Inside
 * the monitor. */
#ifndef BROKER_PARTITION_STATE_LOG_H
#define BROKER_PARTITION_STATE_LOG_H

#include "partition/partition.h"
#include "record/build.h"
#include "record/record.h"

/* Java's String.hashCode: its strings are UTF-16, so bytes are decoded first. */
uint32_t state_log_hash(struct slice text);

/* Which partition of a coordinator's topic a name belongs to: Kafka's Utils.abs(name.hashCode()) %
 * partitions, with 0 for the smallest integer. */
int32_t state_log_partition_of(struct slice name, uint32_t partition_count);
int32_t state_log_partition_of_hash(uint32_t hash, uint32_t partition_count);

/* Whether another node may coordinate by now, and know more (invariant 16). Behind a bad link this
 * node may keep its lease, and hear late of its successor. */
bool state_log_may_be_stale(struct partition_table *partitions, const char *topic,
                            int32_t partition);

/* ---- reading ---- */

struct state_log_reader {
    struct partition_table *partitions;
    const char *topic;
    int32_t partition;
    int64_t next_offset;       /* 0 at first. */
    struct log_lookup *lookup; /* May be pending after STATE_LOG_WAITS. */
    /* One record with a key, in the log's order; those of control batches too. OUT_OF_MEMORY: its
     * batch comes again from its start, which must change nothing of what was. Any other error: a
     * record of a newer kind, passed over. */
    enum error (*apply)(struct state_log_reader *reader, const struct batch_header *header,
                        const struct record *record);
};

enum state_log_progress {
    STATE_LOG_MOVED,
    STATE_LOG_WAITS, /* For memory, a lease, or records to be committed: try again a little later.
                      */
    STATE_LOG_LOADED,
    STATE_LOG_LOST /* Damaged, or this node has no such partition. */
};

/* At most one step of 128 KiB, or one batch. */
enum state_log_progress state_log_read(struct state_log_reader *reader);

/* ---- writing ---- */

/* One batch on its way. Owned by the caller until `done`. */
struct state_log_write {
    struct batch_builder builder;
    struct partition_append append; /* The inside. */
    struct buffer *batch;
    void (*done)(struct state_log_write *write, enum error error);
};

void state_log_write_init(struct state_log_write *write);
/* Appends what is in the builder. `done` comes as a task of its own once the batch is committed or
 * refused, with the error as a coordinator's client is told it. `partition` may be NULL: this node
 * has none. */
void state_log_write_submit(struct state_log_write *write, struct executor *executor,
                            struct partition *partition, int64_t timeout_ms);
void state_log_write_done(struct state_log_write *write);

/* What a coordinator's client is told when the log refused (Kafka:
 * TransactionStateManager.appendTransactionToLog). */
enum error state_log_answer(enum error error);

#endif
