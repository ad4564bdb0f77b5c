/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the tiers share. Only broker/backup/tiers includes it. */
#ifndef BROKER_BACKUP_TIERS_STATE_H
#define BROKER_BACKUP_TIERS_STATE_H

#include "backup/piece_get.h"
#include "backup/tiers.h"
#include "partition/tiering.h"

struct cache;
struct followed;

enum { TIERS_LOADERS = 8, TIERS_PROVERS = 3 };

struct tiers {
    struct partition_tiers seam;
    struct backup *backup;
    struct cache *cache;
    struct catalog_watcher watcher;
    /* tiers.c */
    struct followed *followed; /* By topic id and partition. */
    struct list loads_waiting;
    struct tiers_worker {
        struct procedure procedure;
        struct tiers *tiers;
    } loaders[TIERS_LOADERS];
    struct timer timer; /* Runs while any partition is followed. */
    /* proof.c */
    struct list proofs_waiting;
    struct tiers_worker provers[TIERS_PROVERS];
    /* adoption.c */
    struct list adoptions_waiting;
    struct list adoptions_running;
    uint32_t adoption_turns;
    /* leaders.c */
    struct timer leaders_timer;
    uint32_t leaders_catching_up;
    /* mending.c */
    struct list mendings;
    struct timer mending_timer;
    /* room.c */
    struct timer room_timer; /* Runs while writers wait. */
    int64_t room_credit;     /* Bytes that may be written without a look at the disk. */
    int64_t room_wanted;     /* The size of the last batch that had to wait. */
    bool lacks_room;         /* A writer had to wait, and there was no room since. */
    int64_t patience_ends_ms;
};

/* ---- tiers.c ---- */

/* Starts one of the workers, unless all run. */
void tiers_worker_start(struct tiers *tiers, struct tiers_worker *workers, int count,
                        procedure_function *run);
/* Valid until the next await. NULL: out of memory, or the node stops. */
struct handover *tiers_handover(struct tiers *tiers, const struct partition *partition);

/* ---- room.c ---- */

/* Writers wait rather than leave less than this free. */
int64_t room_margin_bytes(const struct storage_space *space);
/* How many bytes the cache of pieces may hold, including those that it has stored. */
int64_t room_for_cache(const struct broker *broker, int64_t stored_bytes);
/* Whether the cache can write so many more bytes before the node refuses records. */
bool room_is_on_disk(const struct broker *broker, int64_t bytes);
enum error room_admit(struct partition_tiers *seam, size_t bytes, size_t queued_bytes,
                      bool may_wait);

/* ---- leaders.c ---- */

void leaders_awaited(struct partition_tiers *seam);

/* ---- adoption.c ---- */

void adoption_catch_up(struct partition_tiers *seam, struct partition_catch_up *catch_up);
void adoptions_stop(struct tiers *tiers);

/* ---- handover.c ---- */

/* How far the pieces of a log that is about to be dropped were read back. */
struct handover {
    struct uuid generation;
    int64_t offset;     /* The pieces below it are dealt with. */
    int64_t reading_ms; /* Spent on sound pieces, so an outage of the bucket does not count. */
    int64_t tried_ms;
    bool has_met_damage;
};

/* NONE: the log may be dropped. */
enum error handover_await(struct procedure *self, struct tiers *tiers, struct partition *partition,
                          struct failure *ret_failure);
void handover_forget(struct tiers *tiers, const struct partition *partition);
/* Whether the remaining pieces stay unread. */
bool handover_is_late(const struct handover *handover, const struct catalog *catalog,
                      const struct partition *partition);
/* Pieces hold only committed records, so the log is committed up to this offset. */
int64_t handover_committed_end(const struct log *log, const struct manifest *manifest);

/* ---- mending.c ---- */

/* The same epoch at the same offset means the same records up to there. */
static inline bool disk_has_end(const struct log *log, const struct log_piece *piece)
{
    return piece->end_offset > log_local_start(log) && piece->end_offset <= log_end_offset(log) &&
           log_epoch_at(log, piece->end_offset - 1) == piece->last_epoch;
}

void mending_due(struct timer *timer);
/* Whether the log has records that the manifest has given up. They are uploaded then. */
bool mending_fills_gap(struct tiers *tiers, struct partition *partition, const struct log *log,
                       const struct manifest *manifest);
/* Reads back the pieces between these offsets that the disk has too, and replaces the bad ones. It
 * does nothing if too many jobs run. */
void mending_start(struct tiers *tiers, struct partition *partition, int64_t from_offset,
                   int64_t to_offset);
/* The same for all records of a log that is about to be dropped. */
enum error mending_log_await(struct procedure *self, struct tiers *tiers,
                             struct partition *partition, struct handover *handover,
                             struct failure *ret_failure);
void mendings_stop(struct tiers *tiers);

/* ---- proof.c ---- */

/* The pieces of one partition that were read back a moment ago, and those that are being read. */
struct proof {
    struct tiers *tiers;
    struct uuid topic_id;
    int32_t index;
    struct list link;         /* In proofs_waiting, or alone. */
    struct log_piece *pieces; /* By offset: the sound ones, and then the asked ones. */
    uint32_t sound_count;
    uint32_t asked_count; /* Not 0: it waits or runs, and must not be freed. */
    int64_t shed_offset;
    int64_t sound_ms; /* When a piece was last found sound. */
    int64_t pause_ms; /* Not 0: the last attempt has failed. */
    struct timer pause;
};

void proof_init(struct proof *proof, struct tiers *tiers, const struct partition *partition);
void proof_done(struct proof *proof);
/* The offset below which segments may give way to the offered manifest. If local retention wants
 * more, those pieces are read back, and retention then looks again. */
int64_t proof_reach(struct proof *proof, const struct log *log, const struct manifest *manifest);

#endif
