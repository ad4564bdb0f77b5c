/* SPDX-License-Identifier: Apache-2.0 */
/* The names in `.keys` and in its views `.decoded`, `.history` and `.versioned`. */
#include "fs/kinds/keys/keys.h"

#include "fs/formats/decoded.h"
#include "fs/kinds/keys/key_draft.h"
#include "fs/kinds/keys/key_op.h"
#include "fs/kinds/records/appender.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/user_inode.h"

#include <stdlib.h>

enum { VIM_PROBE_FIRST = 4913, VIM_PROBE_STEP = 123 };

static const struct inode_class decoded_keys_class, histories_class;

/* ---- the files ---- */

static void key_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    (void)tree;
    stat_set_size(stat, key_inode_of(inode)->size);
    if (key_inode_of(inode)->time_ms >= 0)
        stat_set_time(stat, key_inode_of(inode)->time_ms);
}

static void attributes_set(struct tree *tree, struct inode *inode, struct key_inode attributes)
{
    *key_inode_of(inode) = attributes;
    if (atomic_exchange(&inode->is_kept, false)) /* The hand-over store has the old ones. */
        kept_directory(tree, inode);
}

/* op->number and op->value are the size and the time. */
static void key_found(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct key_inode *before = key_inode_of(op->found);
    bool has_one_size = before->sizes == KEY_SIZES_NONE ||
                        (before->sizes == KEY_SIZES_ONE && before->size == op->number);
    attributes_set(tree, op->found,
                   (struct key_inode){op->number, op->value,
                                      executor_monotonic_ms(tree_executor(tree)),
                                      has_one_size ? KEY_SIZES_ONE : KEY_SIZES_SEVERAL});
    prune_later(tree, op->found);
    guard_stat(tree, op->op.caller, op->found, &op->found_stat);
    node_op_found_end(op);
}

static void key_inode_save(struct tree *tree, const struct inode *inode, struct kept_inode *saved)
{
    (void)tree;
    saved->key_size = key_inode_of(inode)->size;
    saved->key_time_ms = key_inode_of(inode)->time_ms;
}

static void key_inode_resume(struct tree *tree, struct inode *inode, const struct kept_inode *saved)
{
    attributes_set(tree, inode,
                   (struct key_inode){saved->key_size, saved->key_time_ms, 0, KEY_SIZES_SEVERAL});
}

static const struct inode_ops key_attributes = {
    .state_size = sizeof(struct key_inode),
    .stat = key_stat,
    .found = key_found,
    .save = key_inode_save,
    .resume = key_inode_resume,
};

static void lines_rendered(struct key_op *key)
{
    node_op_done(key->op, key->op->text.size > 0 ? ERROR_NONE : ERROR_NOT_FOUND);
}

static void lines_render(struct node_op *op)
{
    const struct inode *inode = op->op.inode;
    key_op_ask(op, inode->file_name,
               inode->parent->class == &histories_class ? KEY_HISTORY : KEY_DECODED, KEYS_OF_NOW,
               lines_rendered);
}

static const struct inode_class key_class = {
    .name = "key", .mode = S_IFREG | 0666, .file = &key_file_ops, .attributes = &key_attributes};

#define LINES_CLASS(name_)                                                                         \
    {                                                                                              \
        .name = (name_), .mode = S_IFREG | 0444, .file = &report_file_ops,                         \
        .attributes = &key_attributes, .format = &decoded_format, .render = lines_render           \
    }
static const struct inode_class decoded_key_class = LINES_CLASS("key-decoded");
static const struct inode_class history_class = LINES_CLASS("key-history");

/* ---- looking up and listing ---- */

static void file_found(struct node_op *op, uint64_t size, int64_t time_ms)
{
    struct tree *tree = op->op.tree;
    struct inode *directory = op->op.inode;
    const struct inode_class *class = directory->class == &decoded_keys_class ? &decoded_key_class
                                      : directory->class == &histories_class  ? &history_class
                                                                              : &key_class;
    struct inode *inode = user_inode_get(
        op, (struct inode_key){class, directory, NULL, -1, slice_of(op->name), NULL});
    if (inode != NULL && inode->open_files > 0 && class == &key_class) {
        struct inode *taken = inode;
        inode = inode_renew(&tree->inodes, taken);
        inode_unref(&tree->inodes, taken, 1);
    }
    op->number = class == &key_class ? size : 0;
    op->value = time_ms;
    node_op_found(op, inode);
}

/* A program may look at the file that it has created and not closed yet. NULL: it has none. */
static const struct inode *created_find(const struct node_op *op)
{
    struct tree *tree = op->op.tree;
    pid_t thread = request_thread(tree, op->op.fuse);
    list_each(const struct open_file, file, &tree->open_files, link) {
        if (thread != 0 && file->opener == thread && file->inode->class == &key_class &&
            file->inode->parent == op->op.inode && key_file_is_changed(file) &&
            strcmp(file->inode->file_name, op->name) == 0)
            return file->inode;
    }
    return NULL;
}

static void lookup_found(struct key_op *key)
{
    struct node_op *op = key->op;
    const struct key_found *found = &key->query.found;
    const struct inode *created;
    if (key_found_has_value(found) ||
        (found->version_count > 0 && op->op.inode->class == &histories_class))
        file_found(op, (uint64_t)found->latest.size, key_time_ms(&found->latest));
    else if ((created = created_find(op)) != NULL)
        file_found(op, key_inode_of(created)->size, key_inode_of(created)->time_ms);
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

static void key_lookup(struct node_op *op)
{
    struct key_name name;
    if (key_op_is_forbidden(op))
        return;
    struct key_draft *draft = key_draft_find(op->op.tree, op->op.inode, op->name);
    if (draft != NULL)
        node_op_found(op, inode_ref(draft->inode));
    else if (!key_name_read(op->name, &name))
        node_op_done(op, ERROR_NOT_FOUND);
    else if (op->finds != NULL) /* The previous program has found it. */
        file_found(op, 0, 0);
    else if (op->op.inode->class == &versioned_keys_class) /* A missing key has a version too. */
        file_found(op, 0, executor_wall_clock_ms(tree_executor(op->op.tree)));
    else
        key_op_ask(op, op->name, KEY_FACTS, KEYS_OF_NOW, lookup_found);
}

static void keys_lookup(struct node_op *op)
{
    static const struct fixed_entry views[] = {{".decoded", &decoded_keys_class, true},
                                               {".history", &histories_class, true},
                                               {".versioned", &versioned_keys_class, true},
                                               {NULL, NULL, false}};
    if (!fixed_lookup(op, views))
        key_lookup(op);
}

static void page_found(struct key_op *key)
{
    key->op->listing = key->query.listing;
    key->op->listing.is_page = true;
    key->query.listing = (struct listing){0};
    node_op_done(key->op, ERROR_NONE);
}

static void keys_list(struct node_op *op)
{
    key_op_ask(op, "", KEY_FACTS, op->value == 0 ? KEYS_OF_NOW : KEYS_AS_FOUND, page_found);
}

/* Its files have no size until they are open, so a copy of them would be wrong. */
static void versioned_list(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

/* ---- changing ---- */

/* These two return true if the op has failed. */
static bool change_is_refused(struct node_op *op)
{
    int flags = op->flags;
    op->flags = O_WRONLY;
    if (key_op_is_forbidden(op) || appender_refuses(op, op->op.inode))
        return true;
    op->flags = flags;
    return false;
}

static bool name_is_refused(struct node_op *op, const char *name)
{
    char escaped[FILE_NAME_BYTES_MAX + 1];
    struct key_name key;
    if (key_name_read(name, &key))
        return false;
    key_name_write(slice_of(name), escaped);
    node_op_fail(op, ERROR_INVALID_REQUEST,
                 "no key has this name: the key with these characters is the file %s", escaped);
    return true;
}

/* If vim can create this file, it saves by moving the old file away, which deletes the key. */
static bool is_vim_probe(const struct node_op *op)
{
    char *end;
    long number = strtol(op->name, &end, 10);
    return (op->flags & O_EXCL) && (op->flags & O_NOFOLLOW) && *end == '\0' &&
           number >= VIM_PROBE_FIRST && (number - VIM_PROBE_FIRST) % VIM_PROBE_STEP == 0;
}

static void keys_make_file(struct node_op *op)
{
    if (change_is_refused(op))
        return;
    if (op->opens == NULL || (op->flags & O_ACCMODE) == O_RDONLY)
        node_op_fail(op, ERROR_NOT_PERMITTED, "a key is made by writing it: echo VALUE > KEY");
    else if (is_vim_probe(op))
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this looks like vim's test file, and is refused so that vim saves in place");
    else if (key_draft_is_wanted(op->name, op->flags))
        key_draft_make(op);
    else if (!name_is_refused(op, op->name))
        file_found(op, 0, executor_wall_clock_ms(tree_executor(op->op.tree)));
}

static void keys_make_directory(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED, "keys are files: the key a/b is the file a%%2Fb");
}

static void removed(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

static void remove_found(struct key_op *key)
{
    struct key_version unused;
    struct node_op *op = key->op;
    const struct key_found *found = &key->query.found;
    if (!key_found_has_value(found)) {
        kept_batches_drop(op->op.tree->kept, op->op.request);
        node_op_done(op, ERROR_NOT_FOUND);
    } else if (key_put_place(key, &unused)) {
        key_put_start(&(struct key_put){op, key_bytes(&found->key), SLICE_NULL,
                                        key_bytes(&found->headers), found->versions,
                                        found->version_count, .then = removed});
    }
}

static void keys_remove_file(struct node_op *op)
{
    struct key_name name;
    struct key_draft *draft = key_draft_find(op->op.tree, op->op.inode, op->name);
    if (change_is_refused(op))
        return;
    if (draft != NULL) {
        key_draft_drop(op->op.tree, draft);
        node_op_done(op, ERROR_NONE);
    } else if (key_name_read(op->name, &name)) {
        key_op_ask(op, op->name, KEY_HEADERS, KEYS_AS_FOUND, remove_found);
    } else {
        node_op_done(op, ERROR_NOT_FOUND);
    }
}

static void draft_moved(struct node_op *op)
{
    struct key_draft *draft = key_draft_find(op->op.tree, op->op.inode, op->name);
    if (draft != NULL)
        key_draft_drop(op->op.tree, draft);
    node_op_done(op, ERROR_NONE);
}

static void keys_move(struct node_op *op)
{
    struct key_name name;
    struct key_draft *draft = key_draft_find(op->op.tree, op->op.inode, op->name);
    if (change_is_refused(op) || name_is_refused(op, op->moves_to))
        return;
    if (draft != NULL)
        text_add_bytes(&op->input_text, draft->text.bytes, draft->text.size);
    if (op->moves_into != op->op.inode)
        node_op_fail(op, ERROR_NOT_PERMITTED, "a key stays in its topic: use cp and rm");
    else if (strcmp(op->name, op->moves_to) == 0 || op->input_text.failed)
        node_op_done(op, op->input_text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
    else if (draft != NULL && draft->refused != ERROR_NONE)
        node_op_fail(op, draft->refused, "a write to this file failed, so it is not stored");
    else if (draft != NULL)
        key_move_put(op, draft_moved);
    else if (key_name_read(op->name, &name))
        key_move_start(op);
    else
        key_move_fail(op);
}

void keys_close(struct tree *tree)
{
    key_drafts_close(tree);
    key_indexes_close(tree);
}

const struct inode_class keys_class = {
    .name = "keys",
    .mode = S_IFDIR | 0777,
    .lookup = keys_lookup,
    .list = keys_list,
    .make_directory = keys_make_directory,
    .move = keys_move,
    .make_file = keys_make_file,
    .remove_file = keys_remove_file,
};

static const struct inode_class decoded_keys_class = {
    .name = "keys-decoded", .mode = S_IFDIR | 0555, .lookup = key_lookup, .list = keys_list};

static const struct inode_class histories_class = {
    .name = "keys-history", .mode = S_IFDIR | 0555, .lookup = key_lookup, .list = keys_list};

static void versioned_make_file(struct node_op *op)
{
    if (!name_is_refused(op, op->name))
        node_op_done(op, ERROR_EXISTS);
}

static void versioned_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED, "write \"delete\" and the key's version to this file");
}

const struct inode_class versioned_keys_class = {
    .name = "keys-versioned",
    .mode = S_IFDIR | 0777,
    .lookup = key_lookup,
    .list = versioned_list,
    .make_file = versioned_make_file,
    .remove_file = versioned_remove_file,
};
