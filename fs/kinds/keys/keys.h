/* SPDX-License-Identifier: Apache-2.0 */
/* TOPIC/.keys/: a file for each key, which holds its latest value.
 *
 *   keys.c (names), key_file.c (open files) --> key_op.c --> key_index.h --> key_store.h
 *      '--> key_draft.c (temporary files)   |--> key_proof.h (versions)
 *           key_versioned.c (conditions)    '--> key_put.c --> the producer
 *           key_basis.c (races of >> and edits), key_move.c (renames) */
#ifndef FS_KEYS_H
#define FS_KEYS_H

#include "fs/formats/version.h"
#include "fs/tree/tree.h"

extern const struct inode_class keys_class, versioned_keys_class;
extern const struct file_ops key_file_ops;

/* The record that an open key has read or stored last. None: that is no value, or is not known. */
struct version key_file_version(const struct open_file *file);

/* For kinds_close. */
void keys_close(struct tree *tree);

#endif
