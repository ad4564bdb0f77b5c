/* SPDX-License-Identifier: Apache-2.0 */
/* The condition of a replica, and the events that change it. For this module only. */
#ifndef BROKER_PARTITION_REPAIR_CONDITION_H
#define BROKER_PARTITION_REPAIR_CONDITION_H

#include <stdbool.h>

struct partition;

enum replica_condition {
    REPLICA_SOUND = 1,
    REPLICA_FAILING,    /* The disk refuses to open, read, write or sync the log. */
    REPLICA_DAMAGED,    /* Records are missing or changed, and the sources are asked for them. */
    REPLICA_INCOMPLETE, /* The sources lack them too. The replica works on with its holes. */
    /* The steps of a whole copy. */
    REPLICA_UNFIT,    /* No patch can mend this log. */
    REPLICA_SPARE,    /* The leader's log has proved whole. */
    REPLICA_RELEASED, /* The quorum no longer counts on this log. */
    REPLICA_DROPPED,  /* The log is closed, and its directory is being moved away. */
    REPLICA_COPYING,  /* The new log is not in sync yet. */
    REPLICA_CONDITIONS
};

enum replica_event {
    /* The worst that is known of the log. Only condition_review gives these. */
    ON_NO_FINDING,
    ON_FAILURE,
    ON_DAMAGE,
    ON_DISTRUST,

    ON_NEW_DAMAGE,
    ON_PATCHED,
    ON_SOURCES_LACK,
    ON_MISFIT, /* Another replica has the records, but they cannot be patched in. */
    ON_LEADER_CHECKED,
    ON_CHECK_VOID, /* The leader has changed, or no replica can take this one's place. */
    ON_YIELDED,
    ON_IN_ISR,
    ON_LOG_DROPPED,
    ON_LOG_MOVED,
    REPLICA_EVENTS
};

/* How the disk has failed a log, from the mildest to the worst. */
enum log_failure {
    LOG_WORKS,
    LOG_REFUSED,      /* An opening or a write has failed. A retry may succeed. */
    LOG_HALF_CHANGED, /* A shortage has stopped a truncation or a compaction. An opening ends it. */
    LOG_FAILED,       /* The kernel may have dropped pages, so these files are not used again. */
};

/* Asserts that the event can happen in the present condition. */
void condition_step(struct partition *partition, enum replica_event event);

/* Must follow each change of what is known about the log. */
void condition_review(struct partition *partition);

/* Notes the failure, unless a worse one is known. */
void condition_fail(struct partition *partition, enum log_failure failure);
/* Forgets the failure, unless a worse one is known. */
void condition_forgive(struct partition *partition, enum log_failure failure);

/* The log takes no write and no sync. */
bool partition_log_is_stopped(const struct partition *partition);

/* Another replica should lead, because the disk refuses this log or hangs. */
bool partition_disk_fails(const struct partition *partition);

/* Whether the replica may take a leader's records, and acknowledge them. */
bool condition_votes(const struct partition *partition);

/* Whether the log can be compared with others and continued, in spite of its damage. */
bool condition_bridges_holes(const struct partition *partition);

/* Whether the quorum must be told that it cannot count on this log. */
bool condition_forfeits_place(const struct partition *partition);

/* Asserts that the condition fits the rest of the replica. */
void condition_check(const struct partition *partition);

#endif
