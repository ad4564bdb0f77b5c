/* SPDX-License-Identifier: Apache-2.0 */
/* What a bucket holds: its generations and their checkpoints, and which one a user means. */
#ifndef BROKER_BACKUP_SURVEY_H
#define BROKER_BACKUP_SURVEY_H

#include "backup/generation.h"

struct surveyed_generation {
    struct generation generation;
    bool is_damaged; /* The format object is, or is missing: only the id is known. */
    struct checkpoint_name *checkpoints; /* Oldest first. */
    uint32_t checkpoint_count;
    /* Only in a hurried survey: the newest checkpoint that a tail was found to build on. */
    int64_t built_on_ms;
};

/* 0: it has no checkpoint. */
static inline int64_t backup_survey_newest_ms(const struct surveyed_generation *found)
{
    uint32_t count = found->checkpoint_count;
    return count == 0 ? 0 : found->checkpoints[count - 1].time_ms;
}

static inline bool backup_survey_lacks_checkpoints(const struct surveyed_generation *found)
{
    return found->built_on_ms > backup_survey_newest_ms(found);
}

/* Zero-initialised, then filled. */
struct backup_survey {
    struct bucket *bucket;
    bool is_hurried;        /* A user waits, so the first request is given up after 10 seconds. */
    bool omits_checkpoints; /* Only the format objects are read. */
    struct surveyed_generation *generations; /* Oldest first. */
    uint32_t generation_count;
};
/* Replaces an earlier result. After an error the survey knows nothing. */
enum error backup_survey_await(struct procedure *self, struct backup_survey *survey,
                               struct failure *ret_failure);
/* Not while it runs. Accepts a zeroed one. */
void backup_survey_done(struct backup_survey *survey);

/* The generation whose id begins with `generation`. NOT_FOUND, INVALID_REQUEST. */
enum error backup_survey_find(const struct backup_survey *survey, const char *generation,
                              const struct surveyed_generation **ret_found,
                              struct failure *failure);

/* The newest checkpoint of that generation before a time, whole or torn. NULL: there is none. */
const struct checkpoint_name *backup_survey_last(const struct backup_survey *survey,
                                                 const struct uuid *generation, int64_t before_ms);

/* Whether it has a checkpoint, and no restored cluster has taken its place. A generation that wrote
 * a checkpoint after a restore from it has lived on: that restore was a rehearsal. An idle cluster
 * writes one for that purpose (rounds/copies.c). A restore that left something out takes no
 * generation's place. */
bool backup_survey_is_current(const struct backup_survey *survey,
                              const struct surveyed_generation *found);

/* `wanted` is "" for the newest checkpoint with whole transactions, a time of RFC 3339 for the
 * newest such one that is not later, or a checkpoint's name in any generation.
 * `generation` is "" or the beginning of an id. Without one, `own` is taken unless it is zero or
 * NULL. Else exactly one generation must be current. NOT_FOUND, INVALID_REQUEST; the failure says
 * what to type. A time before the generation's checkpoints is looked up in its parents. */
enum error backup_survey_choose(const struct backup_survey *survey, const char *generation,
                                const struct uuid *own, const char *wanted,
                                struct checkpoint_name *ret_name, struct failure *failure);

/* Of a checkpoint that no whole one follows. CORRUPT_MESSAGE: tails prove that later checkpoints
 * are missing. NOT_FOUND: one may be missing, or was never written. Else the code is NONE. */
struct failure backup_survey_doubt(const struct backup_survey *survey,
                                   const struct checkpoint_name *name);

/* Replaces `name` with the whole checkpoint that its generation was restored from, or the last one
 * before that. False: there is none. */
bool backup_survey_go_to_parent(const struct backup_survey *survey, struct checkpoint_name *name);

/* `name` and the checkpoints before it, newest first, also those of the generations that it was
 * restored from. NULL: out of memory. */
struct checkpoint_name *backup_survey_history(const struct backup_survey *survey,
                                              const struct checkpoint_name *name,
                                              struct arena *arena, uint32_t *ret_count);

/* Adds the whole checkpoint before a damaged one to the failure's text, if there is one. */
void backup_survey_suggest(const struct backup_survey *survey, const struct checkpoint_name *name,
                           struct failure *failure);

#endif
