/* SPDX-License-Identifier: Apache-2.0 */
/* A view is its format; partitions, places and errors are those of the topic's directory. */
#include "fs/kinds/view.h"

#include "fs/formats/decoded.h"
#include "fs/kinds/all/all_file.h"
#include "fs/kinds/records/partition_file.h"

static const struct view *view_of(const struct node_op *op)
{
    return container_of(op->op.inode->class, const struct view, directory);
}

static void view_lookup(struct node_op *op)
{
    const struct view *view = view_of(op);
    /* Batches of several partitions are none of one topic: their offsets repeat. */
    if (format_is_stored(view->file.format) ||
        !all_lookup(op, "all", &view->all, &view->all_selection))
        partition_lookup(op, &view->file, &view->selection);
}

static void view_follow(struct node_op *op)
{
    const struct view *view = container_of(op->op.inode->class, const struct view, follow);
    if (!all_lookup(op, "all", &view->followed_all, &view->followed_all))
        partition_lookup(op, NULL, &view->followed);
}

/* Whoever walks through such a directory would wait in its files. */
static void follow_list(struct node_op *op)
{
    node_op_done(op, ERROR_NONE);
}

static void view_make_file(struct node_op *op)
{
    const struct view *view = view_of(op);
    partition_make(op, &view->file);
}

static void view_make_directory(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED, "a view holds the topic's partitions only");
}

static void view_remove_file(struct node_op *op)
{
    node_op_fail(op, ERROR_NOT_PERMITTED,
                 "a partition cannot be removed: rmdir deletes the topic, and retention deletes "
                 "old records");
}

#define VIEW(view, text, its_format)                                                               \
    {                                                                                              \
        .directory = {.name = text "/",                                                            \
                      .mode = S_IFDIR | 0777,                                                      \
                      .lookup = view_lookup,                                                       \
                      .list = partitions_list,                                                     \
                      .make_directory = view_make_directory,                                       \
                      .remove_directory = view_make_directory,                                     \
                      .make_file = view_make_file,                                                 \
                      .remove_file = view_remove_file},                                            \
        .file = {.name = text,                                                                     \
                 .mode = S_IFREG | 0666,                                                           \
                 .file = &partition_file_ops,                                                      \
                 .attributes = &partition_attributes,                                              \
                 .format = its_format},                                                            \
        .selection = {.name = text "@",                                                            \
                      .mode = S_IFREG | 0444,                                                      \
                      .file = &partition_file_ops,                                                 \
                      .attributes = &partition_attributes,                                         \
                      .is_selection = true,                                                        \
                      .format = its_format},                                                       \
        .all = {.name = text "/all",                                                               \
                .mode = S_IFREG | 0666,                                                            \
                .file = &all_file_ops,                                                             \
                .attributes = &all_attributes,                                                     \
                .format = its_format},                                                             \
        .all_selection = {.name = text "/all@",                                                    \
                          .mode = S_IFREG | 0444,                                                  \
                          .file = &all_file_ops,                                                   \
                          .attributes = &all_attributes,                                           \
                          .is_selection = true,                                                    \
                          .format = its_format},                                                   \
        .follow = {.name = text "/follow/",                                                        \
                   .mode = S_IFDIR | 0555,                                                         \
                   .lookup = view_follow,                                                          \
                   .list = follow_list},                                                           \
        .followed = {.name = text "/follow",                                                       \
                     .mode = S_IFREG | 0444,                                                       \
                     .file = &partition_file_ops,                                                  \
                     .attributes = &partition_attributes,                                          \
                     .is_selection = true,                                                         \
                     .follows = true,                                                              \
                     .format = its_format},                                                        \
        .followed_all = {.name = text "/follow/all",                                               \
                         .mode = S_IFREG | 0444,                                                   \
                         .file = &all_file_ops,                                                    \
                         .attributes = &all_attributes,                                            \
                         .is_selection = true,                                                     \
                         .follows = true,                                                          \
                         .format = its_format},                                                    \
    }

#define DEFINE(name) const struct view name##_view = VIEW(name##_view, #name, &name##_format);
RECORD_FORMATS(DEFINE)
DEFINE(raw)
DEFINE(decoded)

/* ---- TOPIC/.blob ---- */

static const struct inode_class blob_class = {
    .name = "blob",
    .mode = S_IFREG | 0222,
    .file = &blob_file_ops,
    .attributes = &blob_attributes,
};

static const struct inode_class blob_all_class = {
    .name = "blob/all",
    .mode = S_IFREG | 0222,
    .file = &blob_file_ops,
    .attributes = &blob_attributes,
};

/* Nothing is read there, so there are no places. */
static void blob_lookup(struct node_op *op)
{
    struct inode_key all = {
        .class = &blob_all_class, .parent = op->op.inode, .index = -1, .name = slice_of(op->name)};
    if (strchr(op->name, '@') != NULL)
        node_op_done(op, ERROR_NOT_FOUND);
    else if (strcmp(op->name, "all") == 0)
        node_op_found(op, inode_get(&op->op.tree->inodes, &all));
    else
        partition_lookup(op, &blob_class, NULL);
}

static void blob_make_file(struct node_op *op)
{
    partition_make(op, &blob_class);
}

const struct inode_class blob_directory_class = {
    .name = "blob/",
    .mode = S_IFDIR | 0777,
    .lookup = blob_lookup,
    .list = partitions_list,
    .make_directory = view_make_directory,
    .remove_directory = view_make_directory,
    .make_file = blob_make_file,
    .remove_file = view_remove_file,
};

/* ---- TOPIC/.buffered ---- */

static const struct fixed_entry buffered_entries[] = {
#define ENTRY(name) {"." #name, &name##_view.directory, true},
    RECORD_FORMATS(ENTRY) ENTRY(decoded)
#undef ENTRY
        {NULL, NULL, false},
};

static void buffered_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, buffered_entries) &&
        !all_lookup(op, "all", &all_class, &all_selection_class))
        partition_lookup(op, &partition_class, &view_class);
}

static void buffered_make_file(struct node_op *op)
{
    partition_make(op, &partition_class);
}

const struct inode_class buffered_class = {
    .name = "buffered/",
    .mode = S_IFDIR | 0777,
    .buffers_writes = true,
    .lookup = buffered_lookup,
    .list = partitions_list,
    .make_directory = view_make_directory,
    .remove_directory = view_make_directory,
    .make_file = buffered_make_file,
    .remove_file = view_remove_file,
};

/* ---- TOPIC/.follow ---- */

static const struct fixed_entry follow_entries[] = {
#define ENTRY(name) {"." #name, &name##_view.follow, true},
    RECORD_FORMATS(ENTRY) ENTRY(decoded)
#undef ENTRY
        {NULL, NULL, false},
};

static const struct inode_class followed_class = {
    .name = "follow",
    .mode = S_IFREG | 0444,
    .file = &partition_file_ops,
    .attributes = &partition_attributes,
    .is_selection = true,
    .follows = true,
};

static const struct inode_class followed_all_class = {
    .name = "follow/all",
    .mode = S_IFREG | 0444,
    .file = &all_file_ops,
    .attributes = &all_attributes,
    .is_selection = true,
    .follows = true,
};

static void follow_lookup(struct node_op *op)
{
    if (!fixed_lookup(op, follow_entries) &&
        !all_lookup(op, "all", &followed_all_class, &followed_all_class))
        partition_lookup(op, NULL, &followed_class);
}

const struct inode_class follow_class = {
    .name = "follow/",
    .mode = S_IFDIR | 0555,
    .lookup = follow_lookup,
    .list = follow_list,
};
