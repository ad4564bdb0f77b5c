/* SPDX-License-Identifier: Apache-2.0 */
/* Which callers of stat(2) may get a file's last known size while its end is not known. `wc -c`,
 * `tail -n` and tar read no further than the size, so they must wait and then fail. Inside the
 * monitor. */
#ifndef FS_SIZE_DOUBT_H
#define FS_SIZE_DOUBT_H

#include "fs/tree/op.h"

struct source_find;

/* A caller as inode_records.looked_up_by has it. One that the node cannot see is noted only in
 * doubt, when a stat(2) by name is sure to reach the node and to clear the note. */
enum { SIZE_ASKER_UNSEEN = -1 };

static inline pid_t size_asker_of(const struct node_op *op)
{
    return op->thread != 0 ? op->thread : SIZE_ASKER_UNSEEN;
}

/* For the getattr of a partition file or of `all`, before inode_records.looked_up_by is cleared. */
bool size_may_be_old(const struct node_op *op);

/* The same for a view whose records do not arrive, so that it cannot be counted. A count from
 * before the caller's open may lack any number of records. */
bool size_may_be_last_count(const struct node_op *op);

/* Whether the caller of stat(2) must get a failure, and not a smaller size. */
bool size_must_be_whole(struct node_op *op);

/* Fails the op and returns true if its find needed the true end, and has waited in vain. */
bool size_is_overdue(struct node_op *op, const struct source_find *find);

/* Whether a reader of the inode was opened in doubt, and still is. */
bool size_has_doubting_reader(struct tree *tree, const struct inode *inode);

/* The source has proved the end of this partition file, and so that of its readers. */
void size_note_proved(struct tree *tree, struct inode *inode);

/* sendfile(2) stops at the size. It meets the failure at the end only in a page that is not full,
 * so a size in doubt never ends with a page. */
void size_reach_past_page(struct stat *stat);

#endif
