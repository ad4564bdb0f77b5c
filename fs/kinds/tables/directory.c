/* SPDX-License-Identifier: Apache-2.0 */
/* The directories `.parquet` and `.parquet-portable`. Globs take a failed readdir(3) for the end of
 * the names. So a listing that fails first gives a name for each partition, and opening such a file
 * gives the error. The next readdir(3) fails too, or `rsync --delete` would empty its copy. */
#include "base/memory.h"
#include "fs/kinds/tables/state.h"
#include "fs/kinds/tables/tables.h"
#include "fs/tree/kept.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { FAILURE_POSITION = 1 << 30 /* Those names follow it. */, FAILURE_PAGE_NAMES = 256 };

/* ---- the file that stands for a failure ---- */

static const char *failure_name(uint32_t partition, char out[TABLE_NAME_BYTES])
{
    (void)snprintf(out, TABLE_NAME_BYTES, "%04u-listing-failed.parquet", partition);
    return out;
}

static void failure_open(struct node_op *op, struct inode *inode)
{
    const struct trouble *trouble = &table_of(inode->parent)->listing_trouble;
    if (trouble->error != ERROR_NONE)
        node_op_fail(op, trouble->error, "%s", trouble->reason);
    else
        node_op_fail(op, ERROR_STALE, "the listing was not complete: list the directory again");
}

static void failure_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    (void)tree, (void)inode;
    stat->st_size = stat->st_blocks = 1; /* polars skips an empty file. */
}

static const struct inode_class failure_class = {
    .name = "table-failure",
    .mode = S_IFREG | 0444,
    .file = &(const struct file_ops){.name = "table-failure", .open = failure_open},
    .attributes = &(const struct inode_ops){.stat = failure_stat},
};

/* ---- a listing is one snapshot, also across a hand-over ---- */

static void listing_end(struct node_op *op)
{
    const struct text *names = &op->listing.bytes;
    if (op->file != NULL && !op->listing.failed)
        kept_put(op->op.tree->kept, KEPT_TEXT, op->file->kernel_number, names->bytes, names->size);
    node_op_done(op, ERROR_NONE);
}

/* Each saved name has a letter in front: see struct listing. */
static void listing_resume(struct node_op *op)
{
    const struct text *names = &op->file->text;
    for (size_t at = 0; at < names->size; at += strlen(names->bytes + at) + 1)
        listing_add(&op->listing, false, names->bytes + at + 1);
    listing_end(op);
}

static void listing_fail(struct node_op *op, enum error error, const char *reason)
{
    char path[1024], name[TABLE_NAME_BYTES];
    struct tree *tree = op->op.tree;
    if (op->file == NULL) { /* `topicfs files` reports errors. */
        op_complete(&op->op, error, reason);
        return;
    }
    const struct catalog_topic *topic = inode_topic(tree, op->op.inode);
    int64_t count = topic == NULL ? 1 : topic->partition_count;
    int64_t next = op->value > FAILURE_POSITION ? op->value - FAILURE_POSITION : 0;
    if (next >= count) {
        op->op.verb = NULL; /* .errors has the reason already. */
        op->op.caller = NULL;
        /* glibc takes ENOENT for the end of the names. */
        node_op_done(op, error_to_errno(error) == ENOENT ? ERROR_STALE : error);
        return;
    }
    if (next == 0)
        guard_note(tree, op->op.caller, "readdir", inode_path(op->op.inode, path, sizeof path),
                   error, reason);
    for (int64_t i = next; i < count && i < next + FAILURE_PAGE_NAMES; i++)
        listing_add_at(&op->listing, failure_name((uint32_t)i, name),
                       (uint64_t)(FAILURE_POSITION + i + 1));
    op->listing.is_page = true;
    node_op_done(op, ERROR_NONE);
}

/* ---- the directory ---- */

/* Takes the table of the topic's other directory, or makes one. False: out of memory. */
static bool table_attach(struct tree *tree, struct inode *directory)
{
    struct table_directory *own = directory->state;
    if (own->table != NULL)
        return true;
    struct inode *other =
        directory->class == &table_directory_class
            ? inode_fixed(tree, directory->parent, &portable_directory_class, ".parquet-portable")
            : inode_fixed(tree, directory->parent, &table_directory_class, ".parquet");
    if (other == NULL)
        return false;
    own->table = table_of(other) != NULL ? table_of(other) : memory_new(sizeof *own->table);
    inode_unref(&tree->inodes, other, 1);
    own->table->holds++;
    return true;
}

struct listing_wait {
    struct table_wait wait;
    struct node_op *op;
};

static void listed(struct table_wait *wait, const struct trouble *trouble)
{
    char name[TABLE_NAME_BYTES];
    struct node_op *op = container_of(wait, struct listing_wait, wait)->op;
    struct table *table = table_of(op->op.inode);
    if (trouble->error != ERROR_NONE) {
        table->listing_trouble = *trouble;
        listing_fail(op, trouble->error, trouble->reason);
        return;
    }
    table->listings++;
    table->listing_trouble.error = table->making_trouble.error = ERROR_NONE;
    for (size_t i = 0; i < table->name_count; i++)
        listing_add(&op->listing, false, table_name_print(&table->names[i], name));
    listing_end(op);
}

static void listing_cancel(void *state)
{
    struct listing_wait *own = state;
    census_leave(own->op->op.inode, &own->wait);
}

static void directory_list(struct node_op *op)
{
    static const struct op_state_class class = {sizeof(struct listing_wait), listing_cancel, NULL};
    char reason[GUARD_REASON_BYTES];
    enum error error = guard_check(op->op.tree, op->op.caller, op->op.inode, NEED_READ, reason);
    if (error != ERROR_NONE) {
        listing_fail(op, error, reason);
        return;
    }
    if (!table_attach(op->op.tree, op->op.inode)) {
        listing_fail(op, ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    if (op->value > FAILURE_POSITION) {
        error = table_of(op->op.inode)->listing_trouble.error;
        listing_fail(op, error == ERROR_NONE ? ERROR_STALE : error, NULL);
        return;
    }
    if (op->value > 0 && op->file->text.size > 0) { /* The position of readdir(3). */
        listing_resume(op);
        return;
    }
    struct listing_wait *own = node_op_state(op, &class);
    if (own == NULL)
        return;
    *own = (struct listing_wait){.wait = {.user = op->op.caller, .done = listed}, .op = op};
    census_wait(op->op.tree, op->op.inode, &own->wait);
}

static void directory_lookup(struct node_op *op)
{
    struct table_name name;
    char failed[TABLE_NAME_BYTES];
    if (!table_attach(op->op.tree, op->op.inode))
        node_op_done(op, ERROR_OUT_OF_MEMORY);
    else if (strcmp(op->name, failure_name((uint32_t)strtoul(op->name, NULL, 10), failed)) == 0)
        node_op_found(op, inode_fixed(op->op.tree, op->op.inode, &failure_class, failed));
    else if (table_name_parse(op->name, &name))
        node_op_found(op, table_file_get(op->op.tree, op->op.inode, &name));
    else
        node_op_done(op, ERROR_NOT_FOUND);
}

static void directory_done(struct inode *inode)
{
    struct table *table = table_of(inode);
    if (table == NULL || --table->holds > 0)
        return;
    for (uint32_t i = 0; i < table->partition_count; i++)
        ranges_reset(&table->partitions[i].ranges, 0);
    for (size_t i = 0; i < TABLE_EDITIONS_KEPT; i++)
        edition_release(table->editions[i]);
    memory_free(table->partitions);
    memory_free(table->names);
    memory_free(table);
}

static const struct inode_ops directory_attributes = {.state_size = sizeof(struct table_directory),
                                                      .done = directory_done};

const struct inode_class table_directory_class = {
    .name = "table",
    .mode = S_IFDIR | 0755, /* A copy gets this mode, and its owner adds files to it. */
    .attributes = &directory_attributes,
    .lookup = directory_lookup,
    .list = directory_list,
};

const struct inode_class portable_directory_class = {
    .name = "table-portable",
    .mode = S_IFDIR | 0755,
    .attributes = &directory_attributes,
    .lookup = directory_lookup,
    .list = directory_list,
};
