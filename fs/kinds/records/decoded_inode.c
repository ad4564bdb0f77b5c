/* SPDX-License-Identifier: Apache-2.0 */
/* The positions in a file of `.decoded` hold for the schemas of its inode only. */
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/schema_choice.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/kinds/records/topic_stat.h"
#include "fs/tree/user_inode.h"
#include "handle/broker.h"
#include "registry/question.h"

struct check {
    struct schema_fetch fetch;
    struct node_op *op;
    void (*found)(struct node_op *op);
};

static bool is_registered(void *context, const struct schema_tag *tag)
{
    const struct node_op *op = context;
    struct tree *tree = op->op.tree;
    struct slice user = user_inode_user(op->found);
    const char *topic = topic_around(op->found)->name;
    return registry_has_schema(tree->broker->registry, tag, slice_of(topic)) &&
           (schema_is_shown(tree, user, topic, tag, false) ||
            schema_is_shown(tree, user, topic, tag, true));
}

static enum error renew(struct tree *tree, struct inode **inode)
{
    struct inode *old = *inode;
    struct inode *fresh = inode_renew(&tree->inodes, old);
    if (fresh == NULL)
        return ERROR_OUT_OF_MEMORY;
    topic_state_of(topic_around(old))->renewals += old->holder == 0;
    inode_unref(&tree->inodes, old, 1);
    *inode = fresh;
    return ERROR_NONE;
}

/* If the registry cannot be reached, the file goes on with the schemas that it has. */
static void refreshed(struct schema_fetch *fetch, enum error error, const char *reason)
{
    struct check *check = container_of(fetch, struct check, fetch);
    struct node_op *op = check->op;
    struct tree *tree = op->op.tree;
    struct registry *registry = tree->broker->registry;
    struct schema_set *set = &records_of(op->found)->schemas;
    bool is_stale = schema_set_bind(set, registry_topic_mark(registry)) != ERROR_NONE ||
                    error == ERROR_STALE || set->id_reuses != registry_id_reuses(registry) ||
                    (error == ERROR_NONE && schema_set_is_stale(set, is_registered, op));
    (void)reason;
    error = is_stale ? renew(tree, &op->found) : ERROR_NONE;
    if (error == ERROR_NONE)
        check->found(op);
    else
        node_op_done(op, error);
}

static void check_cancel(void *state)
{
    schema_fetch_stop(&((struct check *)state)->fetch);
}

void decoded_inode_check(struct node_op *op, void (*found)(struct node_op *op))
{
    static const struct op_state_class class = {sizeof(struct check), check_cancel, NULL};
    if (!format_is_decoded(op->found->class->format) ||
        schema_set_is_empty(&records_of(op->found)->schemas)) {
        found(op);
        return;
    }
    struct check *check = node_op_state(op, &class);
    if (check == NULL)
        return;
    *check = (struct check){.fetch.done = refreshed, .op = op, .found = found};
    schema_fetch_refresh(&check->fetch, op->op.tree, op->found, PARTITION_STAT_WAIT_MS);
}

void decoded_inode_save(struct tree *tree, const struct inode *inode, struct kept_inode *saved)
{
    struct text bytes;
    if (tree->kept == NULL || !format_is_decoded(inode->class->format))
        return;
    if (saved != NULL)
        saved->decoded_edition = KEPT_DECODED_EDITION;
    bool is_whole = schema_set_save(&records_of(inode)->schemas, saved != NULL, &bytes);
    if (bytes.size > 0) /* Without memory the first entries are better than none. */
        (is_whole ? ledger_put : ledger_add)(
            kept_ledger(tree->kept), (struct ledger_key){KEPT_SCHEMAS, inode->kernel_number},
            slice_from(bytes.bytes, bytes.size));
    text_done(&bytes);
}

void decoded_inode_resume(struct tree *tree, struct inode *inode, const struct kept_inode *saved)
{
    struct schema_set *set = &records_of(inode)->schemas;
    (void)saved;
    if (!format_is_decoded(inode->class->format))
        return;
    /* An entry that gets no memory is looked up again, with the same answer nearly always. */
    (void)schema_set_load(set, kept_left(tree->kept, KEPT_SCHEMAS, inode->kernel_number));
    decoded_inode_save(tree, inode, &(struct kept_inode){0});
}
