/* SPDX-License-Identifier: Apache-2.0 */
/* A Parquet file. A look-up never waits, because the kernel locks the directory for it.
 *
 * DuckDB and pyarrow skip a file whose stat(2) fails, and polars skips an empty one. So a file that
 * cannot be made has the size 1, and its open(2) fails. */
#include "base/assertion.h"
#include "base/disk_wait.h"
#include "fs/kinds/tables/state.h"
#include "fs/kinds/tables/tables.h"
#include "fs/tree/activity.h"
#include "fs/tree/values.h"

enum {
    FAILED_SIZE = 1,
    UNKNOWN_SIZE = INT32_MAX, /* stat(2) asks again. sendfile(2) would stop at too small a size. */
    NAME_SECONDS = 1,
    STAT_SECONDS = 60,
};

/* ---- an op that waits for the file ---- */

struct file_wait {
    struct table_wait wait;
    struct table_wait census; /* It is under way while it has a `done`. */
    struct node_op *op;
    struct work reading;
    struct failure failure;
};

static void wait_cancel(void *state)
{
    struct file_wait *own = state;
    if (own->census.done != NULL)
        census_leave(own->op->op.inode->parent, &own->census);
    own->census.done = NULL;
    list_remove(&own->wait.link);
}

static const struct op_state_class wait_class = {sizeof(struct file_wait), wait_cancel, NULL};

/* All users share the cache and the kernel's pages, so a name alone must not open a file. */
static bool is_shown(const struct op *op)
{
    const struct edition *edition =
        table_edition(table_of(op->inode->parent), table_file_of(op->inode)->name.edition);
    return guard_sees_cluster(op->tree, op->caller) ||
           (edition != NULL &&
            edition_is_shown(edition, op->tree, topic_around(op->inode)->name, op->caller));
}

static void census_done(struct table_wait *wait, const struct trouble *trouble)
{
    struct file_wait *own = container_of(wait, struct file_wait, census);
    struct trouble refusal = *trouble;
    wait->done = NULL;
    trouble_set(&refusal, ERROR_STALE,
                "the topic's schemas have changed, or this user may not read them all: list the "
                "directory again");
    if (is_shown(&own->op->op))
        making_wait(own->op->op.tree, own->op->op.inode, &own->wait);
    else
        own->wait.done(&own->wait, &refusal);
}

static void file_wait(struct node_op *op, bool needs_bytes,
                      void (*done)(struct table_wait *, const struct trouble *))
{
    struct file_wait *own = node_op_state(op, &wait_class);
    if (own == NULL)
        return;
    *own = (struct file_wait){
        .wait = {.user = op->op.caller, .needs_bytes = needs_bytes, .done = done}, .op = op};
    list_init(&own->wait.link);
    if (is_shown(&op->op)) {
        making_wait(op->op.tree, op->op.inode, &own->wait);
        return;
    }
    own->census = (struct table_wait){.user = op->op.caller, .done = census_done};
    census_wait(op->op.tree, op->op.inode->parent, &own->census);
}

static void wait_end(struct table_wait *wait, const struct trouble *trouble)
{
    struct node_op *op = container_of(wait, struct file_wait, wait)->op;
    if (trouble->error == ERROR_NONE)
        node_op_done(op, ERROR_NONE);
    else
        node_op_fail(op, trouble->error, "%s", trouble->reason);
}

/* ---- attributes ---- */

static void file_stat(struct tree *tree, struct inode *inode, struct stat *stat)
{
    const struct table_facts *facts = &table_file_of(inode)->facts;
    (void)tree;
    stat->st_size = facts->size == 0 ? UNKNOWN_SIZE : (off_t)facts->size;
    stat->st_blocks = (stat->st_size + 511) / 512;
    stat_set_time(stat, facts->time_ms);
}

static bool is_unsized(struct tree *tree, struct inode *inode)
{
    (void)tree;
    return table_file_of(inode)->facts.size == 0;
}

static void stat_end(struct node_op *op)
{
    guard_stat(op->op.tree, op->op.caller, op->op.inode, &op->found_stat);
    if (is_unsized(op->op.tree, op->op.inode))
        op->found_stat.st_size = op->found_stat.st_blocks = FAILED_SIZE;
    node_op_done(op, ERROR_NONE);
}

static void sized(struct table_wait *wait, const struct trouble *trouble)
{
    char path[1024];
    struct node_op *op = container_of(wait, struct file_wait, wait)->op;
    if (trouble->error != ERROR_NONE && op->op.tree->guard.visitors != NULL) {
        wait_end(wait, trouble); /* `topicfs files` reports errors. */
        return;
    }
    if (trouble->error != ERROR_NONE)
        guard_note(op->op.tree, op->op.caller, "stat", inode_path(op->op.inode, path, sizeof path),
                   trouble->error, trouble->reason);
    stat_end(op);
}

static void file_getattr(struct node_op *op)
{
    if (guard_allows(op->op.tree, op->op.caller, op->op.inode, NEED_READ))
        file_wait(op, false, sized);
    else
        stat_end(op);
}

static void file_describe(const struct inode *inode, struct inode_entry *entry)
{
    (void)inode;
    if (entry->stat.st_size == UNKNOWN_SIZE)
        return;
    entry->name_seconds = NAME_SECONDS;
    entry->stat_seconds = STAT_SECONDS;
}

/* ---- reading ---- */

static size_t size_within(const struct table_file *file, uint64_t position, size_t size)
{
    uint64_t left = position < file->facts.size ? file->facts.size - position : 0;
    return left < size ? left : size;
}

static bool missed_reply(struct op *op)
{
    const struct node_op *node = node_op_of(op);
    if (op->error != ERROR_NONE)
        return op_reply_status(op);
    return activity_reply_records(op, node->input_text.bytes, node->number);
}

static void missed_run(struct work *work)
{
    struct file_wait *own = container_of(work, struct file_wait, reading);
    struct node_op *op = own->op;
    own->failure.code = !text_reserve(&op->input_text, op->number)
                            ? ERROR_OUT_OF_MEMORY
                            : derived_file_read(own->wait.bytes, (uint64_t)op->value,
                                                op->input_text.bytes, op->number, &own->failure);
}

static void missed_done(struct work *work)
{
    struct file_wait *own = container_of(work, struct file_wait, reading);
    derived_file_close(own->wait.bytes);
    if (!own->op->op.complete)
        node_op_fail(own->op, own->failure.code, "%s", own->failure.where);
    op_unref(&own->op->op);
}

static void missed_ready(struct table_wait *wait, const struct trouble *trouble)
{
    struct file_wait *own = container_of(wait, struct file_wait, wait);
    if (trouble->error != ERROR_NONE) {
        wait_end(wait, trouble);
        return;
    }
    derived_file_hold(wait->bytes);
    op_ref(&own->op->op);
    own->reading = (struct work){.run = missed_run, .done = missed_done};
    executor_work_as(tree_executor(own->op->op.tree), WORK_COLD, &own->reading);
}

static void missed_start(struct node_op *op)
{
    file_wait(op, true, missed_ready);
}

/* The bytes are not in the page cache, the cache has lost the file since its open(2), or the
 * previous program has opened it. */
static void missed_read(struct tree *tree, struct fuse_req *request, struct open_file *opened,
                        uint64_t position, size_t size)
{
    struct node_op *op = node_op_new(tree, request, opened->inode, "read", missed_reply);
    op->op.caller = opened->caller;
    op->value = (int64_t)position;
    op->number = size;
    node_op_run(op, NEED_READ, missed_start);
}

/* Only a read holds the cached file, because a query may open more files than the cache holds. */
static void file_read(struct tree *tree, struct fuse_req *request, struct open_file *opened,
                      const struct file_io *io)
{
    struct failure failure = {0};
    struct table_file *file = table_file_of(opened->inode);
    size_t size = size_within(file, io->position, io->size);
    struct derived_file *bytes =
        file->is_checked ? stored_file_open(tree, opened->inode, &file->facts, true) : NULL;
    if (bytes == NULL) {
        missed_read(tree, request, opened, io->position, size);
        return;
    }
    ASSERT(size <= tree->blocks.block_size);
    uint8_t *block = block_pool_take(&tree->blocks);
    disk_wait_forbid();
    bool is_read = block != NULL &&
                   derived_file_read(bytes, io->position, block, size, &failure) == ERROR_NONE;
    if (is_read)
        activity_note_read(tree, opened->roster_id, opened->inode, size);
    if (disk_wait_allow())
        missed_read(tree, request, opened, io->position, size);
    else if (block == NULL)
        (void)reply_error(tree, request, ERROR_OUT_OF_MEMORY);
    else if (!is_read)
        reply_refusal(tree, request, opened->inode, "read", NULL, failure.code, failure.where);
    else
        (void)reply_data(tree, request, block, size);
    block_pool_give(&tree->blocks, block);
    derived_file_close(bytes);
}

/* ---- an open file ---- */

static void file_open(struct node_op *op, struct inode *inode)
{
    if (!open_file_refuses_writing(op) && open_file_begin(op, inode) != NULL)
        file_wait(op, true, wait_end);
}

/* The size must never shrink under a reader, even if the next program cannot make the file. */
static void file_save(struct tree *tree, struct open_file *opened, struct kept_file *saved)
{
    const struct table_facts *facts = &table_file_of(opened->inode)->facts;
    (void)tree;
    saved->text_base = facts->size;
    saved->first_offset = facts->time_ms;
    saved->limit_offset = (int64_t)facts->checksum;
}

static enum error file_resume(struct tree *tree, struct open_file *opened,
                              const struct kept_file *saved)
{
    (void)tree;
    table_file_of(opened->inode)->facts =
        (struct table_facts){saved->text_base, saved->first_offset, (uint64_t)saved->limit_offset};
    return ERROR_NONE;
}

const struct file_ops table_file_ops = {
    .name = "table",
    .is_immutable = true,
    .open = file_open,
    .read = file_read,
    .save = file_save,
    .resume = file_resume,
};

static const struct inode_ops file_attributes = {
    .state_size = sizeof(struct table_file),
    .stat = file_stat,
    .must_wait = is_unsized,
    .getattr = file_getattr,
    .describe = file_describe,
};

static const struct inode_class file_class = {
    .name = "table-file",
    .mode = S_IFREG | 0444,
    .file = &table_file_ops,
    .attributes = &file_attributes,
};

struct inode *table_file_get(struct tree *tree, struct inode *directory,
                             const struct table_name *name)
{
    char text[TABLE_NAME_BYTES];
    struct inode *inode = inode_fixed(tree, directory, &file_class, table_name_print(name, text));
    if (inode != NULL)
        table_file_of(inode)->name = *name;
    return inode;
}
