/* SPDX-License-Identifier: Apache-2.0 */
/* Renames a key or a draft. A key's tombstone has the condition that the key is unchanged, or it
 * would delete a value that was never copied.
 *
 *   read the source --> store the target --> delete the source
 *        ^-------------- it has changed ---------'
 *
 * Inside the monitor. */
#include "fs/kinds/keys/key_op.h"

struct move {
    void (*then)(struct node_op *op); /* Follows the target's record. */
    bool has_stored;                  /* The target has got a record of this call. */
    struct key_found source;
    int64_t since; /* The index had the source's records below it. */
};

static void move_done(void *state)
{
    key_found_done(&((struct move *)state)->source);
}

/* NULL: the op has failed. That happens only at the first call. */
static struct move *move_of(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct move), NULL, move_done};
    return node_op_state(op, &class);
}

/* ---- the target ---- */

/* A source without headers is mostly the edited copy of the target. */
static void target_found(struct key_op *key)
{
    struct node_op *op = key->op;
    struct move *move = move_of(op);
    const struct text *headers =
        move->source.headers.size > 0 ? &move->source.headers : &key->query.found.headers;
    bool is_again = move->has_stored;
    struct key_version place;
    move->has_stored = true;
    if (key_put_place(key, &place))
        key_put_start(
            &(struct key_put){op, key_bytes(&key->query.found.key), key_bytes(&op->input_text),
                              key_bytes(headers), &place, 1, .then = move->then,
                              .condition = (op->flags & O_EXCL) && !is_again ? KEY_CONDITION_WISHED
                                                                             : KEY_CONDITION_NONE,
                              .since = key->since, .is_unrepeated = is_again});
}

void key_move_put(struct node_op *op, void (*then)(struct node_op *op))
{
    struct move *move = move_of(op);
    if (move == NULL)
        return;
    move->then = then;
    if ((op->flags & O_EXCL) && !move->has_stored)
        key_op_prove(op, op->moves_to, &(struct key_claim){.version = VERSION_NONE}, target_found);
    else
        key_op_ask(op, op->moves_to, KEY_HEADERS, KEYS_AS_FOUND, target_found);
}

/* ---- the source ---- */

static void source_found(struct key_op *key);

/* After a restart ENOENT would count as a rename that the previous program has done. */
void key_move_fail(struct node_op *op)
{
    node_op_fail(op, ERROR_STALE,
                 "the file is gone, and a restart drops temporary files: check the key's value");
}

static void source_deleted(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

static void source_changed(struct node_op *op)
{
    struct tree *tree = op->op.tree;
    const struct move *move = move_of(op);
    int64_t until_ms = executor_monotonic_ms(tree_executor(tree)) + tree->options.write_timeout_ms;
    key_op_ask_after(
        op, op->name,
        (struct key_loss){move->source.latest.partition, move->since, until_ms, source_found});
}

static void source_delete(struct node_op *op)
{
    struct move *move = move_of(op);
    struct key_found *source = &move->source;
    for (uint32_t i = 1; i < source->version_count; i++) { /* The first place has the condition. */
        if (source->versions[i].partition == source->latest.partition) {
            source->versions[i] = source->versions[0];
            source->versions[0] = source->latest;
        }
    }
    key_put_start(&(struct key_put){
        op, key_bytes(&source->key), SLICE_NULL, key_bytes(&source->headers), source->versions,
        source->version_count, .then = source_deleted, .condition = KEY_CONDITION_NEEDED,
        .since = move->since, .lost = source_changed, .is_unrepeated = true});
}

static void source_ask(struct node_op *op)
{
    key_op_ask(op, op->name, KEY_RECORD, KEYS_AS_FOUND, source_found);
}

static void source_found(struct key_op *key)
{
    struct node_op *op = key->op;
    struct move *move = move_of(op);
    if (move == NULL)
        return;
    key_found_done(&move->source);
    move->source = key->query.found;
    move->since = key->since;
    key->query.found = (struct key_found){0};
    text_done(&op->input_text);
    op->input_text = op->text;
    op->text = (struct text){0};
    /* The record that the previous program has sent may have an older value. */
    bool may_be_old = !move->has_stored && key_put_is_repeated(&op->op);
    if (key_found_has_value(&move->source))
        key_move_put(op, may_be_old ? source_ask : source_delete);
    else if (move->has_stored)
        node_op_fail(
            op, ERROR_STALE,
            "another writer has removed the key, after its value was stored under the new name");
    else
        key_move_fail(op);
}

void key_move_start(struct node_op *op)
{
    if (tree_can(op->op.tree)->has_conditions)
        source_ask(op);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED,
                     "this broker has no conditional writes, so a rename could delete another "
                     "writer's value: use cp and rm");
}
