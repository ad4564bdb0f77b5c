/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the survivors of a lost majority the cluster. It runs on one of them, which is stopped.
 *
 *   recovery_open --> recovery_ask --> recovery_plan --> recovery_describe --> recovery_carry_out
 *   reads the disk    the survey       or a refusal      for the operator      the only write
 *
 * This node becomes the only voter. The other survivors are the nodes that answer the survey. They
 * find the new lineage by themselves (core/sightings.h), get the new log from this node, and become
 * voters by the usual rules. recovery_ask runs inside the monitor; the others run outside. */
#ifndef REPLICATE_RECOVERY_RECOVERY_H
#define REPLICATE_RECOVERY_RECOVERY_H

#include "base/text.h"
#include "replicate/engine/stored_metadata.h"
#include "replicate/recovery/survey.h"

enum { RECOVERY_CODE_BYTES = 9 };

struct recovery {
    struct storage *storage;
    struct executor *executor;
    struct founding founding;
    struct catalog *catalog; /* The whole log, applied. */
    struct stored_metadata stored;
    struct survey survey;
    bool lacks_backup; /* Set before the plan: the node is not configured to write a backup. */
    /* The plan: */
    bool refills; /* The survivors take the records that they lack from the backup. */
    uint32_t survivor_count;
    int32_t survivors[LINEAGE_SURVIVORS_MAX]; /* Node ids, ascending. */
    char code[RECOVERY_CODE_BYTES];           /* The same only for the same plan. */
};

/* Every refusal is explained in `failure`. If founding.step is SWITCHING afterwards, an earlier
 * recovery was interrupted: nothing else was read, and changeover_finish completes it. */
enum error recovery_open(struct storage *storage, struct executor *executor,
                         struct recovery **ret_recovery, struct failure *failure);

/* Asks the registered nodes and `addresses`, the node's topicfs.nodes without itself. */
void recovery_ask(struct recovery *recovery, struct caller *caller,
                  const struct bootstrap_address *addresses, uint32_t address_count,
                  void (*done)(void *context), void *context);

/* INVALID_REQUEST: this cluster must not be recovered, or not from here. */
enum error recovery_plan(struct recovery *recovery, struct failure *failure);

/* The survey's answer from a registered node of this lineage; NULL: it did not answer. */
const struct survey_place *recovery_answer_of(const struct recovery *recovery,
                                              const struct catalog_node *node);

/* Whether the node that answered has newer metadata than this one. */
bool recovery_is_newer(const struct recovery *recovery, const struct survey_place *place);

/* What the plan keeps and what may be lost, in lines for the operator. */
void recovery_describe(const struct recovery *recovery, struct text *text);

/* Once. After an error the directory is as before, or the next start completes the recovery. */
enum error recovery_carry_out(struct recovery *recovery, struct failure *failure);

/* Accepts NULL. The survey must have ended. */
void recovery_free(struct recovery *recovery);

#endif
