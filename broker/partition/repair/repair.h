/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a replica's repair (README.md). For this module only. */
#ifndef BROKER_PARTITION_REPAIR_REPAIR_H
#define BROKER_PARTITION_REPAIR_REPAIR_H

#include "partition/repair/condition.h"
#include "partition/repair/former_logs.h"
#include "partition/repair/repairing.h"
#include "partition/unchecked_read.h"
#include "partition/walk.h"

/* An inspection reads so much behind the offset of a read that failed. */
enum { SUSPECT_BYTES = 2 << 20 };

/* How far the partition's `damage` has come. */
enum damage_stage {
    DAMAGE_FOUND,    /* Only in memory. */
    DAMAGE_STORED,   /* The next opening will find it. */
    DAMAGE_MEASURED, /* An opening has made it a hole of the log, so its extent is known. */
};

enum damage_place {
    DAMAGE_WITHOUT_EPOCH, /* The log does not know the leader epoch of the lost records. */
    DAMAGE_AT_END,        /* The log may have been longer. */
    DAMAGE_INSIDE,
};

/* What a leader has learnt by asking all other replicas. */
enum repair_verdict { VERDICT_OPEN, VERDICT_EXHAUSTED, VERDICT_NEEDS_ELECTION };

/* Why a log without damage is to be copied whole. Both may hold, and each ends by itself. */
enum copy_reason {
    COPY_DISTRUSTED = 1, /* repair_distrust */
    COPY_OUTDATED = 2,   /* repair_outdated */
};

struct partition_repair {
    struct partition_reopening *reopening; /* NULL: the log is not being reopened. */
    struct timer pause;                    /* No attempt begins while it runs. */
    int64_t pause_ms;
    int64_t attempt_ms;        /* Monotonic: when the last attempt began. */
    int64_t unreadable_offset; /* The disk refuses to read there; -1: nowhere. */
    uint32_t retries;          /* Counts the recent retries of a failed opening, read or write. */
    uint32_t findings;         /* Counts the changes of the known damage. */
    unsigned copy_reasons;     /* Bits of enum copy_reason. */
    enum damage_stage stage;
    enum damage_place place;
    enum repair_verdict verdict;
    int64_t damage_end;      /* Behind the last known damage. */
    struct log_reach shared; /* Of the spare log and the leader's. */
    int32_t isr_count;       /* These three come from the last assignment. */
    bool is_replicated;
    bool is_in_isr;
    bool has_paused;    /* The pause after the last failure has begun. */
    bool is_running;    /* An attempt is under way. */
    bool keeps_copy;    /* The spare log may have records that the leader lacks. */
    bool wants_measure; /* The log has more damage than the finding. */
    bool backup_lacks;  /* The backup has answered for all known holes. */
    bool is_wait_told;  /* `repair_waits` was reported. */
    bool was_outdated;  /* The last log was dropped with COPY_OUTDATED, and without damage. */
};

struct table_repairs {
    struct partition_peers *peers, *backup;
    struct former_logs former_logs;
    uint32_t running;
    /* See patrol.c. */
    struct timer patrol_timer;
    struct log_lookup patrol_lookup;
    struct partition_cursor patrol_cursor;
    int64_t patrol_offset;
    uint32_t patrol_checks;       /* In the step under way. */
    bool patrol_skips_closed;     /* In the round under way. */
    int64_t patrol_closed_due_ms; /* Monotonic. */
};

/* ---- repair.c ---- */

bool repair_is_distrusted(const struct partition *partition);
/* Begins the next attempt for a damaged or failed log, if it is due. isr_consider follows. */
void repair_attempt(struct partition *partition);
/* Calls renewal_begin_anew from a timer: the caller may still need the log. */
void repair_replace_soon(struct partition *partition);
/* Called before the partition takes the assignment's fields. */
void repair_assigned(struct partition *partition, const struct partition_assignment *assignment);
/* The partition is removed, or the node stops. */
void repair_stop(struct partition *partition);

/* ---- reopening.c ---- */

/* Nobody may begin to use the log. */
bool reopening_holds(const struct partition *partition);
void reopening_end(struct partition *partition, enum error error);

/* ---- patrol.c ---- */

void patrol_start(struct partition_table *table);
void patrol_stop(struct partition_table *table);

/* ---- scrub.c ---- */

/* The round under way reads this log too, even if it has passed it. */
void scrub_opened(struct partition *partition);

/* ---- renewal.c ---- */

/* Finds the extent of damage at this offset, also in a log that has other damage. */
void renewal_measure(struct partition *partition, int64_t offset);
/* After the opening and after a loan: acts on what the log has noticed meanwhile. */
void renewal_take_findings(struct partition *partition);
/* The log was opened, and its holes replace the damage that was known. */
void renewal_opened(struct partition *partition);
/* Drops a log that is spare and has given up its place. */
void renewal_begin_anew(struct partition *partition);
bool renewal_log_is_used(const struct partition *partition);
/* Open files go on from the leader, and find their places in the next log by offsets. */
void renewal_readers_detach(struct partition *partition);
/* Closes the log without writing. It must not be in use. */
void renewal_log_drop(struct partition *partition);

/* ---- opening.c ---- */

/* The log is closed, and the queue is idle. PENDING, or OUT_OF_MEMORY. */
enum error opening_begin(struct partition *partition);

#endif
