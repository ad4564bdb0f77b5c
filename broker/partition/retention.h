/* SPDX-License-Identifier: Apache-2.0 */
/* The rounds of retention. Only broker/partition includes it. */
#ifndef BROKER_PARTITION_RETENTION_H
#define BROKER_PARTITION_RETENTION_H

#include "partition/partition.h"
#include "partition/walk.h"

/* While `work` is under way the pool thread owns `files`. */
struct retention {
    struct log_lookup lookup;
    struct log_loan loan;         /* Of a damaged log. */
    struct log_retained retained; /* Its result. */
    struct timer timer;
    struct work work;
    struct partition *partition; /* That is looked at; counted. NULL: none. */
    const struct log *log;       /* Its log then; only compared, it may be closed meanwhile. */
    struct log_deleted files;
    uint32_t round;   /* The one under way, or the last. */
    bool is_over;     /* Until the next round only partition_retain_soon gives a turn. */
    bool has_trimmed; /* Since the last checkpoint that it has asked for. */
    int64_t next_round_ms;
    struct partition_cursor cursor; /* The round has yet to come to these. */
    struct list due; /* struct partition by retention_link, counted: they wait for a turn. */
    uint32_t due_count;
};

/* See start_sharing.c. */
struct start_sharing {
    int64_t heard_ms; /* Monotonic: the last sign of a leader while outside the ISR. */
    bool is_adopting;
};

void sharing_note_leader(struct partition *partition);
/* Whether this replica leaves retention by size to its leader. */
bool sharing_follows(const struct partition *partition);
/* A leader deletes the expired records that a follower has deleted. */
void sharing_adopt(struct partition *partition);

/* What a trim came to; perhaps from inside queue_trim. */
void retention_trimmed(struct partition *partition, const struct log_retained *retained,
                       enum error error);

void retention_start(struct partition_table *table);
void retention_stop(struct partition_table *table);

#endif
