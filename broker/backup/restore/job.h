/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of a restore: the job, and the state of each unfinished partition. */
#ifndef BROKER_BACKUP_RESTORE_JOB_H
#define BROKER_BACKUP_RESTORE_JOB_H

#include "backup/restore.h"
#include "catalog/restoring.h"

enum restore_flag {
    RESTORE_BY_REFERENCE = 1 << 0,
    RESTORE_SKIPS_DAMAGE = 1 << 1,
    RESTORE_HIDES_PRODUCERS = 1 << 2, /* Live producers may have the ids of the backup's. */
    RESTORE_HAS_SKIPPED = 1 << 3,
    RESTORE_KEEPS_EXPIRED = 1 << 4,
    RESTORE_USES_ORIGIN = 1 << 5,    /* A refill also reads the checkpoint of backup/origin.h. */
    RESTORE_LIFTS_RETENTION = 1 << 6 /* The one topic gets no limit of time or size. */
};

struct restore_job {
    enum restore_state state; /* Never RESTORE_STUCK: the partitions' notes tell that. */
    uint32_t attempt;         /* From 1. A partition's failure counts only in its attempt. */
    unsigned flags;
    enum restore_kind kind;
    int32_t partition; /* A refill of only this one; -1: of any. */
    int64_t started_ms;
    int64_t bytes;
    uint32_t partitions;
    struct checkpoint_name checkpoint;
    struct uuid source, target; /* The topic's id in the backup and here; zero: the cluster. */
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    struct failure failure; /* Why it was cancelled. Before that: restore_progress.remark. */
    bool is_malformed;      /* A job may be unfinished, but this release can only cancel it. */
};

enum { RESTORE_JOB_BYTES = 832, RESTORE_MARK_BYTES = 320 };

void restore_job_write(const struct restore_job *job, char ret_text[RESTORE_JOB_BYTES]);
/* NULL, and a malformed text, give RESTORE_NONE. */
struct restore_job restore_job_read(const char *text);

static inline const char *restore_job_text(const struct catalog *catalog)
{
    return catalog_note_find(catalog, catalog_cluster_note(NOTE_RESTORE));
}

static inline struct restore_job restore_job_of(const struct catalog *catalog)
{
    return restore_job_read(restore_job_text(catalog));
}

static inline bool restore_job_runs(const struct restore_job *job)
{
    return job->state > RESTORE_NONE && job->state < RESTORE_DONE;
}

static inline bool restore_job_is_whole(const struct restore_job *job)
{
    return uuid_is_zero(&job->source);
}

static inline bool restore_job_refills(const struct restore_job *job)
{
    return job->kind != RESTORE_OF_TOPICS;
}

#define RESTORE_MARK_FIRST "0 0"

/* The value of NOTE_RESTORING. */
struct restore_mark {
    int64_t bytes;           /* Downloaded so far. A refill notes one before it changes the log. */
    uint32_t failed_attempt; /* 0: it has not failed, and `failure` is a passing one. */
    struct failure failure;
};

void restore_mark_write(const struct restore_mark *mark, char ret_text[RESTORE_MARK_BYTES]);
struct restore_mark restore_mark_read(const char *text);

#endif
