/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the node's roster (handle/clients/roster.h) who reads and writes records through files.
 *
 * A thread names its client before it calls a kind, and each op that begins meanwhile keeps that
 * id. The door's client is its session's. The mount's is the program that first reads or writes the
 * open file, because the opener is often only the shell. Any thread. */
#ifndef FS_ACTIVITY_H
#define FS_ACTIVITY_H

#include "fs/tree/tree.h"

/* These name this thread's client until activity_end. The second is for the mount, outside the
 * monitor. */
void activity_begin(uint64_t roster_id);
void activity_begin_file(struct tree *tree, struct fuse_req *request, struct open_file *file);
void activity_end(void);
uint64_t activity_client(void);

/* The op's client. A user of the mount who has no open file is listed without a program's name. */
uint64_t activity_client_of(const struct op *op);

/* Lists a user of the mount with the program of `thread`, which may be 0. Returns the id. */
uint64_t activity_visit(struct tree *tree, const struct principal *user, pid_t thread);

void activity_close(struct tree *tree, const struct open_file *file);

void activity_note_write(struct tree *tree, uint64_t roster_id, const struct uuid *topic_id,
                         size_t bytes);
void activity_note_read(struct tree *tree, uint64_t roster_id, const struct inode *inode,
                        size_t bytes);
/* `verb` is a constant. */
void activity_note_refusal(struct tree *tree, uint64_t roster_id, const struct inode *inode,
                           const char *verb, enum error error);

/* The access rules have refused the op's caller this resource. */
void activity_note_denial(const struct op *op, const char *verb, enum acl_resource resource,
                          struct slice name, enum error error);

/* Answers an op that has read records, and notes the read. */
bool activity_reply_records(const struct op *op, const void *bytes, size_t size);

#endif
