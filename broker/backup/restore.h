/* SPDX-License-Identifier: Apache-2.0 */
/* Restores the whole cluster or one topic from a checkpoint, or refills existing partitions with
 * the records that they lack. The job is a note in the catalog, so any node may begin, watch or
 * cancel it, and it outlives each of them. A cluster runs one job at a time. Inside the monitor. */
#ifndef BROKER_BACKUP_RESTORE_H
#define BROKER_BACKUP_RESTORE_H

#include "backup/checkpoint.h"

struct backup;
struct backup_part;

#define RESTORE_DOUBT_KINDS "records,retention,groups,rules,users"

enum { RESTORE_NOTES_BYTES = 10000 };

/* The contract of executor.h holds. Zero-initialised, then filled. The texts are borrowed. */
struct restore_order {
    /* These two as for backup_survey_choose; NULL counts as "". */
    const char *generation;
    const char *checkpoint;
    const char *topic;    /* NULL or "": the whole cluster. */
    const char *new_name; /* NULL or "": the topic's own. */
    /* Downloads only the tails, also of compacted topics, and turns retention off. For the mount of
     * a backup. */
    bool is_by_reference;
    bool skips_damage;  /* Leaves out the records of damaged and missing objects. */
    bool keeps_expired; /* Turns retention off where it has expired or was shortened. */
    const char *accept; /* The kinds of doubts that do not refuse the order. May be NULL. */
    /* Refills the offline partitions from the newest checkpoint: all, or those of `topic`. */
    bool is_offline;
    bool has_partition; /* The same for one partition of `topic`. */
    int32_t partition;
    void (*done)(struct restore_order *order);

    /* INVALID_REQUEST, NOT_FOUND, TOPIC_ALREADY_EXISTS, INVALID_TOPIC, or an error of the bucket or
     * the quorum. The failure is a sentence for the operator. */
    enum error error;
    struct failure failure;
    struct checkpoint_name name; /* The checkpoint that was chosen. */
    struct failure behind;       /* checkpoint_behind of the topics to restore. */
    struct failure newer;        /* The records of theirs that only later, torn checkpoints have. */
    struct failure doubt;        /* Of backup_survey_doubt. */
    bool is_doubted;             /* It was refused for the doubts in `notes`. */
    char notes[RESTORE_NOTES_BYTES]; /* Lines for the operator. */

    /* The rest belongs to restore/order.c. */
    struct procedure procedure;
    struct list link;
    struct backup *backup;
    bool is_cancel;
};

/* After a success restore_progress shows the job on this node. An order that repeats the running
 * job joins it, and has its failed partitions tried again. */
void restore_begin(struct backup *backup, struct restore_order *order);
/* Reads only `accept` and `done`. The job removes its unfinished topics and ends as
 * RESTORE_CANCELLED. A refill opens its partitions as they are instead. NOT_FOUND: no job runs. */
void restore_cancel(struct backup *backup, struct restore_order *order);

enum restore_state {
    RESTORE_NONE,      /* The cluster has never had a job. */
    RESTORE_PREPARING, /* Topics and settings are being made. */
    RESTORE_COPYING,
    /* Only failed partitions are left. They stay closed until the job is repeated or cancelled. */
    RESTORE_STUCK,
    RESTORE_CANCELLING,
    RESTORE_DONE,
    RESTORE_CANCELLED /* By the operator, or by the error in `failure`. */
};

enum restore_kind {
    RESTORE_OF_TOPICS,   /* It makes its topics. */
    RESTORE_OF_OFFLINE,  /* A refill on an operator's order. */
    RESTORE_OF_SURVIVORS /* The refill of all partitions after a recovery. */
};

/* The progress of the running job in the whole cluster, or else of the last job. */
struct restore_progress {
    enum restore_state state;
    enum restore_kind kind;
    struct checkpoint_name checkpoint;
    char topic[TOPIC_NAME_BYTES_MAX + 1]; /* The name that it gets; "": the whole cluster. */
    int64_t started_ms;                   /* Wall clock. */
    int64_t bytes_done, bytes_all;        /* To download. Both are 0 while the job prepares. */
    uint32_t partitions_done, partitions_failed, partitions_all;
    struct failure failure; /* Why a partition has failed or waits; code NONE: none does. */
    bool may_lack_records;  /* It is done, and has skipped damage. */
    struct failure
        remark; /* It is done, and these groups did not get their offsets of the topic. */
};
/* Looks at each partition of the job once. */
void restore_progress(const struct backup *backup, struct restore_progress *ret_progress);

/* ---- for the other parts; these read only the catalog ---- */

/* An unfinished partition serves nobody: partition_leads is false on its leader too. */
bool restore_has_partition(const struct catalog *catalog, const struct uuid *topic_id,
                           int32_t partition);
/* Whether the topic is being made, and is unfinished. A checkpoint must not offer such a topic. */
bool restore_has_topic(const struct catalog *catalog, const struct catalog_topic *topic);
/* Whether the whole cluster is restored or refilled. A checkpoint would hold only a part of it. */
bool restore_has_cluster(const struct catalog *catalog);
/* Whether the last job is a refill that began after that time, and that the operator has
 * cancelled. */
bool restore_gave_up(const struct catalog *catalog, int64_t after_ms);
/* False: no job runs. */
bool restore_checkpoint(const struct catalog *catalog, struct checkpoint_name *ret_name);

extern const struct backup_part restorer_part;

#endif
