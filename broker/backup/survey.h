/* SPDX-License-Identifier: Apache-2.0 */
/* What a bucket holds: its generations and their checkpoints, and which one a user means. */
#ifndef BROKER_BACKUP_SURVEY_H
#define BROKER_BACKUP_SURVEY_H

#include "backup/generation.h"

struct surveyed_generation {
    struct generation generation;
    bool is_damaged;                     /* Its format object is. Only the id is known then. */
    struct checkpoint_name *checkpoints; /* Oldest first. */
    uint32_t checkpoint_count;
};

/* The contract of executor.h holds. Zero-initialised, then filled. */
struct backup_survey {
    struct bucket *bucket;
    void (*done)(struct backup_survey *survey);
    enum error error; /* After an error it knows nothing. */
    struct failure failure;
    struct surveyed_generation *generations; /* Oldest first. */
    uint32_t generation_count;
    void *implementation;
};
void backup_survey_start(struct backup_survey *survey);
/* Accepts one that does not run. */
void backup_survey_cancel(struct backup_survey *survey);
/* Not while it runs. Accepts a zeroed one. */
void backup_survey_done(struct backup_survey *survey);

/* `wanted` is "" for the newest checkpoint with whole transactions, a checkpoint's name, or a time.
 * `generation` is "" or the beginning of an id. Without one, `own` is taken unless it is zero. Else
 * the generation must be beyond doubt: a rehearsal has one too. NOT_FOUND, INVALID_REQUEST; the
 * failure says what to type. */
enum error backup_survey_choose(const struct backup_survey *survey, const char *generation,
                                const struct uuid *own, const char *wanted,
                                struct checkpoint_name *ret_name, struct failure *failure);

#endif
