/* SPDX-License-Identifier: Apache-2.0 */
/* Tells temporary files from keys, and bounds their number. */
#include "fs/kinds/keys/key_draft.h"

#include "fs/kinds/keys/keys.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/tree/write_room.h"

#include <fnmatch.h>

enum { DRAFTS_MAX = 64 };

/* A copy or a shell's redirection must never end in a draft, where it would be lost in silence.
 * They open to write only, and mkstemp(3) opens to read too. */
bool key_draft_is_wanted(const char *name, int flags)
{
    /* The names that rsync, sed, Python, mktemp(1) and Perl choose. */
    static const char *const patterns[] = {".*", "sed??????", "tmp????????", "tmp.??????????",
                                           "XX??????"};
    if (!(flags & O_EXCL))
        return false;
    if ((flags & O_ACCMODE) != O_RDWR) /* vim's backup. */
        return (flags & O_NOFOLLOW) && fnmatch("*~", name, 0) == 0;
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (fnmatch(patterns[i], name, 0) == 0)
            return true;
    return false;
}

struct key_draft *key_draft_find(struct tree *tree, const struct inode *directory, const char *name)
{
    list_each(struct key_draft, draft, &tree->kinds->key_drafts, link) {
        const struct inode *inode = draft->inode;
        if (inode->parent == directory && strcmp(inode->file_name, name) == 0)
            return draft;
    }
    return NULL;
}

void key_draft_drop(struct tree *tree, struct key_draft *draft)
{
    struct inode *inode = draft->inode;
    list_remove(&draft->link);
    text_done(&draft->text);
    write_room_set_lasting(&draft->counted_bytes, 0, 0);
    draft->inode = NULL;
    inode_unref(&tree->inodes, inode, 1);
}

/* The oldest closed draft gives way: its program has probably been killed. */
static bool room_make(struct tree *tree)
{
    struct key_draft *closed = NULL;
    uint32_t count = 0;
    list_each(struct key_draft, draft, &tree->kinds->key_drafts, link) {
        count++;
        if (closed == NULL && draft->inode->open_files == 0)
            closed = draft;
    }
    if (count >= DRAFTS_MAX && closed != NULL)
        key_draft_drop(tree, closed);
    return count < DRAFTS_MAX || closed != NULL;
}

void key_draft_make(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    if (key_draft_find(tree, op->op.inode, op->name) != NULL) {
        node_op_done(op, ERROR_EXISTS);
        return;
    }
    if (!room_make(tree)) {
        node_op_fail(op, ERROR_TOO_MANY_OPEN_FILES,
                     "%d temporary files are open in the directories .keys: close some",
                     DRAFTS_MAX);
        return;
    }
    /* The kernel may still have an earlier draft of this name, under the name of its key. */
    uint64_t unique = executor_random(tree_executor(tree));
    const struct inode_key key = {
        &key_draft_class, op->op.inode, NULL, -1, slice_from(&unique, sizeof unique), op->name};
    struct inode *inode = inode_get(&tree->inodes, &key);
    if (inode != NULL) {
        struct key_draft *draft = inode->state;
        draft->inode = inode_ref(inode);
        list_push(&tree->kinds->key_drafts, &draft->link);
    }
    node_op_found(op, inode);
}

void key_drafts_close(struct tree *tree)
{
    list_each_safe(struct key_draft, draft, &tree->kinds->key_drafts, link)
        key_draft_drop(tree, draft);
}

static bool draft_alive(struct tree *tree, const struct inode *inode)
{
    (void)tree;
    return ((const struct key_draft *)inode->state)->inode != NULL;
}

static void draft_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    (void)tree;
    stat_set_size(stat, ((const struct key_draft *)inode->state)->text.size);
}

/* ---- an open draft ---- */

static void draft_open(struct node_op *op, struct inode *inode)
{
    struct key_draft *draft = inode->state;
    if (open_file_begin(op, inode) == NULL)
        return;
    if (op->flags & O_TRUNC) {
        draft->text.size = 0;
        draft->refused = ERROR_NONE;
    }
    node_op_done(op, ERROR_NONE);
}

static const struct inode_ops draft_attributes = {.state_size = sizeof(struct key_draft),
                                                  .stat = draft_stat};

/* It is in no table of kinds, because it stores nothing and ends with the program. */
static const struct file_ops draft_file_ops = {
    .name = "draft",
    .open = draft_open,
    .truncate = key_file_truncate,
    .read = key_file_read,
    .write = key_file_write,
};

const struct inode_class key_draft_class = {
    .name = "key-draft",
    .mode = S_IFREG | 0666,
    .file = &draft_file_ops,
    .attributes = &draft_attributes,
    .alive = draft_alive,
};
