/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches from the registry what `.decoded` lacks (fs/formats/decoded.h). Each inode has a set of
 * schemas for its readers, as it has marks, and each writer has its own. Inside the monitor. */
#ifndef FS_SCHEMA_FETCH_H
#define FS_SCHEMA_FETCH_H

#include "fs/formats/decoded.h"
#include "fs/tree/op.h"

struct kept_inode;
struct schema_job;

/* A zeroed one is not under way. */
struct schema_fetch {
    struct schema_job *job;
    /* Comes once, perhaps from inside, unless the fetch is stopped. `reason` may be NULL.
     * It stays readable, but the next failure of a fetch may replace its words. */
    void (*done)(struct schema_fetch *fetch, enum error error, const char *reason);
};

/* Adds what a reader's cursor wants to the cursor's set. The records below `end_offset` exist
 * already, so an answer holds for them too. A follower waits without a deadline. */
void schema_fetch_for_reader(struct schema_fetch *fetch, struct tree *tree, struct inode *inode,
                             struct schema_cursor *cursor, int64_t end_offset);

/* The same for the encoder of a file that appends. */
void schema_fetch_for_writer(struct schema_fetch *fetch, struct tree *tree, struct open_file *file);

/* Only brings registry_has_schema up to date for the tags of the inode's set. STALE: a claim that
 * was doubted would be accepted now. */
void schema_fetch_refresh(struct schema_fetch *fetch, struct tree *tree, struct inode *inode,
                          int64_t timeout_ms);

/* Accepts one that is not under way. */
void schema_fetch_stop(struct schema_fetch *fetch);

/* ---- decoded_inode.c ---- */

/* For inode_ops.found. If an id has appeared or gone since the file's lines were made, op->found
 * becomes a new inode; open files keep the old one. Then it calls `found`. */
void decoded_inode_check(struct node_op *op, void (*found)(struct node_op *op));

/* For inode_ops.save and inode_ops.resume. Other files have nothing to save. Without `saved`, only
 * the changes are saved. */
void decoded_inode_save(struct tree *tree, const struct inode *inode, struct kept_inode *saved);
void decoded_inode_resume(struct tree *tree, struct inode *inode, const struct kept_inode *saved);

#endif
