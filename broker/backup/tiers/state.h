/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the tiers share. Only broker/backup/tiers includes it. */
#ifndef BROKER_BACKUP_TIERS_STATE_H
#define BROKER_BACKUP_TIERS_STATE_H

#include "backup/tiers.h"
#include "partition/tiering.h"

struct cache;
struct followed;

enum { TIERS_LOADERS = 8 };

struct tiers {
    struct partition_tiers seam;
    struct backup *backup;
    struct cache *cache;
    struct catalog_watcher watcher;
    /* tiers.c */
    struct followed *followed; /* By topic id and partition. */
    struct list loads_waiting;
    struct tiers_loader {
        struct procedure procedure;
        struct tiers *tiers;
    } loaders[TIERS_LOADERS];
    struct timer timer; /* Runs while any partition is followed. */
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

/* ---- mending.c ---- */

void mending_due(struct timer *timer);
/* Whether the log has records that the manifest has given up. They are uploaded then. */
bool mending_fills_gap(struct tiers *tiers, struct partition *partition, const struct log *log,
                       const struct manifest *manifest);
void mendings_stop(struct tiers *tiers);

/* ---- download.c ---- */

/* Prepares the GET of a piece; its body will be the payload. */
void piece_request_init(struct bucket_request *request, struct bucket *bucket,
                        const struct log_piece *piece);

#endif
