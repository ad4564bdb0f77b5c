/* SPDX-License-Identifier: Apache-2.0 */
/* The backup of one node: its parts, and what they share. Inside the monitor. */
#ifndef BROKER_BACKUP_BACKUP_H
#define BROKER_BACKUP_BACKUP_H

#include "base/bucket.h"
#include "handle/broker.h"
#include "handle/cluster/backup_service.h"

struct collector;
struct commands;
struct filler;
struct restorer;
struct rounds;
struct tiers;
struct uploader;

struct backup {
    struct backup_service service;
    struct broker *broker;
    struct bucket *bucket;
    struct partition_reporter *reporter; /* May be NULL. */
    /* The generation that this node may write to now; zero: none. It is the catalog's, once this
     * node has found its format object. Set by rounds. */
    struct uuid generation;
    bool is_started; /* The node serves. */
    bool is_stopped;
    struct rounds *rounds;
    struct uploader *uploader;
    struct tiers *tiers;
    struct filler *filler;
    struct restorer *restorer;
    struct collector *collector;
    struct commands *commands;
};

/* One of those parts. `stop`, `idle` and `free` accept a part that `make` has not made. */
struct backup_part {
    /* The partitions are assigned, but no log is open and nothing may be proposed yet. */
    void (*make)(struct backup *backup);
    void (*start)(struct backup *backup); /* The node serves. May be NULL. */
    void (*stop)(struct backup *backup);
    bool (*idle)(const struct backup *backup);
    void (*free)(struct backup *backup); /* Once idle, and before the partitions are stopped. */
};

/* Sets broker->backup. */
struct backup *backup_new(struct broker *broker, struct bucket *bucket,
                          struct partition_reporter *reporter);
/* These accept NULL. */
void backup_start(struct backup *backup);
void backup_stop(struct backup *backup);
bool backup_idle(const struct backup *backup);
void backup_free(struct backup *backup);

/* Notes how a job's last attempt ended, for `.health`. NULL: it succeeded. A change is reported. */
void backup_trouble(struct backup *backup, enum backup_job job, const struct failure *failure);

/* Whether a topic's records are saved: all but those of `__transaction_state`. */
bool backup_saves(const struct catalog_topic *topic);

#endif
