/* SPDX-License-Identifier: Apache-2.0 */
/* A generation is the folder of the bucket that one cluster writes to. A restored cluster begins a
 * new one, and never changes an older one. So a rehearsal cannot harm the living cluster. */
#ifndef BROKER_BACKUP_GENERATION_H
#define BROKER_BACKUP_GENERATION_H

#include "backup/checkpoint.h"
#include "base/cluster_name.h"

/* The payload of GENERATION/format. */
struct generation {
    struct uuid id;
    struct uuid cluster_id;
    struct cluster_name cluster_name;
    int64_t created_ms;
    struct uuid parent; /* The generation that the cluster was restored from; zero: none. */
    int64_t parent_ms;  /* The time of the checkpoint that it was restored from. */
    bool is_partial;    /* That restore was cancelled, or skipped damage. */
};

/* The sealed object; NULL: out of memory. */
struct buffer *generation_encode(const struct generation *generation);

/* False: it makes no sense. */
bool generation_decode(const struct uuid *id, struct slice payload,
                       struct generation *ret_generation);

/* The catalog's notes about the cluster. As NOTE_GENERATION, each begins with a generation in
 * hexadecimal. */
#define NOTE_PARENT "parent" /* Set by a restore of the whole cluster. parent_ms follows. */
#define NOTE_PARENT_PARTIAL " partial" /* Ends that note if the restore left something out. */
/* The cluster writes no more to this generation, because another cluster does. */
#define NOTE_HALTED "halted"

/* Zero: there is no such note. */
struct uuid generation_noted(const struct catalog *catalog, const char *kind);
/* 0: there is no parent. */
int64_t generation_noted_parent_ms(const struct catalog *catalog);
bool generation_noted_partial(const struct catalog *catalog);

#endif
