/* SPDX-License-Identifier: Apache-2.0 */
/* .schemas: the Avro schemas of the cluster's data, a directory for each subject.
 *
 *   .schemas/orders-value/new            what is written there becomes the next version, if it fits
 *   .schemas/orders-value/latest  1  2   the versions
 *   .schemas/orders-value/compatibility  BACKWARD, ...; .schemas/.compatibility is that of all
 * others */
#include "base/memory.h"
#include "fs/formats/name.h"
#include "fs/kinds/records/kinds_state.h"
#include "fs/kinds/schemas/change.h"
#include "fs/kinds/schemas/judge.h"
#include "fs/kinds/values/small_file.h"
#include "fs/tree/tree.h"

#include <stdio.h>

/* An op that waits until the registry is as new as it. */
struct waiting_op {
    struct registry_wait wait;
    struct node_op *op;
    void (*next)(struct node_op *op);
};

static void refreshed(struct registry_wait *wait, enum error error)
{
    struct waiting_op *waiting = container_of(wait, struct waiting_op, wait);
    struct node_op *op = waiting->op;
    if (!op->op.complete && error != ERROR_NONE)
        node_op_done(op, error);
    else if (!op->op.complete)
        waiting->next(op);
    op_unref(&op->op);
    memory_free(waiting);
}

static void refresh(struct node_op *op, void (*next)(struct node_op *op))
{
    struct waiting_op *waiting = memory_allocate(sizeof *waiting);
    if (waiting == NULL) {
        node_op_done(op, ERROR_OUT_OF_MEMORY);
        return;
    }
    *waiting = (struct waiting_op){.wait.done = refreshed, .op = op, .next = next};
    atomic_fetch_add_explicit(&op->op.references, 1, memory_order_relaxed);
    registry_refresh(op->op.tree->kinds->schemas, &waiting->wait);
}

static const struct schema_subject *subject_of(const struct tree *tree,
                                               const struct inode *directory)
{
    return registry_find(tree->kinds->schemas, directory->name);
}

/* ---- versions ---- */

static void text_render(struct node_op *op, const struct schema_version *version)
{
    if (version == NULL || version->is_deleted) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    text_add(&op->text, "%s\n", version->text);
    node_op_done(op, ERROR_NONE);
}

static void latest_known(struct node_op *op)
{
    text_render(op, schema_latest(subject_of(op->op.tree, op->op.inode->parent)));
}

static void latest_render(struct node_op *op)
{
    refresh(op, latest_known);
}

static const struct inode_class latest_class = {.name = "schema-latest",
                                                .mode = S_IFREG | 0444,
                                                .file = &report_file_ops,
                                                .render = latest_render};

static void version_known(struct node_op *op)
{
    const struct inode *inode = op->op.inode;
    text_render(op, schema_version_find(subject_of(op->op.tree, inode->parent), inode->index));
}

static void version_render(struct node_op *op)
{
    refresh(op, version_known);
}

static const struct inode_class version_class = {.name = "schema-version",
                                                 .mode = S_IFREG | 0444,
                                                 .file = &report_file_ops,
                                                 .render = version_render};

/* ---- new ---- */

/* Registered as soon as it has an end: a shell hears what write(2) says, not close(2), which then
 * finds it there. */
static void new_store(struct node_op *op)
{
    const struct change_wanted wanted = {.kind = CHANGE_REGISTER,
                                         .subject = inode_name(op->op.inode->parent),
                                         .text = op->input,
                                         .may_go_on = op->may_go_on};
    change_start(op, &wanted);
}

static const struct inode_class new_class = {.name = "schema-new",
                                             .mode = S_IFREG | 0222,
                                             .file = &value_file_ops,
                                             .value_kind = VALUE_DOCUMENT,
                                             .store = new_store};

/* ---- compatibility ---- */

static void level_known(struct node_op *op)
{
    const struct registry *registry = op->op.tree->kinds->schemas;
    const struct inode *directory = op->op.inode->parent;
    const struct schema_subject *subject =
        directory->class == &schemas_class ? NULL : subject_of(op->op.tree, directory);
    text_add(&op->text, "%s\n", registry_level(registry, subject));
    node_op_done(op, ERROR_NONE);
}

static void level_render(struct node_op *op)
{
    refresh(op, level_known);
}

static void level_store(struct node_op *op)
{
    const struct inode *directory = op->op.inode->parent;
    const struct change_wanted wanted = {
        .kind = CHANGE_LEVEL,
        .subject = directory->class == &schemas_class ? SLICE_NULL : inode_name(directory),
        .text = op->input,
    };
    if (level_find(op->input) == NULL)
        node_op_fail(op, ERROR_INVALID_CONFIG,
                     "NONE, BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE");
    else
        change_start(op, &wanted);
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
    const struct schema_subject *subject = subject_of(op->op.tree, op->op.inode);
    const struct schema_version *version = name_to_partition(op->name, &number)
                                               ? schema_version_find(subject, number)
                                               : schema_latest(subject);
    if (version == NULL || version->is_deleted)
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
        refresh(op, entry_known);
}

static void versions_known(struct node_op *op)
{
    const struct schema_subject *subject = subject_of(op->op.tree, op->op.inode);
    fixed_list(op, subject_entries);
    if (schema_latest(subject) != NULL)
        listing_add(&op->listing, false, "latest");
    for (uint32_t i = 0; subject != NULL && i < subject->count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "%d", subject->versions[i].version);
        if (!subject->versions[i].is_deleted)
            listing_add(&op->listing, false, name);
    }
    node_op_done(op, ERROR_NONE);
}

static void subject_list(struct node_op *op)
{
    refresh(op, versions_known);
}

static void version_remove(struct node_op *op)
{
    struct change_wanted wanted = {.kind = CHANGE_DELETE_VERSION,
                                   .subject = inode_name(op->op.inode)};
    if (name_to_partition(op->name, &wanted.version))
        change_start(op, &wanted);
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

static void subjects_known(struct node_op *op)
{
    const struct schema_subject *subject;
    const struct schema_subject *next;
    HASH_ITER(hh, op->op.tree->kinds->schemas->subjects, subject, next)
    {
        char file_name[FILE_NAME_BYTES_MAX + 1];
        if (schema_latest(subject) != NULL && name_of_group(slice_of(subject->name), file_name))
            listing_add(&op->listing, true, file_name);
    }
    fixed_list(op, entries);
    node_op_done(op, ERROR_NONE);
}

static void schemas_list(struct node_op *op)
{
    refresh(op, subjects_known);
}

static void subject_remove(struct node_op *op)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    size_t size;
    if (!name_to_group(op->name, name, &size) || size == 0) {
        node_op_done(op, ERROR_NOT_FOUND);
        return;
    }
    const struct change_wanted wanted = {.kind = CHANGE_DELETE_SUBJECT,
                                         .subject = slice_from(name, size)};
    change_start(op, &wanted);
}

const struct inode_class schemas_class = {
    .name = "schemas",
    .mode = S_IFDIR | 0777,
    .lookup = schemas_lookup,
    .list = schemas_list,
    .remove_directory = subject_remove,
};
