/* SPDX-License-Identifier: Apache-2.0 */
/* One record of any bytes: what an open file of `TOPIC/.blob/N` or `.blob/all` is given between
 * open(2) and close(2) or fsync(2), wherever in it its writer puts them, as into any new file. What
 * is not written there is zeros. */
#ifndef FS_BLOB_H
#define FS_BLOB_H

#include "base/error.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct fuse_req;
struct inode;
struct lines;
struct open_file;
struct tree;

struct blob {
    struct slice key; /* Of the record under way; owned. Null: none was set. */
    uint64_t begin;   /* Where in the file that record begins: behind the last one. */
};

/* Puts a piece into the record, whose bytes are the line begun. `appends`: the file was opened with
 * O_APPEND, and the position says nothing. NOT_PERMITTED before its beginning. MESSAGE_TOO_LARGE
 * beyond `size_max`, and for all that follows: nothing is left of the record. OUT_OF_MEMORY: the
 * same. */
enum error blob_put(const struct blob *blob, struct lines *lines, uint64_t position, bool appends,
                    struct slice piece, size_t size_max);

/* ftruncate(2): cut, or made longer with zeros. Emptied, it begins anew. The same errors. */
enum error blob_resize(const struct blob *blob, struct lines *lines, uint64_t size,
                       size_t size_max);

/* The record is over, stored or not: what is written next is another one. */
void blob_end(struct blob *blob, const struct lines *lines);
void blob_done(struct blob *blob);

/* write(2); ftruncate(2), which is answered only when it fails (false). Outside the monitor. */
void blob_write(struct fuse_req *request, struct open_file *file, struct slice piece,
                uint64_t position, bool appends);
bool blob_truncate(struct fuse_req *request, struct open_file *file, uint64_t size);

/* close(2) of any descriptor, also of a copy that a shell gave to a command: the record is stored
 * when neither `closer` nor the process that opened the file has it open still, and close(2) says
 * what came of it. Nothing is stored when its writer was killed. Outside the monitor. */
void blob_flush(struct tree *tree, struct fuse_req *request, struct open_file *file, pid_t closer);

/* fsync(2): the record is over, and stored. Outside the monitor. */
void blob_sync(struct tree *tree, struct fuse_req *request, struct open_file *file);

/* setxattr(2) names a file and no descriptor: the key is for the record that `thread` writes there,
 * or the process that started it, or else whoever alone does. Null: none. Answered. */
void blob_set_key(struct tree *tree, struct fuse_req *request, struct inode *inode, pid_t thread,
                  struct slice key);

#endif
