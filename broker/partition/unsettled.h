/* SPDX-License-Identifier: Apache-2.0 */
/* Open transactions whose marker may never come. A setback may have taken the marker out of this
 * log, or the transaction out of its coordinator's. The leader asks the coordinators about each
 * (client/settling.h). Until then a transaction from before the log's own setback takes neither
 * records nor a commit marker, because they may belong to the producer's next transaction. */
#ifndef BROKER_PARTITION_UNSETTLED_H
#define BROKER_PARTITION_UNSETTLED_H

#include "partition/partition.h"

struct partition_settler {
    /* Some leader has unsettled transactions. */
    void (*wanted)(struct partition_settler *settler);
    int64_t first_producer_id; /* The coordinators may have forgotten the producers below it. */
};

/* Without a settler no transaction is unsettled. Call it again when `first_producer_id` changes. */
void partition_table_settler(struct partition_table *table, struct partition_settler *settler);

/* After every assignment: the leader epoch that began with the last setback, or 0. */
void partition_set_setback(struct partition *partition, int32_t setback_epoch);

struct unsettled_transaction {
    struct log_producer producer;
    bool has_lost_records; /* There is a sign that the log has lost records since it began. */
};

/* Calls `each` for the unsettled transactions of a leader. True: there are or may be some, so the
 * caller must come again. */
bool partition_unsettled_each(struct partition *partition,
                              void (*each)(void *context, struct partition *partition,
                                           const struct unsettled_transaction *transaction),
                              void *context);

/* Whether that very transaction is open, so that a marker which is appended now ends no other. */
bool partition_may_abort(const struct partition *partition, const struct log_producer *producer);

/* The coordinators will end every transaction that was unsettled when the answers were asked for.
 * `version` is partition_unsettled_version of that time. */
void partition_settle(struct partition *partition, uint32_t version);
uint32_t partition_unsettled_version(const struct partition *partition);

/* ---- for the files of this folder ---- */

struct unsettled {
    int32_t setback_epoch, leader_epoch;
    int64_t adopted_offset; /* The log was taken from the bucket up to here. */
    uint32_t version;       /* Changes whenever the transactions become unsettled again. */
    bool is_settled;
};

/* Whenever the log has been opened or has come back from a loan. */
void unsettled_consider(struct partition *partition);
/* The log now ends with the bucket's pieces, which may lack the marker of a transaction. */
void unsettled_adopted(struct partition *partition);
/* Whether the append has to be sent again later. The log is open. */
bool unsettled_refuses(const struct partition *partition, const struct partition_append *append);

#endif
