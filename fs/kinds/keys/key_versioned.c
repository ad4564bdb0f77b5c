/* SPDX-License-Identifier: Apache-2.0 */
/* `.keys/.versioned/KEY`: a key's value with its version in front. A write is stored only if the
 * key still has the version that it begins with.
 *
 *   read   VERSION tab VALUE newline    |  none newline
 *   write  VERSION blank VALUE newline  |  delete VERSION newline
 *
 * The version is part of the text and not of a name, because a kernel before 6.18 would keep an
 * inode for each. A shell ignores close(2), so the write(2) that ends the line stores. The open
 * file's text keeps that newline, which tells the next program too that the line is over. A write
 * that looks like a full buffer may also be the last one, and then the last close stores.
 *
 * A client of the door says where its text ends. So it may send any bytes, and its close stores. */
#include "base/typed_text.h"
#include "fs/kinds/keys/key_file.h"
#include "fs/kinds/records/append.h"

#define OTHER_WAYS_REASON                                                                          \
    "For a value of several lines use if_version in .json, If-Match over HTTP, or topicfs files "  \
    "write"
#define NO_NEWLINE_REASON                                                                          \
    "the line has no newline, so nothing is stored: write the version, the value and a newline "   \
    "with one call, as echo does"

void key_versioned_show(struct node_op *op, struct version version)
{
    char name[VERSION_TEXT_BYTES];
    struct text shown = {0};
    text_add(&shown, "%s%s", version_write(version, name), version_is_none(version) ? "" : "\t");
    if (op->text.size > 0)
        text_add_bytes(&shown, op->text.bytes, op->text.size);
    if (!slice_ends_with(key_bytes(&op->text), "\n"))
        text_add(&shown, "\n");
    text_done(&op->text);
    op->text = shown;
}

void key_versioned_open(struct node_op *op, struct inode *inode)
{
    if ((op->flags & O_ACCMODE) != O_WRONLY) {
        node_op_fail(op, ERROR_INVALID_REQUEST, "open this file either to read or to write");
    } else if (!key_op_is_forbidden(op) && open_file_begin(op, inode) != NULL) {
        key_file_of(op->file)->version = VERSION_NONE;
        node_op_done(op, ERROR_NONE);
    }
}

struct order {
    struct version version;
    bool deletes;
    struct slice value;
};

static bool order_read(struct slice text, struct order *ret_order)
{
    size_t size = 0;
    while (size < text.size && text.data[size] != ' ' && text.data[size] != '\t')
        size++;
    if (size == text.size)
        return false;
    struct slice word = slice_from(text.data, size);
    struct slice rest = slice_from(text.data + size + 1, text.size - size - 1);
    ret_order->deletes = slice_equals_text(word, "delete");
    ret_order->value = ret_order->deletes ? SLICE_EMPTY : rest;
    return version_read(ret_order->deletes ? typed_trim(rest) : word, &ret_order->version);
}

static bool is_of_door(const struct node_op *op)
{
    return op->op.tree->guard.visitors != NULL;
}

static bool line_is_over(const struct node_op *op)
{
    return key_file_of(op->file)->kept.deletes ||
           (!is_of_door(op) && slice_ends_with(key_bytes(&op->file->text), "\n"));
}

static void line_refuse(struct node_op *op, const char *reason)
{
    key_file_refuse(op->op.tree, op->file, ERROR_INVALID_REQUEST);
    node_op_fail(op, ERROR_INVALID_REQUEST, "%s", reason);
}

static void store_if_whole(struct node_op *op)
{
    op->flags = key_file_of(op->file)->is_durable ? O_SYNC : 0;
    if (is_of_door(op))
        node_op_done(op, ERROR_NONE);
    else if (line_is_over(op))
        key_file_store(op);
    else /* The close may store it, and a shell would miss that result. */
        key_file_await_partition(op);
}

static void piece_add(struct node_op *op, struct slice bytes)
{
    size_t size = op->file->text.size;
    if (key_file_edit(op, bytes, size, size + bytes.size))
        store_if_whole(op);
}

static void first_write_refused(struct key_op *key, enum error error)
{
    key_file_refuse(key->op->op.tree, key->op->file, error);
}

static bool has_value_elsewhere(const struct key_found *found)
{
    for (uint32_t i = 0; i < found->version_count; i++) {
        if (found->versions[i].partition != found->latest.partition && found->versions[i].size >= 0)
            return true;
    }
    return false;
}

/* The shell's `read` gets only the first line of such a value. A new value that is made from that
 * line would drop the others. A repeated request has passed this check before. */
static bool replaces_several_lines(const struct node_op *op)
{
    return op->text.size > 1 && memchr(op->text.bytes, '\n', op->text.size - 1) != NULL &&
           !key_put_is_repeated(&op->op);
}

static void first_write_go_on(struct settings_wait *wait)
{
    struct key_op *key = container_of(wait, struct key_op, settings);
    struct node_op *op = key->op;
    struct key_file *state = key_file_of(op->file);
    struct key_version place;
    struct order order;
    (void)order_read(op->input, &order);
    if (order.deletes && !key_found_has_value(&key->query.found)) {
        node_op_done(op, ERROR_NOT_FOUND);
    } else if (order.deletes && has_value_elsewhere(&key->query.found)) {
        node_op_fail(op, ERROR_INVALID_REQUEST,
                     "the key has values in several partitions, and one condition cannot cover "
                     "them: delete it with rm");
    } else if (replaces_several_lines(op)) {
        line_refuse(op, "the key's value has several lines, and this file takes one, so nothing is "
                        "stored. " OTHER_WAYS_REASON);
    } else if (key_put_place(key, &place)) {
        key_file_prepare(state, key, &place);
        state->kept.condition = KEY_CONDITION_NEEDED;
        state->kept.deletes = order.deletes;
        state->refused = ERROR_NONE;
        piece_add(op, order.value);
    }
}

static void version_proved(struct key_op *key)
{
    key->settings.done = first_write_go_on;
    if (!topic_settings_wait(key->op->op.tree, &key->op->op.inode->topic_id, &key->settings))
        first_write_go_on(&key->settings);
}

static void first_write(struct node_op *op)
{
    struct order order;
    struct key_file *state = key_file_of(op->file);
    if (!order_read(op->input, &order)) {
        line_refuse(op, "write the key's version, a blank and the value, or \"delete\", a blank "
                        "and the version; " VERSION_FORM_REASON);
        return;
    }
    if (order.deletes && !is_of_door(op) && !slice_ends_with(op->input, "\n")) {
        line_refuse(op, NO_NEWLINE_REASON);
        return;
    }
    text_add_bytes(&op->input_text, op->input.data, op->input.size); /* They were only borrowed. */
    op->input = key_bytes(&op->input_text);
    state->refused = ERROR_OPERATION_NOT_ATTEMPTED; /* Until this write has succeeded. */
    if (op->input_text.failed)
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else
        key_op_prove(op, op->op.inode->file_name,
                     &(struct key_claim){.version = order.version,
                                         .needs_value = !order.deletes && !is_of_door(op),
                                         .refused = first_write_refused},
                     version_proved);
}

/* Why these bytes cannot be the line or a piece of it, or NULL. Only a program's full buffer, or a
 * write that the kernel has cut, is likely to be continued. */
static const char *piece_problem(struct slice bytes)
{
    const uint8_t *newline = memchr(bytes.data, '\n', bytes.size);
    if (newline != NULL && newline != bytes.data + bytes.size - 1)
        return "this file takes one line, so nothing is stored. " OTHER_WAYS_REASON;
    bool goes_on = bytes.size % WRITER_BUFFER_BYTES_MIN == 0 || append_may_be_cut(bytes.size);
    return newline != NULL || goes_on ? NULL : NO_NEWLINE_REASON;
}

void key_versioned_write(struct node_op *op)
{
    struct key_file *state = key_file_of(op->file);
    const char *problem = is_of_door(op) ? NULL : piece_problem(op->input);
    if (op->op.is_again && op->op.request == state->kept.request)
        store_if_whole(op); /* The previous program has taken these bytes. */
    else if (state->refused != ERROR_NONE)
        node_op_fail(op, state->refused, KEY_EARLIER_CALL_REASON);
    else if (line_is_over(op) && is_of_door(op))
        line_refuse(op, "no text may follow a deletion, so nothing is stored");
    else if (line_is_over(op))
        line_refuse(op, "this file takes one line: the first is stored, and the rest is "
                        "not. " OTHER_WAYS_REASON);
    else if (problem != NULL)
        line_refuse(op, problem);
    else if (state->kept.condition == KEY_CONDITION_NONE)
        first_write(op);
    else
        piece_add(op, op->input);
}

/* Before the first write this is O_TRUNC, which changes nothing. */
void key_versioned_truncate(struct node_op *op)
{
    if (op->number == 0 && key_file_of(op->file)->kept.condition == KEY_CONDITION_NONE)
        op->truncated(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this file can only be emptied, before its first write: write it anew");
}

void key_versioned_sync(struct node_op *op)
{
    if (is_of_door(op) || !key_file_is_changed(op->file) || line_is_over(op))
        key_versioned_end(op);
    else
        line_refuse(op, NO_NEWLINE_REASON);
}

void key_versioned_end(struct node_op *op)
{
    if (!is_of_door(op) && key_file_is_changed(op->file) && line_is_over(op))
        node_op_done(op, ERROR_NONE); /* The kernel repeats that write after a restart. */
    else
        key_file_store(op);
}
