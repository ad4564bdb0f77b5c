/* SPDX-License-Identifier: Apache-2.0 */
/* Which files have to be counted: only reading their records tells their positions and their size.
 * Any thread. */
#ifndef FS_COUNTED_H
#define FS_COUNTED_H

#include "fs/tree/tree.h"

/* A Kafka broker does not know how long the text of its records is. */
static inline bool tree_text_is_offsets(const struct tree *tree)
{
    return !tree_can(tree)->has_text_positions;
}

static inline bool inode_is_counted(const struct tree *tree, const struct inode *inode)
{
    return inode->class->format != NULL || tree_text_is_offsets(tree);
}

/* Counting would download the file. So some programs have a budget (size_budget.h). Beyond
 * that they get the size 0, until a reader has been at the end or waits for a size. */
static inline bool inode_hides_size(const struct tree *tree, const struct inode *inode)
{
    return !tree_can(tree)->has_exact_sizes && inode_is_counted(tree, inode) &&
           !tree->options.counts_sizes && (tree_text_is_offsets(tree) || tree->options.read_only);
}

/* A look-up cannot wait for a size over a slow link: see pinned_file.h. */
static inline bool tree_pins_files(const struct tree *tree)
{
    return !tree_can(tree)->has_fast_link;
}

/* Whether a reader has the inode to itself. A selector is resolved once for each open file. */
static inline bool inode_is_pinned_by_readers(const struct tree *tree, const struct inode *inode)
{
    return !inode->class->follows && (inode->class->is_selection || tree_pins_files(tree));
}

#endif
