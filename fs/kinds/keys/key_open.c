/* SPDX-License-Identifier: Apache-2.0 */
/* Opening a key: finds its value, and gives the open file a copy. Inside the monitor. */
#include "fs/kinds/keys/key_file.h"
#include "fs/kinds/records/appender.h"

enum { LOOKUP_AGE_MS = 100 };

/* The value may have grown since the look-up, and sendfile(2) ends at the size that the kernel has.
 * No read can hold a page yet, and the kernel drops the pages when the file is open. */
static void size_set(struct tree *tree, struct open_file *file, uint64_t size)
{
    struct inode *inode = file->inode;
    if (size != key_inode_of(inode)->size)
        key_inode_of(inode)->sizes = KEY_SIZES_SEVERAL;
    if (key_inode_of(inode)->sizes == KEY_SIZES_ONE) /* So the open needs no notification. */
        file->end_told = size;
    if (size > key_inode_of(inode)->size && inode->open_files == 1 &&
        tree->kernel->raise_size != NULL)
        tree->kernel->raise_size(tree->session, inode->kernel_number, size);
    key_inode_of(inode)->size = size;
}

void key_file_prepare(struct key_file *state, struct key_op *key, const struct key_version *place)
{
    struct key_found *found = &key->query.found;
    text_done(&state->key);
    text_done(&state->headers);
    state->key = found->key;
    state->headers = found->headers;
    state->kept.partition = place->partition;
    state->kept.least_timestamp = place->timestamp;
    state->kept.since = key->since;
    state->version = key_found_version(found, key->op->op.inode->topic_id);
    found->key = found->headers = (struct text){0};
}

static bool is_exclusive(const struct node_op *op)
{
    return op->found != NULL && (op->flags & O_EXCL);
}

static void open_end(struct settings_wait *wait)
{
    char reason[REASON_BYTES];
    struct key_op *key = container_of(wait, struct key_op, settings);
    struct node_op *op = key->op;
    struct key_found *found = &key->query.found;
    struct inode *inode = op->found != NULL ? op->found : op->op.inode;
    struct key_version place = {0};
    if (node_op_opens_to_change(op)) {
        if (!key_put_place(key, &place))
            return;
        enum error error = key_put_check(op->op.tree, inode, key_bytes(&found->key),
                                         key_bytes(&found->headers), 0, -1, reason);
        if (error != ERROR_NONE) {
            op_complete(&op->op, error, reason);
            return;
        }
    }
    if (key_is_versioned(inode))
        key_versioned_show(op, key_found_version(found, inode->topic_id));
    struct open_file *file = open_file_begin(op, inode);
    if (file == NULL)
        return;
    struct key_file *state = key_file_of(file);
    key_file_prepare(state, key, &place);
    state->kept.condition = is_exclusive(op) ? KEY_CONDITION_WISHED : KEY_CONDITION_NONE;
    state->kept.basis =
        file->is_writable && !(op->flags & O_TRUNC) ? KEY_BASIS_APPEND : KEY_BASIS_NONE;
    state->kept.basis_bytes = state->kept.next_position = op->text.size;
    state->kept.appends = (op->flags & O_APPEND) != 0;
    state->is_changed = file->is_writable && ((op->flags & O_TRUNC) || !key_found_has_value(found));
    state->last_child = file->is_writable ? writer_last_child(file->opener) : 0;
    file->is_rendered = true;
    open_file_set_unended(op->op.tree, file, state->is_changed);
    size_set(op->op.tree, file, op->text.size);
    if (key_found_has_value(found))
        key_inode_of(inode)->time_ms = key_time_ms(&found->latest);
    node_op_done(op, ERROR_NONE);
}

static void open_found(struct key_op *key)
{
    struct node_op *op = key->op;
    bool has_value = key_found_has_value(&key->query.found);
    key->settings.done = open_end;
    if (!has_value && (op->flags & O_ACCMODE) == O_RDONLY && !key_is_versioned(op->op.inode))
        node_op_done(op, ERROR_NOT_FOUND);
    else if (!node_op_opens_to_change(op) ||
             !topic_settings_wait(op->op.tree, &op->op.inode->topic_id, &key->settings))
        open_end(&key->settings);
}

/* A shell with noclobber would not hear of a failed close(2). The kernel makes one file at a time
 * in a directory, so a rival on this mount is either still open, or in the index of now. */
static void exclusive_open(struct node_op *op, const struct inode *inode)
{
    list_each(const struct open_file, file, &op->op.tree->open_files, link) {
        if (file->ops == &key_file_ops && file->inode->parent == inode->parent &&
            key_file_of(file)->kept.condition == KEY_CONDITION_WISHED &&
            key_file_of(file)->refused == ERROR_NONE &&
            strcmp(file->inode->file_name, inode->file_name) == 0) {
            node_op_fail(op, ERROR_EXISTS, "another program is creating this key");
            return;
        }
    }
    key_op_prove(op, inode->file_name, &(struct key_claim){VERSION_NONE, .needs_now = true},
                 open_found);
}

void key_file_open(struct node_op *op, struct inode *inode)
{
    struct key_inode *state = key_inode_of(inode);
    int64_t age_ms = executor_monotonic_ms(tree_executor(op->op.tree)) - state->found_ms;
    state->found_ms = 0;
    if (node_op_opens_to_change(op)) /* The kernel then sets sizes by itself. */
        state->sizes = KEY_SIZES_SEVERAL;
    if (op->overwrites || is_exclusive(op))
        op->flags |= O_TRUNC; /* The key may have got a value since its look-up. */
    enum key_view view = (op->flags & O_TRUNC)         ? KEY_HEADERS
                         : node_op_opens_to_change(op) ? KEY_RECORD
                                                       : KEY_VALUE;
    bool is_found = age_ms < LOOKUP_AGE_MS && !key_is_versioned(inode);
    if (appender_refuses(op, inode))
        return;
    if (key_is_versioned(inode) && view != KEY_VALUE)
        key_versioned_open(op, inode);
    else if (is_exclusive(op))
        exclusive_open(op, inode);
    else
        key_op_ask(op, inode->file_name, view, is_found ? KEYS_AS_FOUND : KEYS_OF_NOW, open_found);
}
