/* SPDX-License-Identifier: Apache-2.0 */
/* A whole single node with a backup: the daemon's core on simulated seams, in virtual time.
 *
 *   struct backup_node *a = backup_node_new(store, 1, settings);     it serves
 *   backup_node_topic(a, "orders", 2, "cleanup.policy=compact");
 *   backup_node_produce(a, "orders", 0, "k=v plain gone=");
 *   backup_node_checkpoint(a);
 *   struct backup_node *b = backup_node_new(store, 2, settings);     another cluster
 *
 * Each node has its own clock, which stands still while another node runs, and its own memory
 * (sim/process_memory.h). Every call here selects its node's memory. So free what you got from
 * memory_allocate before you turn to another node, and before a stop or a crash. */
#ifndef TESTS_BACKUP_FIXTURE_H
#define TESTS_BACKUP_FIXTURE_H

#include "backup/backup.h"
#include "backup/manifest.h"
#include "handle/broker_fixture.h"
#include "sim/node.h"

enum { BACKUP_NODE_SETTINGS_MAX = 32, BACKUP_NODE_WAIT_MS = 300000 };

struct backup_node {
    struct node node; /* node.core.backup, node.core.broker, node.catalog, node.events, node.disk */
    struct simulated_store *store;
    struct bucket *bucket; /* For is_read_only, and for requests of the test. */
    struct node_setting settings[BACKUP_NODE_SETTINGS_MAX];
    struct random random;
    uint32_t process;
    char *text;    /* Holds the result of backup_node_read. */
    char *reports; /* A line for each report of all lives: "event topic-partition detail". */
};

/* ---- life ---- */

/* `seed` is below PROCESS_MAX, and differs between nodes that exist together. `settings` may be
 * NULL, and win over these: checkpoints every 100 ms, pieces of 1024 bytes, internal topics of two
 * partitions. The clock begins at the store's. */
struct backup_node *backup_node_new(struct simulated_store *store, uint32_t seed,
                                    const struct node_setting *settings);
/* The same, but not started yet. */
struct backup_node *backup_node_make(struct simulated_store *store, uint32_t seed,
                                     const struct node_setting *settings);
/* Stops it cleanly if it runs, which shows that nothing leaks. */
void backup_node_free(struct backup_node *node);
void backup_node_start(struct backup_node *node);
void backup_node_stop(struct backup_node *node);
void backup_node_crash(struct backup_node *node, enum node_crash_kind kind);
/* Selects its memory, for calls of your own. */
struct backup *backup_node_enter(struct backup_node *node);

void backup_node_run(struct backup_node *node, int64_t ms);
/* These two fail the test after BACKUP_NODE_WAIT_MS. */
void backup_node_until(struct backup_node *node, bool (*predicate)(void *context), void *context);
void backup_node_until_set(struct backup_node *node, bool *flag);
/* Runs until a checkpoint has everything: the node has written one, and then makes no request for
 * ten intervals of 100 ms. Returns the key of the newest; it is the store's. */
const char *backup_node_checkpoint(struct backup_node *node);
/* Loads it from the bucket, or fails the test. The caller frees it. */
struct manifest *backup_node_manifest(struct backup_node *node, struct manifest_head head);

/* ---- topics; each fails the test on an error ---- */

/* `config` is "key=value key=value", or "". At most 8 partitions. Returns the topic's id. */
struct uuid backup_node_topic(struct backup_node *node, const char *name, uint32_t partitions,
                              const char *config);
/* Of a topic, or with NULL of the cluster. "key=" removes. */
void backup_node_configure(struct backup_node *node, const char *topic, const char *config);
void backup_node_delete_topic(struct backup_node *node, const char *name, bool into_trash);
void backup_node_delete_records(struct backup_node *node, const char *topic, int32_t partition,
                                int64_t offset);

/* ---- records ---- */

/* One batch with acks=-1, a record for each word: "value", "key=value", or "key=" for a tombstone.
 * Returns its base offset. */
int64_t backup_node_produce(struct backup_node *node, const char *topic, int32_t partition,
                            const char *words);
/* So many batches of one record of about 200 bytes. The keys are k0 to k9, and no two values are
 * the same. */
void backup_node_fill(struct backup_node *node, const char *topic, int32_t partition, int batches);

/* Fetches from the log's start to its end: "0:key=value 1:value 2:key= ". With `committed` as
 * read_committed does. After an error the text ends with its name. Valid until the node's next
 * read. */
const char *backup_node_read(struct backup_node *node, const char *topic, int32_t partition,
                             bool committed);
struct partition_offsets backup_node_offsets(struct backup_node *node, const char *topic,
                                             int32_t partition);

/* ---- transactions and groups ---- */

struct backup_producer {
    const char *transactional_id;
    int64_t id;
    int16_t epoch;
    struct {
        struct uuid topic_id;
        int32_t partition;
        int32_t next;
    } sequences[8];
    uint32_t sequence_count;
};

struct backup_producer backup_node_producer(struct backup_node *node, const char *transactional_id);
/* As backup_node_produce, in the producer's transaction, which it begins if need be. */
int64_t backup_node_produce_in(struct backup_node *node, struct backup_producer *producer,
                               const char *topic, int32_t partition, const char *words);
/* Returns when it is decided. The markers may follow later. */
void backup_node_end(struct backup_node *node, struct backup_producer *producer, bool commits);

/* In the producer's transaction, or with NULL outside any. */
void backup_node_commit(struct backup_node *node, struct backup_producer *producer,
                        const char *group, const char *topic, int32_t partition, int64_t offset);
/* -1: none. */
int64_t backup_node_committed(struct backup_node *node, const char *group, const char *topic,
                              int32_t partition);

/* ---- any request: begin, fill the body, run, exchange_done ---- */

void *backup_node_request(struct backup_node *node, struct exchange *exchange, int16_t api_key,
                          int16_t version);
void *backup_node_answer(struct backup_node *node, struct exchange *exchange);

#endif
