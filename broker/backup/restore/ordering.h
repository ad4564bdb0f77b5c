/* SPDX-License-Identifier: Apache-2.0 */
/* An order on its way to becoming the job's note. A function that returns an error has put it into
 * ordering.failure. */
#ifndef BROKER_BACKUP_RESTORE_ORDERING_H
#define BROKER_BACKUP_RESTORE_ORDERING_H

#include "backup/restore/state.h"
#include "backup/survey.h"
#include "base/doubts.h"

enum { WORD_BYTES = 80 };

struct ordering {
    struct backup *backup;
    struct broker *broker;
    struct restore_order *order;
    char wanted_generation[WORD_BYTES], wanted_checkpoint[WORD_BYTES], accept[WORD_BYTES];
    char topic[TOPIC_NAME_BYTES_MAX + 1]; /* In the backup. */
    struct restore_job job;
    struct failure failure;
    struct backup_survey survey;
    struct checkpoint *checkpoint;
    struct catalog *image;  /* The catalog in the checkpoint. */
    bool has_followed_gone; /* The topic was deleted, and the job names its last checkpoint. */
    int64_t gone_ms;        /* When a round first missed the deleted topic. */
    struct doubts doubts;
    int64_t first_seen_ms;  /* The newest checkpoint of the first survey. */
    uint32_t thinned_count; /* Topics that get fewer replicas. */
};

/* ---- order.c ---- */

/* Loads job.checkpoint and its image. */
enum error order_checkpoint_load_await(struct procedure *self, struct ordering *ordering);
/* The last deleted topic of the wanted name that the checkpoint remembers. NULL: there is none. */
const struct checkpoint_gone *order_gone_find(const struct ordering *ordering);

/* ---- order_doubts.c ---- */

/* Tails behind the chosen checkpoint may belong to a round that is under way. True: it has waited
 * for that round, and the bucket must be surveyed again. That happens at most once. */
bool order_round_end_await(struct procedure *self, struct ordering *ordering);
/* Collects the doubts of an order that makes its topics. */
enum error order_doubts_collect_await(struct procedure *self, struct ordering *ordering);
/* Fills restore_order.notes, and refuses the order if a doubt is not accepted. */
enum error order_doubts_check(struct ordering *ordering);
/* Refuses to cancel the job while that may delete records which were written since it began. */
enum error order_cancel_check(struct ordering *ordering);

/* ---- order_pieces.c, order_newer.c, order_removed.c, order_rights.c: each adds its doubts ---- */

/* It may replace restore_order.doubt. */
enum error order_pieces_doubt_await(struct procedure *self, struct ordering *ordering);
/* Fills restore_order.newer. */
enum error order_newer_doubt_await(struct procedure *self, struct ordering *ordering);
/* For one topic. It may set RESTORE_LIFTS_RETENTION. `is_named`: the operator has named the
 * checkpoint, and so knows which records it has. */
enum error order_removed_doubt_await(struct procedure *self, struct ordering *ordering,
                                     bool is_named);
enum error order_rights_doubt_await(struct procedure *self, struct ordering *ordering);

/* ---- refill_order.c ---- */

/* Sets the job's kind, and checks the order if it asks for a refill. */
enum error refill_order_take(struct ordering *ordering);
/* Chooses a checkpoint from the survey, and prepares the job. */
enum error refill_prepare_await(struct procedure *self, struct ordering *ordering);
/* Prepares a job that only opens the partitions of a recovered cluster. `why` may be "". */
void refill_order_give_up(struct ordering *ordering, const char *why);

#endif
