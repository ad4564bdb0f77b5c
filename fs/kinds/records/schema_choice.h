/* SPDX-License-Identifier: Apache-2.0 */
/* Decides for every view whether a record is decoded with the schema that it claims. The user must
 * be allowed to read the schema, and a doubtful claim must pass a trial (fs/formats/claim.h).
 * Inside the monitor. */
#ifndef FS_SCHEMA_CHOICE_H
#define FS_SCHEMA_CHOICE_H

#include "fs/formats/claim.h"
#include "fs/tree/tree.h"

/* Whether the registry would give a loaded schema to the user. The null user may read all. */
bool schema_is_shown(struct tree *tree, struct slice user, const char *topic,
                     const struct schema_tag *tag, bool is_key);

/* A zeroed one has no claims. */
struct trial {
    struct trial_job *job;
    /* Once and never from inside, unless the trial is stopped. It has no claims afterwards. */
    void (*done)(struct trial *trial, enum error error, const char *reason);
};

/* Adds a doubtful claim, and takes a hold of its schema. The verdict is stored right before a
 * `done` without an error. */
void trial_add(struct trial *trial, const struct evidence *known, enum claim_verdict *ret_verdict);

/* `inode` lies in the topic. False: there are no claims, and `done` does not come. */
bool trial_start(struct trial *trial, struct tree *tree, struct inode *inode);

/* Accepts a trial in any state. */
void trial_stop(struct trial *trial);

#endif
