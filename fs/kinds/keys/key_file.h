/* SPDX-License-Identifier: Apache-2.0 */
/* The state of an open key, for the files that this header names. Inside the monitor. */
#ifndef FS_KEY_FILE_H
#define FS_KEY_FILE_H

#include "fs/kinds/keys/key_op.h"
#include "fs/tree/kept.h"

struct key_file {
    struct text key, headers;
    struct kept_key_file kept; /* Up to date but for `size`, `is_refused` and `is_changed`. */
    struct version version;    /* The record that the file has read or stored last, if known. */
    bool is_changed;
    bool is_storing;
    size_t storing_bytes;        /* The size of the text that is being stored. */
    const struct node_op *loser; /* Its store has lost, and it asks for the winner's value. */
    atomic_bool is_durable;      /* A write has asked for stable storage. */
    bool saw_kill;               /* A command was killed while the value was empty. */
    bool saw_close;
    pid_t last_child;   /* The opener's at the open. It never changes, so any thread may read it. */
    enum error refused; /* A write or a store has failed, so nothing more is stored. */
    size_t counted_bytes; /* See fs/tree/write_room.h. */
};

static inline struct key_file *key_file_of(const struct open_file *file)
{
    return file->state;
}

/* Gives the text this size, and puts `bytes` at `at`. False: the op has failed. */
bool key_file_edit(struct node_op *op, struct slice bytes, uint64_t at, uint64_t size);
/* From now on the file stores nothing, and its calls get this error. */
void key_file_refuse(struct tree *tree, struct open_file *file, enum error error);
/* Completes a call that leaves the text to a close, once the key's partition takes writes. */
void key_file_await_partition(struct node_op *op);
/* Stores the text if it has changed, and completes the op. With O_SYNC in op->flags it syncs. */
void key_file_store(struct node_op *op);
/* Saves the state, the text and the headers for the next program, in one step. */
void key_file_save(struct tree *tree, struct open_file *file);

/* ---- key_basis.c ---- */

/* How the text depends on the value that was copied. These numbers are in the hand-over store. */
enum key_basis {
    KEY_BASIS_NONE,   /* The text replaces any value. */
    KEY_BASIS_APPEND, /* Its bytes behind `basis_bytes` are added to any value. */
    KEY_BASIS_EDIT,   /* It replaces only the copied value. */
};

/* These two change the text of an open key, and complete the op. */
void key_basis_write(struct node_op *op);
void key_basis_truncate(struct node_op *op);
/* Notes that the first `storing_bytes` of the text are the key's value now. */
void key_basis_stored(struct key_file *state);
/* For key_put.lost. */
void key_basis_lost(struct node_op *op);

/* ---- key_open.c ---- */

void key_file_open(struct node_op *op, struct inode *inode);
/* Takes over the key and the headers that the op has found, for a record at `place`. */
void key_file_prepare(struct key_file *state, struct key_op *key, const struct key_version *place);

/* ---- key_versioned.c ---- */

static inline bool key_is_versioned(const struct inode *inode)
{
    return inode->parent->class == &versioned_keys_class;
}

void key_versioned_open(struct node_op *op, struct inode *inode);
/* op->input has the bytes. */
void key_versioned_write(struct node_op *op);
void key_versioned_truncate(struct node_op *op);
void key_versioned_sync(struct node_op *op);
/* The last close. */
void key_versioned_end(struct node_op *op);
/* Puts the version in front of op->text, and ends it with a newline. */
void key_versioned_show(struct node_op *op, struct version version);

#endif
