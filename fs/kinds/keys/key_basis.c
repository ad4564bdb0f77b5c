/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the copy in an open key from undoing another writer's change. A text that has a part of the
 * copied value is stored on the condition that the key is unchanged.
 *
 *   an append has lost -- read the winner's value --> add the same bytes to it --> store again
 *   an edit has lost ---> EEXIST, because only its program knows what it meant
 *
 * Inside the monitor. */
#include "base/assertion.h"
#include "fs/kinds/keys/key_file.h"
#include "fs/tree/write_room.h"

/* A shell would not hear of a close that gives up. So it outwaits a transaction that hides the
 * winner, which a broker ends after 15 minutes by default. */
enum { CLOSE_WAIT_MS = 20 * 60 * 1000 };

#define CHANGED_REASON                                                                             \
    "the key may have changed since this file was opened, so the edit is not stored: open it "     \
    "again"

/* ---- editing ---- */

static void edit_refuse(struct node_op *op, enum error error, const char *reason)
{
    key_file_refuse(op->op.tree, op->file, error);
    op_complete(&op->op, error, reason);
}

/* True: the op has failed. */
static bool lacks_conditions(struct node_op *op)
{
    if (key_file_of(op->file)->kept.basis == KEY_BASIS_NONE ||
        tree_can(op->op.tree)->has_conditions)
        return false;
    edit_refuse(op, ERROR_INVALID_REQUEST,
                "this broker has no conditional writes, so a change that keeps a part of the old "
                "value could undo another writer's: write the whole value with >");
    return true;
}

static void bytes_put(struct node_op *op, uint64_t at)
{
    uint64_t size = op->file->text.size, end = at + op->input.size;
    if (key_file_edit(op, op->input, at, end > size ? end : size))
        key_file_await_partition(op);
}

static void edit_checked(struct key_op *key)
{
    struct node_op *op = key->op;
    struct kept_key_file *kept = &key_file_of(op->file)->kept;
    const struct key_found *found = &key->query.found;
    if (found->version_count > 0 &&
        (found->latest.partition != kept->partition || found->latest.offset >= kept->since)) {
        edit_refuse(op, ERROR_EXISTS, CHANGED_REASON);
        return;
    }
    kept->basis = KEY_BASIS_EDIT;
    key_file_of(op->file)->refused = ERROR_NONE;
    bytes_put(op, op->number);
}

/* A shell hears only of a failed write, so the first write of an edit looks at the key. */
static void edit_begin(struct node_op *op)
{
    text_add_bytes(&op->input_text, op->input.data, op->input.size); /* They were only borrowed. */
    op->input = key_bytes(&op->input_text);
    key_file_of(op->file)->refused = ERROR_OPERATION_NOT_ATTEMPTED; /* Until the look is over. */
    if (op->input_text.failed)
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else
        key_op_ask(op, op->file->inode->file_name, KEY_FACTS, KEYS_OF_NOW, edit_checked);
}

void key_basis_write(struct node_op *op)
{
    struct key_file *state = key_file_of(op->file);
    struct kept_key_file *kept = &state->kept;
    uint64_t size = op->file->text.size;
    if (lacks_conditions(op))
        return;
    /* A program that has read the value may write something that follows from it. One that keeps
     * its own position does not know that a lost race has moved the end. */
    bool is_at_end = kept->basis == KEY_BASIS_APPEND && !kept->has_read &&
                     (op->number == size || op->number == kept->next_position);
    if ((op->flags & O_APPEND) || is_at_end) {
        kept->next_position = op->number + op->input.size;
        bytes_put(op, size);
    } else if (kept->basis == KEY_BASIS_APPEND && state->refused == ERROR_NONE) {
        edit_begin(op);
    } else {
        bytes_put(op, op->number);
    }
}

void key_basis_truncate(struct node_op *op)
{
    struct kept_key_file *kept = &key_file_of(op->file)->kept;
    if (op->number == 0 && !kept->has_read)
        kept->basis = KEY_BASIS_NONE;
    else if (kept->basis == KEY_BASIS_APPEND && op->number != op->file->text.size)
        kept->basis = KEY_BASIS_EDIT;
    if (!lacks_conditions(op) && key_file_edit(op, SLICE_EMPTY, op->number, op->number))
        op->truncated(op);
}

/* ---- storing ---- */

void key_basis_stored(struct key_file *state)
{
    state->kept.basis_bytes = state->storing_bytes;
    if (state->kept.appends && !state->is_changed)
        state->kept.basis = KEY_BASIS_APPEND;
}

/* Puts the winner's value, which is op->text, in place of the copied one. False: the op has failed.
 */
static bool text_rebase(struct key_op *key)
{
    char reason[REASON_BYTES];
    struct node_op *op = key->op;
    struct open_file *file = op->file;
    struct key_file *state = key_file_of(file);
    const struct key_found *found = &key->query.found;
    struct key_version place;
    ASSERT(state->kept.basis_bytes <= file->text.size);
    size_t won = op->text.size, added = file->text.size - state->kept.basis_bytes;
    enum error error = key_put_check(op->op.tree, file->inode, key_bytes(&found->key),
                                     key_bytes(&found->headers), won + added, -1, reason);
    if (error == ERROR_NONE && added > 0)
        text_add_bytes(&op->text, file->text.bytes + state->kept.basis_bytes, added);
    if (error != ERROR_NONE || op->text.failed) {
        op_complete(&op->op, op->text.failed ? ERROR_OUT_OF_MEMORY : error,
                    op->text.failed ? NULL : reason);
        return false;
    }
    if (!key_put_place(key, &place))
        return false;
    state->is_changed = added > 0 || !key_found_has_value(found);
    state->kept.basis_bytes = won;
    key_file_prepare(state, key, &place);
    text_done(&file->text);
    file->text = op->text;
    op->text = (struct text){0};
    key_inode_of(file->inode)->size = file->text.size;
    write_room_set_lasting(&state->counted_bytes, file->text.capacity, file->text.size);
    return true;
}

/* Another thread may have edited the text meanwhile. */
static void winner_found(struct key_op *key)
{
    struct node_op *op = key->op;
    struct key_file *state = key_file_of(op->file);
    if (state->kept.basis == KEY_BASIS_EDIT) {
        op_complete(&op->op, ERROR_EXISTS, CHANGED_REASON);
        return;
    }
    if (state->kept.basis == KEY_BASIS_APPEND && !text_rebase(key))
        return;
    state->kept.losses++;
    state->loser = NULL;
    state->is_storing = false;
    key_file_save(op->op.tree, op->file);
    key_file_store(op);
}

void key_basis_lost(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    struct key_file *state = key_file_of(op->file);
    int64_t wait_ms = tree->guard.visitors != NULL ? tree->options.write_timeout_ms : CLOSE_WAIT_MS;
    state->loser = op;
    state->is_storing = true;
    if (state->kept.basis == KEY_BASIS_EDIT)
        op_complete(&op->op, ERROR_EXISTS, CHANGED_REASON);
    else
        key_op_ask_after(op, op->file->inode->file_name,
                         (struct key_loss){state->kept.partition, state->kept.since,
                                           executor_monotonic_ms(tree_executor(tree)) + wait_ms,
                                           winner_found});
}
