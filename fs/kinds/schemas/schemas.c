/* SPDX-License-Identifier: Apache-2.0 */
/* .schemas: the schemas of the cluster's data, a directory for each subject.
 *
 *   .schemas/orders-value/new            what is written there becomes the next version, if it fits
 *   .schemas/orders-value/latest  1  2   the versions
 *   .schemas/orders-value/compatibility  BACKWARD, ...; .schemas/.compatibility is that of all
 * others */
#include "fs/kinds/schemas/schemas.h"

#include "fs/formats/name.h"
#include "fs/kinds/schemas/written.h"
#include "fs/kinds/values/small_file.h"
#include "handle/broker.h"

#include <stdio.h>

static struct registry *registry_of(const struct node_op *op)
{
    return op->op.tree->broker->registry;
}

/* Null for `.schemas` itself. */
static struct slice subject_name(const struct inode *directory)
{
    return directory->class == &schemas_class ? SLICE_NULL : inode_name(directory);
}

static const struct registry_subject *subject_of(const struct node_op *op,
                                                 const struct inode *directory)
{
    return registry_subject_find(registry_of(op), subject_name(directory));
}

/* ---- versions ---- */

/* The index of "latest" is -1. */
static void version_known(struct node_op *op)
{
    const struct inode *inode = op->op.inode;
    const struct registry_version *version =
        registry_version_find(subject_of(op, inode->parent), inode->index, false);
    if (version == NULL) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    text_add_bytes(&op->text, version->schema->text.data, version->schema->text.size);
    text_add_bytes(&op->text, "\n", 1);
    node_op_done(op, ERROR_NONE);
}

static void version_render(struct node_op *op)
{
    schemas_refresh(op, version_known);
}

static const struct inode_class latest_class = {.name = "schema-latest",
                                                .mode = S_IFREG | 0444,
                                                .file = &report_file_ops,
                                                .render = version_render};

static const struct inode_class version_class = {.name = "schema-version",
                                                 .mode = S_IFREG | 0444,
                                                 .file = &report_file_ops,
                                                 .render = version_render};

/* ---- new ---- */

/* Registered as soon as it has an end: a shell hears what write(2) says, not close(2), which then
 * finds it there. A Protobuf file has no end but its close(2). */
static void new_store(struct node_op *op)
{
    if (op->may_go_on && written_is_protobuf(op->input))
        node_op_done(op, ERROR_NONE);
    else
        schemas_register(op, inode_name(op->op.inode->parent));
}

static const struct inode_class new_class = {.name = "schema-new",
                                             .mode = S_IFREG | 0222,
                                             .file = &value_file_ops,
                                             .value_kind = VALUE_DOCUMENT,
                                             .value_bytes_max = SCHEMA_BYTES_MAX,
                                             .store = new_store};

/* ---- compatibility ---- */

static void level_known(struct node_op *op)
{
    const struct registry_subject *subject = subject_of(op, op->op.inode->parent);
    struct slice level = registry_settings_in_force(registry_of(op), subject).compatibility;
    text_add(&op->text, "%.*s\n", SLICE_PRINT(level));
    node_op_done(op, ERROR_NONE);
}

static void level_render(struct node_op *op)
{
    schemas_refresh(op, level_known);
}

static void level_store(struct node_op *op)
{
    const struct registry_request wanted = {.action = REGISTRY_SET_CONFIG,
                                            .subject = subject_name(op->op.inode->parent),
                                            .settings.compatibility = op->input};
    schemas_change(op, &wanted);
}

static const struct inode_class level_class = {
    .name = "schema-compatibility",
    .mode = S_IFREG | 0666,
    .file = &value_file_ops,
    .render = level_render,
    .store = level_store,
};

/* ---- .schemas/SUBJECT/ ---- */

static const struct fixed_entry subject_entries[] = {
    {"compatibility", &level_class, false},
    {"new", &new_class, false},
    {NULL, NULL, false},
};

/* "latest" is version -1. */
static void version_found(struct node_op *op)
{
    int32_t number = -1;
    bool is_latest = !name_to_partition(op->name, &number);
    const struct inode_key key = {.class = is_latest ? &latest_class : &version_class,
                                  .parent = op->op.inode,
                                  .index = is_latest ? -1 : number,
                                  .name = slice_of(op->name)};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void entry_known(struct node_op *op)
{
    int32_t number;
    if (!name_to_partition(op->name, &number))
        number = -1;
    if (registry_version_find(subject_of(op, op->op.inode), number, false) == NULL)
        node_op_done(op, ERROR_NOT_FOUND);
    else
        version_found(op);
}

static void subject_lookup(struct node_op *op)
{
    int32_t number;
    if (fixed_lookup(op, subject_entries))
        return;
    if (strcmp(op->name, "latest") != 0 && !name_to_partition(op->name, &number))
        node_op_done(op, ERROR_NOT_FOUND);
    else if (op->finds != NULL)
        version_found(op); /* Nobody is asked then. */
    else
        schemas_refresh(op, entry_known);
}

static void versions_known(struct node_op *op)
{
    const struct registry_subject *subject = subject_of(op, op->op.inode);
    fixed_list(op, subject_entries);
    if (registry_version_find(subject, -1, false) != NULL)
        listing_add(&op->listing, false, "latest");
    for (uint32_t i = 0; subject != NULL && i < subject->version_count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "%d", subject->versions[i]->number);
        if (!subject->versions[i]->is_deleted)
            listing_add(&op->listing, false, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void subject_list(struct node_op *op)
{
    schemas_refresh(op, versions_known);
}

static void version_remove(struct node_op *op)
{
    struct registry_request wanted = {.action = REGISTRY_DELETE_VERSION,
                                      .subject = inode_name(op->op.inode)};
    if (name_to_partition(op->name, &wanted.version))
        schemas_change(op, &wanted);
    else
        node_op_fail(op, ERROR_NOT_PERMITTED, "only a version can be removed, by its number");
}

static const struct inode_class subject_class = {
    .name = "schema-subject",
    .mode = S_IFDIR | 0777,
    .lookup = subject_lookup,
    .list = subject_list,
    .remove_file = version_remove,
};

/* ---- .schemas/ ---- */

static const struct fixed_entry entries[] = {
    {".compatibility", &level_class, false},
    {NULL, NULL, false},
};

/* A subject is there by name, so that it can get its first version. */
static void schemas_lookup(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (fixed_lookup(op, entries))
        return;
    if (!name_to_group(op->name, name, &size) || size == 0 || strlen(name) != size) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    const struct inode_key key = {.class = &subject_class,
                                  .parent = op->op.inode,
                                  .index = -1,
                                  .name = slice_from(name, size),
                                  .file_name = op->name};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static void subject_add(void *context, const struct registry_subject *subject)
{
    struct node_op *op = context;
    char file_name[FILE_NAME_BYTES_MAX + 1];
    if (registry_version_find(subject, -1, false) != NULL &&
        name_of_group(subject->name, file_name))
        listing_add(&op->listing, true, file_name);
}

static void subjects_known(struct node_op *op)
{
    registry_subject_each(registry_of(op), subject_add, op);
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static void schemas_list(struct node_op *op)
{
    schemas_refresh(op, subjects_known);
}

static void subject_remove(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, name, &size) || size == 0) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    const struct registry_request wanted = {.action = REGISTRY_DELETE_SUBJECT,
                                            .subject = slice_from(name, size),
                                            .keeps_settings = true};
    schemas_change(op, &wanted);
}

const struct inode_class schemas_class = {
    .name = "schemas",
    .mode = S_IFDIR | 0777,
    .lookup = schemas_lookup,
    .list = schemas_list,
    .remove_directory = subject_remove,
};
