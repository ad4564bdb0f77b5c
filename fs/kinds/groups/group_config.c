/* SPDX-License-Identifier: Apache-2.0 */
/* .groups/GROUP/.config/KEY: the value in force. Writing sets it, and `default` resets it. */
#include "config/config_group.h"
#include "fs/kinds/groups/group_files.h"
#include "fs/kinds/status/status.h"

/* NULL: there is no such key. */
static const char *value_of(const struct tree *tree, const struct inode *inode, const char *key)
{
    const struct broker *broker = tree->broker;
    const struct config_set *own =
        catalog_resource_config(broker->catalog, CATALOG_RESOURCE_GROUP, group_id_of(inode));
    if (config_find(CONFIG_GROUP, key) == NULL)
        return NULL;
    return tree_can(tree)->group_value(broker->config, own, key);
}

static const char *key_value(const struct tree *tree, const struct inode *inode)
{
    const char *value = value_of(tree, inode, inode->name);
    return value != NULL ? value : "";
}

static void settings_refresh(struct node_op *op, void (*then)(struct node_op *op))
{
    node_op_refresh(op, FOREIGN_GROUP_CONFIG, group_id_of(op->op.inode), REFRESH_LISTING_MS, then);
}

static size_t key_size(struct tree *tree, const struct inode *inode)
{
    return strlen(key_value(tree, inode)) + 1;
}

static void key_show(struct node_op *op)
{
    text_add(&op->text, "%s\n", key_value(op->op.tree, op->op.inode));
    node_op_done(op, ERROR_NONE);
}

static void key_render(struct node_op *op)
{
    settings_refresh(op, key_show);
}

static void key_store_await(struct node_op *op)
{
    config_key_store_await(op, config_find(CONFIG_GROUP, op->op.inode->name),
                           group_id_of(op->op.inode));
}

static const struct inode_class key_class = {
    .name = "group-config",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .size = key_size,
    .render = key_render,
    .needs_controller = true,
    .store_await = key_store_await,
};

static struct inode *keys_entry(struct tree *tree, struct inode *directory, const char *name)
{
    return value_of(tree, directory, name) == NULL ? NULL
                                                   : inode_fixed(tree, directory, &key_class, name);
}

static void key_find(struct node_op *op)
{
    if (value_of(op->op.tree, op->op.inode, op->name) == NULL)
        node_op_done(op, ERROR_NOT_FOUND);
    else
        node_op_found(op, keys_entry(op->op.tree, op->op.inode, op->name));
}

static void keys_lookup(struct node_op *op)
{
    settings_refresh(op, key_find);
}

static void keys_show(struct node_op *op)
{
    for (uint32_t i = 0; i < config_row_count; i++) {
        if (config_rows[i].scope == CONFIG_GROUP &&
            value_of(op->op.tree, op->op.inode, config_rows[i].key) != NULL)
            listing_add(&op->listing, false, config_rows[i].key);
    }
    node_op_done(op, ERROR_NONE);
}

static void keys_list(struct node_op *op)
{
    settings_refresh(op, keys_show);
}

static void keys_make_file(struct node_op *op)
{
    if (config_temporary_is_refused(op))
        return;
    if (config_find(CONFIG_GROUP, op->name) == NULL)
        node_op_fail(op, ERROR_INVALID_CONFIG, "a group has no such key; the nearest is %s",
                     config_nearest(CONFIG_GROUP, op->name));
    else if (value_of(op->op.tree, op->op.inode, op->name) == NULL)
        node_op_fail(op, ERROR_INVALID_CONFIG, "the groups of this cluster have no such key");
    else
        key_find(op);
}

static void keys_remove_file(struct node_op *op)
{
    char path[1024];
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "rm resets nothing: echo default > %s/%s puts the default back",
                 inode_path(op->op.inode, path, sizeof path), op->name);
}

const struct inode_class group_config_class = {
    .name = "group-configs",
    .mode = S_IFDIR | 0777,
    .lookup = keys_lookup,
    .list = keys_list,
    .entry = keys_entry,
    .make_file = keys_make_file,
    .remove_file = keys_remove_file,
};
