/* SPDX-License-Identifier: Apache-2.0 */
/* A tree over a cluster that this process is no node of (client/foreign.h): which fixed names it
 * has, and what it says of a failure. Inside the monitor. */
#ifndef FS_FOREIGN_H
#define FS_FOREIGN_H

#include "fs/tree/tree.h"

enum presence {
    PRESENCE_ABSENT,
    PRESENCE_BY_NAME,
    PRESENCE_LISTED,
};

/* A directory that has rows has only these fixed entries. Other directories are as on a node. */
struct foreign_row {
    const char *directory; /* inode_class.name. */
    const char *name;
    enum presence read_only; /* With -o write every row is as on a node. */
    bool needs_registry;
};

/* It also answers for a node's own tree. */
enum presence foreign_presence(const struct tree *tree, const struct inode *directory,
                               const struct fixed_entry *entry);

/* Fails the op's look-up of a name that a node has, and tells `.errors` why it is absent. */
void foreign_lookup_refuse(struct node_op *op);

/* The reason for UNSUPPORTED_VERSION where no better one is known. */
extern const char foreign_too_old[];

/* The verb under which a failed look-up or stat(2) is kept. NULL: the failure is no event. */
const char *foreign_verb(const struct op *op);

/* Names the missing right, unless `reason` does. A broker's own words seldom do. */
const char *foreign_refusal_explain(const struct op *op, const char *reason,
                                    char out[GUARD_REASON_BYTES]);

/* Why a mount with the option `ro`, or a foreign one without `write`, changes nothing. */
const char *read_only_reason(const struct tree *tree);

/* Writes a failure to the log too: a mount without a node has no other trace of it. */
void foreign_failure_report(const char *verb, const char *path, enum error error,
                            const char *reason);

#endif
