/* SPDX-License-Identifier: Apache-2.0 */
/* Reads Apache Kafka's metadata log (KIP-500, KIP-630), and changes nothing. These block.
 *
 *   __cluster_metadata-0/  OFFSET-EPOCH.checkpoint   a snapshot of all records below OFFSET
 *                          OFFSET.log                segments, as in any partition
 *   bootstrap.checkpoint                             the records that a new log begins with
 *
 * MALFORMED: the log is damaged. UNSUPPORTED_VERSION: a Kafka after 4.4 wrote it. */
#ifndef BROKER_DAEMON_TAKEOVER_KRAFT_LOG_H
#define BROKER_DAEMON_TAKEOVER_KRAFT_LOG_H

#include "base/storage.h"

#define KRAFT_TOPIC "__cluster_metadata"
#define KRAFT_DIRECTORY KRAFT_TOPIC "-0"

/* Kafka's MetadataRecordType, as far as a takeover tells the types apart. */
enum kraft_type {
    KRAFT_REGISTER_BROKER = 0,
    KRAFT_TOPIC_MADE = 2,
    KRAFT_PARTITION = 3,
    KRAFT_CONFIG = 4,
    KRAFT_PARTITION_CHANGE = 5,
    KRAFT_REMOVE_TOPIC = 9,
    KRAFT_TOKEN = 10,
    KRAFT_CREDENTIAL = 11,
    KRAFT_FEATURE = 12,
    KRAFT_QUOTA = 14,
    KRAFT_PRODUCER_IDS = 15,
    KRAFT_BROKER_CHANGE = 17,
    KRAFT_RULE = 18,
    KRAFT_REMOVE_RULE = 19,
    KRAFT_NO_OP = 20,
    KRAFT_REMOVE_CREDENTIAL = 22,
    KRAFT_BEGIN = 23,
    KRAFT_END = 24,
    KRAFT_ABORT = 25,
    KRAFT_REMOVE_TOKEN = 26,
    KRAFT_TYPE_LAST = 29
};

struct kraft_record {
    enum kraft_type type;
    int16_t version;
    int64_t timestamp;
    struct slice body; /* Valid during the call that gets the record. */
};

/* Gets the records in their order. It never gets those of an aborted or unfinished transaction. */
typedef enum error kraft_apply(void *context, const struct kraft_record *record);

/* Reads the newest snapshot and the log behind it. A last batch that a crash has torn is left out.
 * *ret_has_begun is false if there is no log, or Kafka has committed no metadata to it. */
enum error kraft_log_read(struct storage *storage, kraft_apply *apply, void *context,
                          bool *ret_has_begun, struct failure *failure);

/* Reads bootstrap.checkpoint, if there is one. */
enum error kraft_bootstrap_read(struct storage *storage, kraft_apply *apply, void *context,
                                struct failure *failure);

#endif
