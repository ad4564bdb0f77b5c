/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of `_schemas`. Numbers and ids must not be given twice, whatever nodes do at a time: each
 * change is a transaction of one transactional id, and whoever begins one ends the others'.
 *
 *   refresh --> judge --> fence: InitProducerId --> refresh --> judge --> record --> commit
 *                   |         ^------- fenced by another node -----------'---------'
 *                   '--> answer, where there is nothing to write
 *
 * One at a time on a node. Inside the monitor. */
#ifndef FS_SCHEMAS_CHANGE_H
#define FS_SCHEMAS_CHANGE_H

#include "fs/kinds/schemas/registry.h"

struct node_op;

enum change_kind {
    CHANGE_REGISTER,
    CHANGE_LEVEL,
    CHANGE_DELETE_VERSION,
    CHANGE_DELETE_SUBJECT,
    CHANGE_ABORT, /* Only ends the transaction that is open. */
};

struct change_wanted {
    enum change_kind kind;
    struct slice subject; /* Null: all; with LEVEL only. */
    struct slice text;    /* The schema, or the level. */
    int32_t version;
    bool may_go_on; /* The schema's writer: what has no end yet changes nothing. */
};

/* Completes the op. */
void change_start(struct node_op *op, const struct change_wanted *wanted);

/* Aborts the change that the previous program left open: readers of `_schemas` would wait for it. A
 * change that is asked again needs nothing more, because it first reads what is stored. */
void change_resume(struct tree *tree);

#endif
