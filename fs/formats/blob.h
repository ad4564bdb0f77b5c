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

struct lines;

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

#endif
