/* SPDX-License-Identifier: Apache-2.0 */
/* A topic's directory: partitions by number, `.info`, `.config/`, and unlisted P@SEL views. */
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/directories.h"
#include "fs/kinds/keys/keys.h"
#include "fs/kinds/records/partition_file.h"
#include "fs/kinds/records/topic_stat.h"
#include "fs/kinds/status/status.h"
#include "fs/kinds/tables/tables.h"
#include "fs/kinds/view.h"
#include "fs/tree/calls.h"

/* A copy holds every listed file, so only files that can be put back are listed: not `.info`. */
static const struct fixed_entry entries[] = {
    {".config", &topic_config_class, false},
    {".info", &topic_info_class, true},
    {".inferred", &inferred_class, true},
    {".follow", &follow_class, true},
    /* The same records again: whoever walks through a mount meets them once. */
    {".blob", &blob_directory_class, true},
    {".buffered", &buffered_class, true},
    {".keys", &keys_class, true},
    {".parquet", &table_directory_class, true},
    {".parquet-portable", &portable_directory_class, true},
    {".raw", &raw_view.directory, true},
    {".decoded", &decoded_view.directory, true},
#define ENTRY(name) {"." #name, &name##_view.directory, true},
    RECORD_FORMATS(ENTRY)
#undef ENTRY
        {NULL, NULL, false},
};

/* A topic in the trash takes no orders. */
static const struct fixed_entry living_entries[] = {
    {".ctl", &topic_control_class, true},
    {NULL, NULL, false},
};

static bool topic_alive(struct tree *tree, const struct inode *inode)
{
    return inode_topic(tree, inode) != NULL;
}

static bool trash_topic_alive(struct tree *tree, const struct inode *inode)
{
    const struct catalog_topic *topic = inode_topic(tree, inode);
    return topic != NULL && topic->deleted_ms != 0;
}

/* /proc/PID/fd has that name for an open file whose inode was replaced (partition_file_renew). A
 * program that relies on it stops reading, and says nothing. */
static void deleted_name_explain(struct node_op *op)
{
    struct inode *topic = op->op.inode;
    size_t digits = strspn(op->name, "0123456789");
    if (digits == 0 || strcmp(op->name + digits, " (deleted)") != 0 ||
        topic_state_of(topic)->deleted_name_explained)
        return;
    topic_state_of(topic)->deleted_name_explained = true;
    guard_note(op->op.tree, op->op.caller, "lookup", topic->file_name, ERROR_NOT_FOUND,
               "old records were removed, so /proc calls an open partition (deleted); it can "
               "still be read. Fluent Bit stops there unless it has Inotify_Watcher false");
}

static void topic_lookup(struct node_op *op)
{
    deleted_name_explain(op);
    if (op->op.inode->class == &topic_class && fixed_lookup(op, living_entries))
        return;
    if (!fixed_lookup(op, entries) && !all_lookup(op, ".all", &all_class, &all_selection_class))
        partition_lookup(op, &partition_class, &view_class);
}

static void topic_list(struct node_op *op)
{
    if (inode_topic(op->op.tree, op->op.inode)->partition_count > 0 && call_is_by_rm(op)) {
        listing_add(&op->listing, false, "0");
        node_op_done(op, ERROR_NONE);
        return;
    }
    fixed_list(op, entries); /* First: whoever puts a copy back sets before it writes. */
    partitions_list(op);
}

static void topic_make_file(struct node_op *op)
{
    partition_make(op, &partition_class);
}

static void topic_make_directory(struct node_op *op)
{
    if (fixed_lookup(op, entries)) /* Only who made the topic comes so far. */
        return;
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a topic holds no directories: touch N adds partition N, mkdir in the root makes "
                 "a topic, and topic names use '.' instead of '/': mkdir %s.%s",
                 op->op.inode->file_name, op->name);
}

static void topic_remove_directory(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "this is part of the topic and cannot be removed: rmdir deletes the topic");
}

static void topic_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a partition cannot be removed: rmdir deletes the topic, and retention deletes "
                 "old records");
}

const struct inode_class topic_class = {
    .name = "topic",
    .mode = S_IFDIR | 0777,
    .scope = SCOPE_TOPIC,
    .attributes = &topic_attributes,
    .alive = topic_alive,
    .lookup = topic_lookup,
    .list = topic_list,
    /* No `entry`: cp -r copies in the order of the numbers that readdir(3) tells. While these are
     * all the same it keeps the order of the list, in which a copy can be put back. */
    .make_directory = topic_make_directory,
    .remove_directory = topic_remove_directory,
    .make_file = topic_make_file,
    .remove_file = topic_remove_file,
};

/* As it was, to be read only. */
const struct inode_class trash_topic_class = {
    .name = "trash-topic",
    .mode = S_IFDIR | 0555,
    .scope = SCOPE_DELETED_TOPIC,
    .attributes = &deleted_topic_attributes,
    .alive = trash_topic_alive,
    .lookup = topic_lookup,
    .list = topic_list,
};
