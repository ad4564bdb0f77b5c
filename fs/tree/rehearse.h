/* SPDX-License-Identifier: Apache-2.0 */
/* Tries the stored access rules on the users of files, while the node does not enforce them
 * (handle/security/rehearsal.h). Nothing here refuses anybody. Inside the monitor, except where
 * said. */
#ifndef FS_TREE_REHEARSE_H
#define FS_TREE_REHEARSE_H

#include "fs/tree/tree.h"
#include "handle/security/rehearsal.h"

struct rehearser {
    struct tree *tree;
    const struct principal *user; /* NULL: there is nothing to try. */
    uint64_t roster_id;           /* 0: the mount lists the program of `thread`. */
    pid_t thread;
};

/* For op.rehearsed. NULL: there is nothing to try, or the caller would need no rule. Outside the
 * monitor, because it may wait for the name service. */
const struct principal *rehearse_user(struct tree *tree, struct fuse_req *request);

struct rehearser rehearser_of(const struct op *op);

/* Tries what guard_check would demand. */
void rehearse_need(struct rehearser who, const struct inode *inode, enum need need);

/* Tries what a handler would demand. `who` may be NULL. */
void rehearse_ask(const struct rehearser *who, struct rehearsal_question question);

/* The op's answer tells of a topic that the handler leaves out or refuses without DESCRIBE. */
void rehearse_shown_topic(const struct op *op, struct slice topic);

/* Tries what the handler of the op's last request would demand. */
void rehearse_request(const struct op *op);

/* For each read and write of the mount, since the file may be older than the rules. Outside the
 * monitor. */
void rehearse_file(struct tree *tree, struct fuse_req *request, struct open_file *file,
                   enum need need);

#endif
