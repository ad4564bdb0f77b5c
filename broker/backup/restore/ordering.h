/* SPDX-License-Identifier: Apache-2.0 */
/* An order on its way to becoming the job's note. */
#ifndef BROKER_BACKUP_RESTORE_ORDERING_H
#define BROKER_BACKUP_RESTORE_ORDERING_H

#include "backup/inventory.h"
#include "backup/restore/state.h"
#include "backup/survey.h"
#include "base/doubts.h"
#include "client/consumer.h"

enum { ORDER_WAIT_MS = 30000, WORD_BYTES = 80, NAMES_BYTES = 120 };

struct ordering {
    struct list link;
    struct restorer *restorer;
    struct restore_order *order;
    char generation[WORD_BYTES], checkpoint[WORD_BYTES];
    char topic[TOPIC_NAME_BYTES_MAX + 1]; /* In the backup. */
    struct restore_job job;
    struct failure failure;
    struct backup_survey survey;
    struct checkpoint_load load;
    bool has_followed_gone;
    int64_t gone_ms;              /* When a round first missed the deleted topic. */
    struct checkpoint_load newer; /* The last torn checkpoint behind the chosen one. */
    struct catalog *image;
    struct inventory pieces;
    char accept[WORD_BYTES];
    struct doubts doubts;
    struct failure later;  /* Of backup_survey_doubt. */
    int64_t again_ms;      /* The bucket is surveyed again then; 0: it is not. */
    int64_t first_seen_ms; /* The newest checkpoint of the first survey. */
    /* The search for records that are older than the nodes' retention. */
    const struct catalog_topic *aged;
    uint32_t aged_count, aged_seen;
    struct manifest_load aged_load;
    uint32_t thinned_count; /* Topics that get fewer replicas. */
    /* The search for records. */
    struct client_request request;
    char searched[TOPIC_NAME_BYTES_MAX + 1];
    int32_t searched_partition;
    char found[NAMES_BYTES];
    uint32_t found_count;
    struct proposal proposal;
    int64_t awaited_index, awaited_until_ms; /* The note is agreed, but not applied here. */
    struct task task;
};

/* ---- order.c ---- */

/* Ends the order if it has failed, or the node stops. */
bool order_is_over(struct ordering *ordering);
/* Loads job.checkpoint and its image. A refill goes on with refill_order_check. */
void order_read_checkpoint(struct ordering *ordering);
/* Notes the job, or joins the one that runs. */
void order_begin_job(struct ordering *ordering);

/* The last steps of an order that makes its topics. */
void order_go_on(struct ordering *ordering);

/* ---- order_doubts.c ---- */

/* After the choice of a checkpoint. True: a round may be under way, and the order waits for
 * ordering.again_ms. */
bool order_looks_again(struct ordering *ordering);
/* Collects the remaining doubts, and ends with order_go_on. */
void order_weigh(struct ordering *ordering);
/* Fills restore_order.notes. Ends the order if a doubt is not accepted. */
bool order_is_doubted(struct ordering *ordering);

/* ---- order_newer.c ---- */

/* Fills restore_order.newer. `done` gets ordering.newer, and calls order_newer_end. False: there is
 * nothing to read. */
bool order_newer_begin(struct ordering *ordering, void (*done)(struct checkpoint_load *load));
void order_newer_end(struct ordering *ordering);

/* ---- order_pieces.c ---- */

/* The same for restore_order.doubt, with ordering.pieces. */
bool order_pieces_begin(struct ordering *ordering, void (*done)(struct inventory *inventory));
void order_pieces_end(struct ordering *ordering);

/* ---- order_rights.c ---- */

/* Adds the doubts about rules and users, and calls order_go_on. It uses ordering.newer. */
void order_rights_weigh(struct ordering *ordering);

/* ---- refill_order.c ---- */

/* Sets the job's kind. It may set the failure. */
void refill_order_take(struct ordering *ordering);
/* These two go on with the order: after the survey, and after the load. */
void refill_order_choose(struct ordering *ordering);
void refill_order_check(struct ordering *ordering);
/* Notes a job that only opens the partitions of a recovered cluster. `why` may be "". */
void refill_order_give_up(struct ordering *ordering, const char *why);

#endif
