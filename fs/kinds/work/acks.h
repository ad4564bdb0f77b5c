/* SPDX-License-Identifier: Apache-2.0 */
/* Some lines for `ack`, applied to the readers of `claim` in one tree. Inside the monitor.
 *
 *   acks_begin --> acks_apply ... --> acks_release --> the outcomes are stored --> done */
#ifndef FS_WORK_ACKS_H
#define FS_WORK_ACKS_H

#include "fs/kinds/work/worker_state.h"

struct acks {
    /* Set these before acks_begin, and zero the rest. The slices are borrowed. */
    struct tree *tree;
    struct slice group;
    struct uuid topic_id;
    struct slice user; /* It is null on a mount. */
    bool is_relayed;   /* The user has written the lines at another node. */
    void (*done)(struct acks *acks);

    enum error error; /* The error of the first line that failed. */
    char reason[256];
    struct list waits; /* It has one for each partition or record being stored. */
    uint32_t holds;    /* `done` comes when the last one is released. */
};

/* Reads an id, or a verdict and an id. */
bool ack_line_parse(struct slice text, struct verdict *ret_verdict, struct record_id *ret_id);

/* Gives the caller one hold. */
void acks_begin(struct acks *acks);
void acks_release(struct acks *acks);
/* `done` does not come any more. The readers go on storing the outcomes. */
void acks_cancel(struct acks *acks);

/* False: no reader knows the record. */
bool acks_apply(struct acks *acks, struct record_id id, struct verdict verdict);

/* As acks_apply, but it settles nothing. */
bool acks_check(struct acks *acks, struct record_id id, struct verdict verdict);

/* Whether more digits would make the id that of a record which a reader holds. */
bool acks_hold_longer_id(const struct acks *acks, struct record_id id);

/* Whether this is the first failure. The caller then sets the reason. */
bool acks_fail(struct acks *acks, enum error error);

/* NULL: the open file is not one of the readers in question. */
struct worker *acks_reader(const struct acks *acks, const struct open_file *file);

#endif
